import { randomBytes } from 'node:crypto';
import type { AddressInfo } from 'node:net';
import { type ServerType, serve } from '@hono/node-server';
import { Plane3Error } from '@plane3/protocol';
import { remembered } from '../remembered.ts';
import type { DeliveryReport } from '../report.ts';
import type { StoreLook } from '../store-look.ts';
import type { WithheldLook } from '../withheld-look.ts';
import { surface } from './app.ts';
import { type Lasting, processMetrics } from './metrics.ts';
import { Motion } from './motion.ts';
import { pageFiles } from './page-files.ts';

export interface HttpOptions {
  /** `HOST:PORT`; port 0: a free one. */
  readonly address: string;
  /** Unset: a new one for this process. */
  readonly token?: string | undefined;
  readonly report: () => DeliveryReport;
  readonly lasting: () => Lasting;
  /** Of each shard, as far as there are any. */
  readonly shards: () => readonly DeliveryReport[];
  readonly store: () => Promise<StoreLook | undefined>;
  readonly withheld: () => Promise<WithheldLook | undefined>;
}

export interface HttpSurface {
  readonly url: string;
  readonly token: string;
  close(): Promise<void>;
}

/** A look at the store serves everybody who asks within this time. */
const STORE_LOOK_MS = 2_000;
const WITHHELD_LOOK_MS = 10_000;
const TOKEN_BYTES = 24;

/** @throws Plane3Error `settings-invalid` where nobody can listen there */
export async function serveHttp(o: HttpOptions): Promise<HttpSurface> {
  const at = o.address.lastIndexOf(':');
  const host = o.address.slice(0, at);
  const token = o.token ?? randomBytes(TOKEN_BYTES).toString('base64url');
  const app = surface({
    host,
    token,
    report: o.report,
    lasting: o.lasting,
    shards: o.shards,
    store: remembered(o.store, STORE_LOOK_MS),
    withheld: remembered(o.withheld, WITHHELD_LOOK_MS),
    motion: new Motion(),
    processMetrics: processMetrics(),
    page: pageFiles(),
  });
  const server = await new Promise<ServerType>((ok, failed) => {
    const hostname = host.replace(/^\[|\]$/g, '');
    const port = Number(o.address.slice(at + 1));
    // `Request` and `Response` are the host's.
    const s = serve({ fetch: app.fetch, hostname, port, overrideGlobalObjects: false }, () =>
      ok(s),
    );
    s.once('error', failed);
  }).catch((cause: unknown) => {
    throw new Plane3Error('settings-invalid', {
      detail: `http: cannot listen on ${o.address}`,
      cause,
    });
  });
  const { port } = server.address() as AddressInfo;
  return {
    url: `http://${host}:${port}`,
    token,
    close: () =>
      new Promise((ok) => {
        server.close(() => ok());
        if ('closeAllConnections' in server) server.closeAllConnections();
      }),
  };
}
