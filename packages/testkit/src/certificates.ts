import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { makeDir } from './children.ts';

export interface Certificates {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

const OPENSSL = process.env['OPENSSL_BIN'] ?? 'openssl';

/** An authority of its own and a certificate for `host`; one of -1 days is expired. */
export function makeCertificates(
  o: { readonly host?: string; readonly days?: number } = {},
): Certificates {
  const { host = 'localhost', days = 1 } = o;
  const dir = makeDir('tls');
  const at = (name: string): string => join(dir, name);
  const openssl = (...args: string[]) => execFileSync(OPENSSL, args, { cwd: dir, stdio: 'pipe' });
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];
  openssl(
    'req',
    '-x509',
    ...key,
    '-days',
    '1',
    '-subj',
    '/CN=test',
    '-keyout',
    'ca.key',
    '-out',
    'ca.pem',
  );
  openssl('req', ...key, '-subj', `/CN=${host}`, '-keyout', 'server.key', '-out', 'server.csr');
  writeFileSync(at('san'), `subjectAltName=${isIP(host) ? 'IP' : 'DNS'}:${host}`);
  const sign = ['-CA', 'ca.pem', '-CAkey', 'ca.key', '-CAcreateserial', '-days', String(days)];
  openssl('x509', '-req', '-in', 'server.csr', ...sign, '-extfile', 'san', '-out', 'server.pem');
  return { caFile: at('ca.pem'), certFile: at('server.pem'), keyFile: at('server.key') };
}
