export { BATCH_FROM_SYNCING, NatsCopyStore, type NatsCopyStoreOptions } from './copy-store.ts';
export { newestCursor } from './cursors.ts';
export { NatsDeadPosts } from './dead-posts.ts';
export { NatsGapStore, type NatsGapStoreOptions } from './gap-store.ts';
export { NatsPostJournal } from './post-journal.ts';
export { NatsPostSource } from './post-source.ts';
