// setupFiles of the tiers with processes: the token library signs as in the programs (tsup.app.config.ts).
// Its pure JavaScript would take half of a worker's time. The unit tier and the packed packages keep that.
import { createRequire } from 'node:module';
import ed25519 from '../packages/link/src/ed25519.ts';

const nkeys = createRequire(import.meta.url).resolve('@nats-io/nkeys');
Object.assign(createRequire(nkeys)('tweetnacl'), ed25519);
