import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { makeDir } from './children.ts';

export interface Certificates {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

const OPENSSL = process.env['OPENSSL_BIN'] ?? 'openssl';

export interface CertificateWishes {
  readonly host?: string;
  /** One of -1 days is expired. */
  readonly days?: number;
  /** Of all keys, as OpenSSL names it. Default: on the curve P-256. */
  readonly keyType?: string;
  /** Its extended key usage, as OpenSSL names it. */
  readonly purpose?: string;
  /** The same of its root. */
  readonly rootPurpose?: string;
  /** An intermediate authority signs it and is in its file; which of the two are in the CA file. */
  readonly trusted?: readonly ('root' | 'intermediate')[];
}

/** An authority of its own and a certificate for `host`. */
export function makeCertificates(o: CertificateWishes = {}): Certificates {
  const { host = 'localhost', days = 1, purpose, rootPurpose, trusted } = o;
  const dir = makeDir('tls');
  const at = (name: string): string => join(dir, name);
  const openssl = (...args: string[]) => execFileSync(OPENSSL, args, { cwd: dir, stdio: 'pipe' });
  const type = o.keyType ? [o.keyType] : ['ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1'];
  const key = ['-newkey', ...type, '-nodes'];
  const issue = (
    name: string,
    subject: string,
    by: string,
    forDays: number,
    extensions: string,
  ) => {
    openssl('req', ...key, '-subj', `/CN=${subject}`, '-keyout', `${name}.key`, '-out', 'csr');
    writeFileSync(at('ext'), extensions);
    const sign = [
      '-CA',
      `${by}.pem`,
      '-CAkey',
      `${by}.key`,
      '-CAcreateserial',
      '-days',
      String(forDays),
    ];
    openssl('x509', '-req', '-in', 'csr', ...sign, '-extfile', 'ext', '-out', `${name}.pem`);
  };
  const pem = (name: string): string => readFileSync(at(`${name}.pem`), 'utf8');
  const root = ['-subj', '/CN=test', '-keyout', 'root.key', '-out', 'root.pem'];
  if (rootPurpose !== undefined) root.push('-addext', `extendedKeyUsage=${rootPurpose}`);
  openssl('req', '-x509', ...key, '-days', '1', ...root);
  const san = `subjectAltName=${isIP(host) ? 'IP' : 'DNS'}:${host}`;
  const extensions = purpose === undefined ? san : `${san}\nextendedKeyUsage=${purpose}`;
  if (trusted === undefined) issue('server', host, 'root', days, extensions);
  else {
    issue('intermediate', 'test issuing', 'root', 1, 'basicConstraints=critical,CA:TRUE');
    issue('server', host, 'intermediate', days, extensions);
    appendFileSync(at('server.pem'), pem('intermediate'));
  }
  writeFileSync(at('ca.pem'), (trusted ?? ['root']).map(pem).join(''));
  return { caFile: at('ca.pem'), certFile: at('server.pem'), keyFile: at('server.key') };
}
