import { shownCertificates } from '@plane3/link';
import { isPlane3Error } from '@plane3/protocol';
import type { Trust } from '@plane3/space';
import { AdminLinks } from '@plane3/space/nats';
import { type CertificateTerm, certificateTerm, firstToEnd } from '../certificate.ts';
import type { MeshContext } from '../context.ts';

/** Of all brokers the one that ends first. Each is dialled: routes that stand hide an expired one until its broker starts again. */
export async function endingCertificate(
  mesh: MeshContext,
  trust: Trust,
): Promise<CertificateTerm | undefined> {
  if (mesh.record.tls !== undefined) return certificateTerm(mesh.record.tls.certFile);
  if (mesh.transport.kind === 'plain') return undefined;
  const terms = await Promise.all(mesh.servers.map((server) => shownAt(server, mesh, trust)));
  return terms.flat().sort((a, b) => a.untilMs - b.untilMs)[0];
}

async function shownAt(
  server: string,
  { names, transport }: MeshContext,
  trust: Trust,
): Promise<CertificateTerm[]> {
  const links = new AdminLinks({ trust, names, transport, servers: [server] });
  try {
    const shown = shownCertificates((await links.get('operator')).nc);
    return shown.length === 0 ? [] : [{ server, ...firstToEnd(shown) }];
  } catch (e) {
    if (!isPlane3Error(e)) throw e;
    // Whatever else keeps it from answering has its own finding.
    return e.context['certificateExpired'] === true ? [{ server, fromMs: 0, untilMs: 0 }] : [];
  } finally {
    await links.close();
  }
}
