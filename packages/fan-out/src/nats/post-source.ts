import {
  batchRoomOf,
  copiedLivesOf,
  hasFirstLeader,
  incarnationOf,
  type JetStreamApi,
  type Link,
} from '@plane3/link';
import {
  chatFilter,
  done,
  type Outcome,
  refused,
  type SpaceNames,
  unknown,
} from '@plane3/protocol';
import type { Post } from '../plan.ts';
import type {
  ChannelPage,
  PageRange,
  PostRun,
  PostSink,
  PostSource,
  ReadRefusal,
  SourceState,
  Suspects,
} from '../ports.ts';
import { toRead } from './answers.ts';
import { evictedThroughOf, SubjectLists, suspectsOf } from './evictions.ts';
import { leaderPage, type Page } from './leader-page.ts';
import { NatsPostRun } from './post-run.ts';
import { PULL_BYTES, PullInbox } from './pull.ts';

const NS_PER_MS = 1_000_000;
/** Never redelivered within a run: order would be lost, and a new run starts at the cursor anyway. */
const ACK_WAIT_MS = 3_600_000;
/** Above every limit of posts in hand. */
const UNACKED_MAX = 65_536;
const READ_WAIT_MS = 5_000;
/** How the broker ends a pull that was not to wait, or one for a consumer that it does not know yet: the leader has the rest. */
const ENDS_PAGE = [404, 408, 503];
/** A catch-up consumer that nobody deletes goes by itself. */
const READ_INACTIVE_MS = 30_000;
/** So does one with a name of its own, after a daemon that was killed. */
const RUN_INACTIVE_MS = 300_000;
/** For some minutes a cluster draws a dead broker to lead every third consumer. */
const DRAWS_MAX = 4;
/** Some 15,000 senders, read with each page of a catch-up; some 100,000 senders and channels. */
const LIST_BYTES_MAX = { ofChannel: 1 << 20, ofAll: 8 << 20 };

/**
 * The stream `CHAT` of the space account through the durable `fanout` (wire contract section 4).
 * An agent can have the broker end a consumer whose name it knows, move it, or pull from it. So each run
 * after the first one has a name that nobody knows: `fanout_<128 bits>`.
 */
export class NatsPostSource implements PostSource {
  private readonly link: Link;
  private readonly api: JetStreamApi;
  private readonly prefix: string;
  private readonly stream: string;
  private readonly durable: string;
  private readonly shard: number;
  private readonly lists: { readonly ofChannel: SubjectLists; readonly ofAll: SubjectLists };
  /** Of the last run. */
  private consumer: string | undefined;

  constructor(o: {
    readonly link: Link;
    readonly api: JetStreamApi;
    readonly names: SpaceNames;
    /** Whose place behind a lost end it names; default 0. */
    readonly shard?: number;
  }) {
    this.link = o.link;
    this.api = o.api;
    this.prefix = o.names.prefix;
    this.stream = o.names.streams.chat;
    this.durable = o.names.durables.fanout;
    this.shard = o.shard ?? 0;
    this.lists = {
      ofChannel: new SubjectLists(o.api, this.stream, LIST_BYTES_MAX.ofChannel),
      ofAll: new SubjectLists(o.api, this.stream, LIST_BYTES_MAX.ofAll),
    };
  }

  async state(): Promise<Outcome<SourceState, ReadRefusal>> {
    const o = await this.api.streamInfo(this.stream);
    if (o.kind !== 'done') return toRead(o);
    const { state } = o.value;
    const earlier = copiedLivesOf(o.value, this.shard);
    return done({
      incarnation: incarnationOf(o.value),
      firstSeq: state.first_seq,
      lastSeq: state.last_seq,
      ...(earlier.length === 0 ? {} : { earlier }),
    });
  }

  async storedAt(seq: number): Promise<Outcome<number | undefined, ReadRefusal>> {
    const o = await this.api.storedAtMs(this.stream, seq);
    return o.kind === 'done' ? o : toRead(o);
  }

  async open(fromSeq: number, sink: PostSink): Promise<Outcome<PostRun, ReadRefusal>> {
    // The first one follows that of an earlier daemon.
    const gone = await this.api.consumerDelete(this.stream, this.consumer ?? this.durable);
    return gone.kind === 'done' ? this.openAnew(fromSeq, sink, DRAWS_MAX) : toRead(gone);
  }

  private async openAnew(
    fromSeq: number,
    sink: PostSink,
    draws: number,
  ): Promise<Outcome<PostRun, ReadRefusal>> {
    const { durable } = this;
    const isFirst = this.consumer === undefined;
    const consumer = isFirst ? durable : `${durable}_${crypto.randomUUID().replaceAll('-', '')}`;
    this.consumer = consumer;
    const made = await this.api.consumerCreate(this.stream, {
      durable_name: consumer,
      deliver_policy: 'by_start_sequence',
      opt_start_seq: fromSeq,
      ack_policy: 'all',
      ack_wait: ACK_WAIT_MS * NS_PER_MS,
      max_ack_pending: UNACKED_MAX,
      max_deliver: -1,
      replay_policy: 'instant',
      ...(isFirst ? {} : { inactive_threshold: RUN_INACTIVE_MS * NS_PER_MS }),
    });
    const mayBeLeaderless =
      this.link.isClustered && made.kind === 'unknown' && made.cause === 'timeout';
    if (mayBeLeaderless && draws > 1 && this.consumer === consumer) {
      void this.api.consumerDelete(this.stream, consumer); // carried out, and not answered either
      return this.openAnew(fromSeq, sink, draws - 1);
    }
    if (made.kind !== 'done') return toRead(made);
    const { config, created } = made.value;
    if (config.opt_start_seq !== fromSeq || config.ack_policy !== 'all')
      return refused('rejected', 'the broker kept other settings of the consumer');
    return NatsPostRun.open({
      link: this.link,
      api: this.api,
      stream: this.stream,
      consumer,
      created: String(created),
      sink,
      fromSeq,
      isPublic: isFirst,
      ...(made.value.cluster && { isFirstLeader: () => hasFirstLeader(this.api, made.value) }),
    });
  }

  async read(range: PageRange): Promise<Outcome<ChannelPage, ReadRefusal>> {
    const filter = chatFilter(this.prefix, range.channel);
    const pulled = await this.readFiltered(filter, range);
    const page = pulled.kind === 'done' ? await this.withRest(pulled.value, range) : pulled;
    if (page.kind !== 'done') return page;
    // Asked after the posts were read: what was evicted meanwhile shows, too.
    const at = await this.lists.ofChannel.atLimit(filter);
    if (at.kind !== 'done') return toRead(at);
    return done({ ...page.value, evictedThrough: evictedThroughOf(at.value, range) });
  }

  /** No consumer is believed that the channel ends before the range does. */
  private async withRest(page: Page, range: PageRange): Promise<Outcome<Page, ReadRefusal>> {
    const fromSeq = (page.posts.at(-1)?.seq ?? range.fromSeq - 1) + 1;
    if (page.nextSeq !== undefined || fromSeq > range.toSeq) return done(page);
    const { api, stream, prefix } = this;
    const postsMax = range.postsMax - page.posts.length;
    const rest = await leaderPage({ api, stream, prefix }, { ...range, fromSeq, postsMax });
    if (rest.kind !== 'done') return toRead(rest);
    return done({ ...rest.value, posts: [...page.posts, ...rest.value.posts] });
  }

  private async readFiltered(
    filter: string,
    range: PageRange,
  ): Promise<Outcome<Page, ReadRefusal>> {
    const name = `catchup_${crypto.randomUUID().replaceAll('-', '')}`;
    const made = await this.api.consumerCreate(this.stream, {
      name,
      filter_subject: filter,
      deliver_policy: 'by_start_sequence',
      opt_start_seq: range.fromSeq,
      ack_policy: 'none',
      inactive_threshold: READ_INACTIVE_MS * NS_PER_MS,
      mem_storage: true,
    });
    if (made.kind !== 'done') return toRead(made);
    try {
      if (made.value.num_pending === 0) return done({ posts: [], nextSeq: undefined });
      return await batchRoomOf(this.link).run(PULL_BYTES, async (_, onCome) => {
        const page = await this.pullPage(name, range);
        if (page.kind === 'done') onCome?.();
        return page;
      });
    } finally {
      await this.api.consumerDelete(this.stream, name);
    }
  }

  private async pullPage(name: string, range: PageRange): Promise<Outcome<Page, ReadRefusal>> {
    const posts: Post[] = [];
    const { promise: ended, resolve: finish } = Promise.withResolvers<Outcome<Page, ReadRefusal>>();
    /** The first post did not fit, and is asked for alone. */
    let isWidened = false;
    let timer: NodeJS.Timeout | undefined;
    const waitAnew = (): void => {
      clearTimeout(timer);
      timer = setTimeout(() => finish(unknown('posts did not arrive')), READ_WAIT_MS);
    };
    const short = (): void => {
      const last = posts.at(-1);
      if (last !== undefined) finish(done({ posts, nextSeq: last.seq + 1 }));
    };
    const inbox = await PullInbox.open(this.link, this.stream, name, {
      message: ({ post, consumerSeq }) => {
        if (consumerSeq !== posts.length + 1) return finish(unknown('a message is missing'));
        if (post.seq > range.toSeq) return finish(done({ posts, nextSeq: undefined }));
        posts.push(post);
        waitAnew();
        if (post.pending === 0) finish(done({ posts, nextSeq: undefined }));
        else if (isWidened || posts.length >= range.postsMax) short();
      },
      hint: (status) => {
        if (ENDS_PAGE.includes(status)) return finish(done({ posts, nextSeq: undefined }));
        // The broker ended the pull by its byte limit: what came so far is in order and whole.
        if (posts.length > 0 || isWidened || inbox.kind !== 'done') return short();
        isWidened = true;
        inbox.value.pullOne(READ_WAIT_MS);
      },
    });
    if (inbox.kind !== 'done') return inbox;
    waitAnew();
    inbox.value.pull(range.postsMax, 0);
    const stop = this.link.onLost(() => finish(unknown('connection lost')));
    const out = await ended;
    clearTimeout(timer);
    stop();
    inbox.value.close();
    return out;
  }

  async suspects(fromSeq: number, toSeq: number): Promise<Outcome<Suspects, ReadRefusal>> {
    const o = await this.lists.ofAll.atLimit(`${this.prefix}.chat.>`);
    if (o.kind !== 'done') return toRead(o);
    return done(suspectsOf(this.prefix, o.value, { fromSeq, toSeq }));
  }
}
