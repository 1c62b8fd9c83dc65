import { type Link, within } from '@plane3/link';
import {
  type ConnectionListing,
  type Eviction,
  evictPrincipal,
  principalLiveness,
  SECRET_READ_MS_MAX,
  type SecretName,
  type SecretSource,
  type SubscribedConnection,
  type Target,
  type Verdict,
} from '@plane3/observer-check';
import {
  checkObserver,
  NatsConnectionKicker,
  NatsConnectionListing,
  NatsSubscriptionListing,
} from '@plane3/observer-check/nats';
import {
  done,
  type ErrorCode,
  isPlane3Error,
  type Outcome,
  type Refused,
  refused,
} from '@plane3/protocol';
import type { Admitted } from './admission.ts';
import { fingerprintOf } from './fingerprint.ts';
import { dial, type Mesh } from './mesh.ts';
import { must } from './must.ts';

export type ObservationRefusal = ErrorCode | 'not-provisioned';

export interface ObserverWatch {
  readonly link: Link;
  readonly listing: ConnectionListing<SubscribedConnection>;
  readonly fingerprint: string;
}

/**
 * Looks at the connections of the one account that was fixed at the start. The `$SYS` pair is read
 * and judged anew at each question, from the same source: files that were replaced by another
 * mesh's are a refusal, never a listing of strangers in which somebody is missing (I32).
 */
export class Observation {
  readonly #mesh: Mesh;
  readonly #account: string;
  /** This daemon's own user. */
  readonly #witness: string;
  #trouble: string | undefined;

  constructor(mesh: Mesh, { account, userKey }: Pick<Admitted, 'account' | 'userKey'>) {
    this.#mesh = mesh;
    this.#account = account;
    this.#witness = userKey;
  }

  /** What no look at the files shows: the broker has refused the last watch. */
  get trouble(): string | undefined {
    return this.#trouble;
  }

  liveness(target: Target): Promise<Outcome<Verdict, ObservationRefusal>> {
    const witness = this.#witness;
    return this.#with(async (listing) =>
      done(await principalLiveness({ listing, target, witness })),
    );
  }

  evict(
    target: Target,
    revoked: readonly string[],
  ): Promise<Outcome<Eviction, ObservationRefusal>> {
    return this.#with(async (listing, open) => {
      const evictor = await open('connection-evictor');
      const kicker = evictor === undefined ? undefined : new NatsConnectionKicker(evictor);
      return evictPrincipal({ listing, target, witness: this.#witness, kicker, revoked });
    });
  }

  /**
   * A listing with what each connection subscribes, to be asked many times: `before` while its credential
   * is the one in the source, else a new one. Its owner closes the links. Throws a refusal by its code.
   */
  async watch(before: ObserverWatch | undefined): Promise<ObserverWatch> {
    const read = await within(SECRET_READ_MS_MAX, this.#mesh.secrets.read('membership-observer'));
    const found = must(
      'observer',
      read ?? refused('observer-unreadable', `no answer in ${SECRET_READ_MS_MAX} ms`),
    );
    const isSame = found !== undefined && fingerprintOf(found) === before?.fingerprint;
    const watch = isSame ? before : must('observer', await this.#newWatch());
    this.#trouble = undefined;
    return watch;
  }

  async #newWatch(): Promise<Outcome<ObserverWatch, ObservationRefusal>> {
    const secrets = new ReadOnce(this.#mesh.secrets);
    const refusal = await this.#refusal(secrets);
    if (refusal !== undefined) return refusal;
    const bytes = await secrets.read('membership-observer');
    if (bytes.kind !== 'done' || bytes.value === undefined)
      return refused('observer-missing', secrets.where('membership-observer'));
    const link = await this.#connect('membership-observer', bytes.value).catch((e: unknown) => {
      if (isPlane3Error(e) && e.code === 'credential-refused')
        this.#trouble = `no liveness and no eviction: the broker refuses ${secrets.where('membership-observer')}`;
      throw e;
    });
    const { roster } = this.#mesh;
    const listing = new NatsSubscriptionListing({ link, account: this.#account, roster });
    return done({ link, listing, fingerprint: fingerprintOf(bytes.value) });
  }

  async #refusal(secrets: SecretSource): Promise<Refused<ErrorCode> | undefined> {
    const daemonAccount = this.#account;
    const admission = await checkObserver({ secrets, daemonAccount, nowMs: Date.now() });
    return admission.ok ? undefined : refused(admission.code, admission.detail);
  }

  #connect(name: SecretName, credential: Uint8Array): Promise<Link> {
    const credentials = (): Uint8Array => credential;
    return dial(this.#mesh, { name: `deliveryd-${name}`, credentials });
  }

  async #with<T>(
    act: (
      listing: NatsConnectionListing,
      open: (name: SecretName) => Promise<Link | undefined>,
    ) => Promise<Outcome<T, ObservationRefusal>>,
  ): Promise<Outcome<T, ObservationRefusal>> {
    const secrets = new ReadOnce(this.#mesh.secrets);
    const refusal = await this.#refusal(secrets);
    if (refusal !== undefined) return refusal;
    const links: Link[] = [];
    const open = async (name: SecretName): Promise<Link | undefined> => {
      const bytes = await secrets.read(name);
      if (bytes.kind !== 'done' || bytes.value === undefined) return undefined;
      const link = await this.#connect(name, bytes.value);
      links.push(link);
      return link;
    };
    try {
      const link = await open('membership-observer');
      if (link === undefined)
        return refused('observer-missing', secrets.where('membership-observer'));
      const { roster } = this.#mesh;
      return await act(new NatsConnectionListing({ link, account: this.#account, roster }), open);
    } catch (e) {
      if (isPlane3Error(e)) return refused(e.code, e.message);
      throw e;
    } finally {
      await Promise.all(links.map((l) => l.close()));
    }
  }
}

/** What was judged is what is used: each secret is read from its source once. */
class ReadOnce implements SecretSource {
  readonly #source: SecretSource;
  readonly #read = new Map<SecretName, ReturnType<SecretSource['read']>>();

  constructor(source: SecretSource) {
    this.#source = source;
  }

  where(name: SecretName): string {
    return this.#source.where(name);
  }

  read(name: SecretName): ReturnType<SecretSource['read']> {
    return this.#read.getOrInsertComputed(name, () => this.#source.read(name));
  }
}
