import { type Context, Hono } from 'hono';
import { bearerAuth } from 'hono/bearer-auth';
import { secureHeaders } from 'hono/secure-headers';
import type { Registry } from 'prom-client';
import type { DeliveryReport } from '../report.ts';
import type { StoreLook } from '../store-look.ts';
import type { WithheldLook } from '../withheld-look.ts';
import { namesUs } from './access.ts';
import { type Lasting, scrape } from './metrics.ts';
import type { Motion } from './motion.ts';
import type { PageFile } from './page-files.ts';

export interface SurfaceParts {
  readonly host: string;
  readonly token: string;
  readonly report: () => DeliveryReport;
  readonly lasting: () => Lasting;
  /** Of each shard, as far as there are any. */
  readonly shards: () => readonly DeliveryReport[];
  readonly store: () => Promise<StoreLook | undefined>;
  readonly withheld: () => Promise<WithheldLook | undefined>;
  readonly motion: Motion;
  readonly processMetrics: Registry;
  readonly page: ReadonlyMap<string, PageFile>;
}

/** The page loads its own files only, runs no inline script and is shown in no frame. */
const headers = secureHeaders({
  contentSecurityPolicy: {
    defaultSrc: ["'none'"],
    scriptSrc: ["'self'"],
    styleSrc: ["'self'"],
    connectSrc: ["'self'"],
    imgSrc: ["'self'", 'data:'],
    baseUri: ["'none'"],
    formAction: ["'none'"],
    frameAncestors: ["'none'"],
  },
  strictTransportSecurity: false,
});

/** Why the daemon is not ready; empty: it serves as holder of the lease and both loops move. */
function whyNotReady(p: SurfaceParts): string[] {
  const report = p.report();
  const still = p.motion.look(p.shards(), performance.now());
  const why = still.map((loop) => `${loop} stands still`);
  if (report.state !== 'serving') why.unshift(report.reason ?? report.state);
  return why;
}

/**
 * - `/livez`: this process answers. `/readyz`: it serves. Both for everybody.
 * - `/statusz`, `/metrics`: with `Authorization: Bearer <token>`.
 * - `/`: a page without any fact in it; it asks for the token and then for `/statusz`.
 */
export function surface(p: SurfaceParts): Hono {
  const app = new Hono();
  app.use(headers, async (c, next) => {
    c.header('Cache-Control', 'no-store');
    if (!namesUs(c.req.header('host'), p.host)) return c.text('another host was asked for\n', 421);
    return next();
  });
  const guarded = bearerAuth({ token: p.token });
  app.get('/livez', (c) => c.text('live\n'));
  app.get('/readyz', (c) => {
    const why = whyNotReady(p);
    return why.length === 0 ? c.text('ready\n') : c.text(`not ready: ${why.join('; ')}\n`, 503);
  });
  app.get('/statusz', guarded, async (c) => {
    const [store = null, withheld = null] = await Promise.all([p.store(), p.withheld()]);
    return c.json({ ...p.report(), not_ready: whyNotReady(p), store, withheld });
  });
  app.get('/metrics', guarded, async (c) => {
    const facts = { ...p.lasting(), store: await p.store() };
    const text = await scrape(facts, p.processMetrics);
    return c.body(text, 200, { 'Content-Type': p.processMetrics.contentType });
  });
  const file = (name: string) => (c: Context) => {
    const { type, body } = p.page.get(name) as PageFile;
    return c.body(body, 200, { 'Content-Type': type });
  };
  app.get('/', file('page.html'));
  for (const name of p.page.keys()) app.get(`/${name}`, file(name));
  return app;
}
