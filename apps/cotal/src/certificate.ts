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
  const matches = isIP(c.name) === 0 ? leaf.checkHost(c.name) : leaf.checkIP(c.name);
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
  if (c.isOfNode && chain.some(({ keyUsage }) => keyUsage?.includes(FOR_CLIENTS) === false))
    refuse(
      c.certFile,
      'brokers cannot dial each other with it: its extended key usage lacks clientAuth',
    );
  if (c.isOfNode && leaf.subjectAltName === undefined)
    refuse(c.certFile, 'brokers go by its subject alternative names, and it has none');
  if (c.caFile === undefined) return checkDates(c.certFile, chain);
  const trusted = readCertificates(c.caFile);
  const code = await refusalOfClient(c, c.caFile);
  if (code === undefined) return;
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
  /** None: as a broker elsewhere shows it. */
  readonly file?: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

export const termOf = (c: X509Certificate): CertificateTerm => ({
  fromMs: Date.parse(c.validFrom),
  untilMs: Date.parse(c.validTo),
});

/** Of the one in the file that ends first. `undefined`: unreadable, which `up` tells. */
export function certificateTerm(file: string): CertificateTerm | undefined {
  try {
    return readCertificates(file)
      .map((c) => ({ file, ...termOf(c) }))
      .sort((a, b) => a.untilMs - b.untilMs)[0];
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

/** Throws where one is damaged. */
export const certificatesIn = (pem: string): X509Certificate[] =>
  Array.from(
    pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [],
    (block) => new X509Certificate(block),
  );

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
