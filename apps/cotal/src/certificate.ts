import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { Plane3Error } from '@plane3/protocol';

export interface BrokerCertificate {
  readonly certFile: string;
  readonly keyFile: string;
  /** What clients verify it with; without it the system's authorities, which are not asked here. */
  readonly caFile?: string | undefined;
  /** The name that clients check it for. */
  readonly name: string;
}

const CHAIN_MAX = 10;
/** The extended key usage `serverAuth` (RFC 5280, 4.2.1.12). */
const FOR_SERVERS = '1.3.6.1.5.5.7.3.1';

/**
 * What a client would refuse is refused before a broker is started with it: dates, name, key, purpose
 * and authority. Throws `transport-refused` with the check that failed.
 */
export function checkCertificate(c: BrokerCertificate, nowMs = Date.now()): void {
  const chain = readCertificates(c.certFile);
  const leaf = chain[0] as X509Certificate;
  const matches = isIP(c.name) === 0 ? leaf.checkHost(c.name) : leaf.checkIP(c.name);
  if (matches === undefined)
    refuse(
      c.certFile,
      `it is not for ${c.name} but for ${leaf.subjectAltName ?? leaf.subject}`,
      'get one for that name, or say which one it has: --tls-name NAME',
    );
  if (!leaf.checkPrivateKey(readKey(c.keyFile)))
    refuse(c.certFile, `${c.keyFile} is the key of another certificate`);
  if (leaf.keyUsage?.includes(FOR_SERVERS) === false)
    refuse(c.certFile, 'it is not for servers: its extended key usage lacks serverAuth');
  for (const cert of [...chain, ...(c.caFile === undefined ? [] : authorities(c, chain))])
    checkDates(c.certFile, cert, nowMs);
}

export interface CertificateTerm {
  readonly file: string;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** Of the one in the file that ends first. `undefined`: unreadable, which `up` tells. */
export function certificateTerm(file: string): CertificateTerm | undefined {
  try {
    return readCertificates(file)
      .map((c) => ({ file, fromMs: Date.parse(c.validFrom), untilMs: Date.parse(c.validTo) }))
      .sort((a, b) => a.untilMs - b.untilMs)[0];
  } catch {
    return undefined;
  }
}

function checkDates(file: string, cert: X509Certificate, nowMs: number): void {
  const whose = cert.subject.replaceAll('\n', ', ');
  if (nowMs > Date.parse(cert.validTo)) refuse(file, `${whose} expired at ${cert.validTo}`);
  if (nowMs < Date.parse(cert.validFrom))
    refuse(file, `${whose} is not valid before ${cert.validFrom}`);
}

/** The certificates of the CA file that vouch for the chain. Clients go on until a root, which has signed itself. */
function authorities(c: BrokerCertificate, chain: readonly X509Certificate[]): X509Certificate[] {
  const caFile = c.caFile as string;
  const trusted = readCertificates(caFile);
  const vouching: X509Certificate[] = [];
  let at = chain[0] as X509Certificate;
  for (let i = 0; i < CHAIN_MAX; i++) {
    const issuers = [...trusted, ...chain].filter((x) => signed(x, at));
    const root = issuers.find((x) => trusted.includes(x) && signed(x, x));
    if (root !== undefined) return [...vouching, root];
    const next = issuers.find((x) => x !== at);
    if (next === undefined) break;
    if (trusted.includes(next)) vouching.push(next);
    at = next;
  }
  if (vouching.length === 0) return refuse(c.certFile, `no authority in ${caFile} has signed it`);
  return refuse(
    caFile,
    'it has the authority that signed the certificate, but no root above that',
    'add the root to it, then the same command again',
  );
}

const signed = (issuer: X509Certificate, cert: X509Certificate): boolean =>
  cert.checkIssued(issuer) && cert.verify(issuer.publicKey);

function readCertificates(file: string): X509Certificate[] {
  const blocks = read(file).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (blocks === null) return refuse(file, 'there is no certificate in it');
  try {
    return blocks.map((pem) => new X509Certificate(pem));
  } catch {
    return refuse(file, 'it cannot be read as a certificate');
  }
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
