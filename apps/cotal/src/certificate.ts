import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { isIP, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { connect, createSecureContext, TLSSocket } from 'node:tls';
import { Plane3Error } from '@plane3/protocol';

export interface BrokerCertificate {
  readonly certFile: string;
  readonly keyFile: string;
  /** What clients verify it with; without it the system's authorities, which are not asked here. */
  readonly caFile?: string | undefined;
  /** The name that clients check it for. */
  readonly name: string;
  /** It is that of a node of a cluster: named as the node is, and shown to the brokers that it dials too. */
  readonly isOfNode?: boolean;
}

/** The extended key usages `serverAuth` and `clientAuth` (RFC 5280, 4.2.1.12). */
const FOR_SERVERS = '1.3.6.1.5.5.7.3.1';
const FOR_CLIENTS = '1.3.6.1.5.5.7.3.2';
/** Brokers take less than OpenSSL does. */
const AS_BROKERS_MATCH = { subject: 'never', partialWildcards: false } as const;
const KEYS_OF_BROKERS = ['rsa', 'ec', 'ed25519'];
/** Codes of OpenSSL. */
const OF_DATES = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)$/;
const OF_STRANGERS = /^UNABLE_TO_|SELF_SIGNED|^CERT_SIGNATURE/;

/**
 * What a client would refuse is refused before a broker is started with it: dates, name, key, purpose
 * and authority. Throws `transport-refused` with the check that failed.
 */
export async function checkCertificate(c: BrokerCertificate): Promise<void> {
  const chain = readCertificates(c.certFile);
  const leaf = chain[0] as X509Certificate;
  const rules = c.isOfNode ? AS_BROKERS_MATCH : {};
  const matches = isIP(c.name) === 0 ? leaf.checkHost(c.name, rules) : leaf.checkIP(c.name);
  if (matches === undefined)
    refuse(
      c.certFile,
      `it is not for ${c.name} but for ${leaf.subjectAltName ?? leaf.subject}`,
      c.isOfNode
        ? 'get one for that name; several go in the order of --node'
        : 'get one for that name, or say which one it has: --tls-name NAME',
    );
  if (!leaf.checkPrivateKey(readKey(c.keyFile)))
    refuse(c.certFile, `${c.keyFile} is the key of another certificate`);
  if (leaf.keyUsage?.includes(FOR_SERVERS) === false)
    refuse(c.certFile, 'it is not for servers: its extended key usage lacks serverAuth');
  const { asymmetricKeyType = '' } = leaf.publicKey;
  if (!KEYS_OF_BROKERS.includes(asymmetricKeyType))
    refuse(c.certFile, `a broker takes no key of the type ${asymmetricKeyType}`);
  if (c.caFile === undefined) return checkDates(c.certFile, chain);
  const trusted = readCertificates(c.caFile);
  const code = await refusalOfClient(c, c.caFile);
  if (code === undefined)
    return c.isOfNode ? checkForClients(c, [...chain, ...trusted]) : undefined;
  if (OF_DATES.test(code)) {
    checkDates(c.certFile, chain);
    checkDates(c.caFile, trusted);
  }
  if (code === 'UNABLE_TO_GET_ISSUER_CERT')
    refuse(
      c.caFile,
      'it has the authority that signed the certificate, but no root above that',
      'add the root to it, then the same command again',
    );
  const why = OF_STRANGERS.test(code)
    ? `no authority in ${c.caFile} has signed it`
    : 'clients refuse it';
  refuse(c.certFile, `${why} (${code})`);
}

/** `known`: its own first. What an authority may not be used for, none below it may. */
function checkForClients(c: BrokerCertificate, known: readonly X509Certificate[]): void {
  const path = new Set(known.slice(0, 1));
  for (const cert of path) {
    if (cert.keyUsage?.includes(FOR_CLIENTS) === false)
      refuse(
        c.certFile,
        `brokers cannot dial each other with it: the extended key usage of ${cert.subject} lacks clientAuth`,
      );
    const issuer = known.find((other) => cert.checkIssued(other) && cert.verify(other.publicKey));
    if (issuer !== undefined) path.add(issuer);
  }
}

/** By a handshake in memory: no rules of our own judge a chain as a client does. Answers its error's code. */
async function refusalOfClient(c: BrokerCertificate, caFile: string): Promise<string | undefined> {
  const files = { cert: read(c.certFile), key: read(c.keyFile) };
  const [near, far] = duplexPair();
  try {
    const secureContext = createSecureContext(files);
    const server = new TLSSocket(far as Socket, { isServer: true, secureContext });
    const client = connect({
      socket: near,
      ca: read(caFile),
      checkServerIdentity: () => undefined,
    });
    server.on('error', (e) => client.destroy(e));
    client.on('error', () => {}); // also after the answer
    await once(client, 'secureConnect');
    return undefined;
  } catch (e) {
    return (e as NodeJS.ErrnoException).code ?? String(e);
  } finally {
    near.destroy();
    far.destroy();
  }
}

export interface CertificateTerm {
  /** Of our own broker. */
  readonly file?: string;
  /** Else the broker that shows it. */
  readonly server?: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The term of one of them; there is at least one. */
export function firstToEnd(certs: readonly X509Certificate[]): CertificateTerm {
  return certs
    .map((c) => ({ fromMs: Date.parse(c.validFrom), untilMs: Date.parse(c.validTo) }))
    .reduce((a, b) => (b.untilMs < a.untilMs ? b : a));
}

/** Of the one in the file that ends first. `undefined`: unreadable, which `up` tells. */
export function certificateTerm(file: string): CertificateTerm | undefined {
  try {
    return { file, ...firstToEnd(readCertificates(file)) };
  } catch {
    return undefined;
  }
}

function checkDates(file: string, certs: readonly X509Certificate[]): void {
  for (const { subject, validFrom, validTo } of certs) {
    const whose = subject.replaceAll('\n', ', ');
    if (Date.now() > Date.parse(validTo)) refuse(file, `${whose} expired at ${validTo}`);
    if (Date.now() < Date.parse(validFrom))
      refuse(file, `${whose} is not valid before ${validFrom}`);
  }
}

const blocksIn = (pem: string): string[] =>
  pem.match(/-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]+-----END \1-----/g) ?? [];

/** Throws where one is damaged. */
export const certificatesIn = (pem: string): X509Certificate[] =>
  blocksIn(pem).map((block) => new X509Certificate(block));

/** For others to have: without a key that may lie in the same file. */
export const certificatesAlone = (file: string): string => `${blocksIn(read(file)).join('\n')}\n`;

function readCertificates(file: string): X509Certificate[] {
  const pem = read(file);
  let certs: X509Certificate[];
  try {
    certs = certificatesIn(pem);
  } catch {
    return refuse(file, 'it cannot be read as a certificate');
  }
  return certs.length > 0 ? certs : refuse(file, 'there is no certificate in it');
}

function readKey(file: string): ReturnType<typeof createPrivateKey> {
  const pem = read(file);
  try {
    return createPrivateKey(pem);
  } catch {
    return refuse(file, 'it cannot be read as a private key');
  }
}

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (e) {
    return refuse(file, `it cannot be read: ${(e as NodeJS.ErrnoException).code ?? ''}`);
  }
}

function refuse(
  file: string,
  why: string,
  help = 'put a valid one there, then the same command again',
): never {
  throw new Plane3Error('transport-refused', { detail: `${file}: ${why}`, help });
}
