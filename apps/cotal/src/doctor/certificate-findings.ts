import { ago } from '../output.ts';
import type { Facts } from './facts.ts';
import { type Finding, fault, warning } from './finding.ts';

/** A certificate ends soon within both: whatever renews one has done so by then. */
const CERTIFICATE_LEFT = { share: 0.1, ms: 14 * 86_400_000 };

const RENEW_ELSEWHERE = 'renew it wherever a broker runs, and have each read it anew (SIGHUP)';

/** By its file or a connection, unless the broker has shown an expired one. */
export function certificateFindings({ certificate, refused, nowMs }: Facts): Finding[] {
  if (certificate === undefined || refused?.isExpired === true) return [];
  const { file, server = 'the broker', fromMs, untilMs } = certificate;
  const leftMs = untilMs - nowMs;
  if (leftMs > Math.min((untilMs - fromMs) * CERTIFICATE_LEFT.share, CERTIFICATE_LEFT.ms))
    return [];
  const repair: [string | null, string] =
    file === undefined
      ? [null, RENEW_ELSEWHERE]
      : ['cotal up', `first put a renewed one into ${file}`];
  return [
    leftMs < 0
      ? fault('certificate-expired', `the certificate of ${server} has expired`, ...repair)
      : warning(
          'certificate-ends',
          `the certificate of ${server} ends in ${ago(leftMs)}`,
          ...repair,
        ),
  ];
}

/** `file`: none for a broker elsewhere. It may hold a renewed one that the broker has not read. */
export const shownExpired = (file: string | undefined): Finding =>
  fault(
    'certificate-expired',
    'the certificate that the broker shows, or that of its authority, has expired',
    file === undefined ? null : 'cotal up',
    file === undefined ? RENEW_ELSEWHERE : `first see that a renewed one is in ${file}`,
  );
