import type { ApiRefusal, JetStreamApi, Publisher } from '@plane3/link';
import { contractSubject, done, HEADER, type Outcome, type SpaceNames } from '@plane3/protocol';
import { type CommandTable, contractArtifacts, DELIVERY_COMMANDS } from '../contract.ts';
import { artifactDigest, canonicalBytes, type Digest, digestHex } from '../digest.ts';

export type ContractRefusal =
  ApiRefusal | Extract<Awaited<ReturnType<Publisher['publish']>>, { kind: 'refused' }>['reason'];

interface Document {
  readonly hex: string;
  readonly bytes: Uint8Array;
}

/** They are the same at each start of a term, and take longer to make than to send. */
const made = new WeakMap<
  CommandTable,
  { readonly documents: readonly Document[]; readonly list: Document }
>();

const documentOf = (document: unknown, digest: Digest): Document => ({
  hex: digestHex(digest),
  bytes: canonicalBytes(document),
});

function documentsOf(table: CommandTable) {
  const known = made.get(table);
  if (known !== undefined) return known;
  const artifacts = contractArtifacts(table);
  const digests = artifacts.map(({ digest }) => digest);
  const contracts = {
    documents: artifacts.map(({ document, digest }) => documentOf(document, digest)),
    list: documentOf(digests, artifactDigest(digests)),
  };
  made.set(table, contracts);
  return contracts;
}

/**
 * Publishes every schema and manifest on `P.epc.<hex>`, create-only: what is there stays. Readers
 * compare the bytes with the digest in the subject, so a foreign document there misleads nobody.
 * A list of them is published last: where that is, all are, and one request stands for dozens. The
 * broker is not asked what is there, for anybody can have it store more, and nobody takes it away.
 */
export async function publishContracts(o: {
  readonly api: JetStreamApi;
  readonly publisher: Publisher;
  readonly names: Pick<SpaceNames, 'prefix' | 'streams'>;
  readonly table?: CommandTable;
}): Promise<Outcome<{ readonly created: number; readonly present: number }, ContractRefusal>> {
  const { prefix, streams } = o.names;
  const { documents, list } = documentsOf(o.table ?? DELIVERY_COMMANDS);
  const there = await o.api.lastOf(streams.contracts, contractSubject(prefix, list.hex));
  if (there.kind !== 'done') return there;
  if (there.value !== undefined && Buffer.from(list.bytes).equals(there.value.body))
    return done({ created: 0, present: documents.length });
  const publish = ({ hex, bytes }: Document) =>
    o.publisher.publish(contractSubject(prefix, hex), bytes, [[HEADER.expectSubjectSeq, '0']]);
  const answers = await Promise.all(documents.map(publish));
  let created = 0;
  for (const a of answers) {
    if (a.kind === 'done') created++;
    else if (a.kind !== 'refused' || a.reason !== 'wrong-sequence') return a; // else: somebody was quicker
  }
  await publish(list); // tried again at the next start
  return done({ created, present: documents.length - created });
}
