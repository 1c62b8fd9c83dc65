import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { AccountStorage } from '@plane3/link';
import { Plane3Error } from '@plane3/protocol';
import { type ServerSettings, storeBytesAllowed, vaultBytesMax } from '@plane3/space';
import type { MeshContext } from './context.ts';
import { accountsFolder, bytesBelow } from './store-files.ts';

/** Of what the disk has for the store; the rest is for logs, keys and whoever else uses it. */
const SHARE = 0.85;
/** Of what is still free a full store gets so much more at the next start: a way out. */
const MORE_SHARE = 0.25;

/** Of what is free when it begins a copy leaves so much to others. */
const LEFT_SHARE = 0.1;

/** From there on a room counts as full: a post of usual size may not fit. */
const FULL_SHARE = 0.98;

/** With less a broker would soon fail: it rewrites files of up to 8 MiB, and shares out what is free at its start. */
const START_BYTES_MIN = 64 << 20;
/** Of a small disk, less than the store leaves. */
const START_SHARE_MIN = 0.1;
const START_FILES_MIN = 500;
/** More than a file system keeps beside a file's name. */
const PROBE_BYTES = 16 << 10;

/** Somewhere that can run full. */
export interface StoreRoom {
  readonly name: string;
  readonly usedBytes: number;
  readonly maxBytes: number;
  /** Lease and memberships have room even when it is full. */
  readonly isOfContent?: true;
  /** Whose writes fail beyond it; none where only the daemon heeds it. */
  readonly accounts?: readonly ('space' | 'vault')[];
}

export const shareOf = ({ usedBytes, maxBytes }: StoreRoom): number =>
  maxBytes > 0 ? usedBytes / maxBytes : 0;

export const isFull = (room: StoreRoom): boolean => shareOf(room) >= FULL_SHARE;

export const fullnessText = (room: StoreRoom): string =>
  `${room.name} is ${Math.floor(shareOf(room) * 100)} % full (${Math.round((room.maxBytes - room.usedBytes) / 2 ** 20)} MiB left)`;

/**
 * How much the broker may store. By itself it takes three quarters of what is *free* when it starts:
 * after a restart beside a large store it would refuse every write.
 *
 * @param agentsBytesMin what a restore is about to give the agents' account; it counts as used
 */
export function storeSettings(
  folder: string,
  agentsAccount: string | undefined,
  agentsBytesMin = 0,
): Pick<ServerSettings, 'storeBytesMax' | 'usedBytes'> {
  const freeBytes = freeBytesOf(folder);
  const usedBytes = bytesBelow(accountsFolder(folder));
  const agents = agentsAccount ? bytesBelow(accountsFolder(folder), agentsAccount) : 0;
  const share = Math.max(SHARE * (freeBytes + usedBytes), usedBytes + MORE_SHARE * freeBytes);
  // An account whose limit is beyond the broker's gets no streams at all.
  const toCome = Math.min(Math.max(0, agentsBytesMin - agents), Math.floor(share) - usedBytes);
  return {
    storeBytesMax: Math.floor(share),
    usedBytes: { all: usedBytes + toCome, agents: agents + toCome },
  };
}

function freeBytesOf(folder: string): number {
  const disk = statfsSync(folder);
  return disk.bavail * disk.bsize;
}

/** Why a broker that is started there now could not write; by a real write, for quotas and failing disks. */
export function diskTrouble(folder: string): string | undefined {
  const probe = path.join(folder, 'probe');
  try {
    const { bavail, blocks, bsize, files, ffree } = statfsSync(folder);
    const bytesMin = Math.min(START_BYTES_MIN, START_SHARE_MIN * blocks * bsize);
    if (bavail * bsize < bytesMin)
      return `the disk of ${folder} has less than ${Math.ceil(bytesMin / 2 ** 20)} MiB left`;
    if (files > 0 && ffree < START_FILES_MIN)
      return `the disk of ${folder} has less than ${START_FILES_MIN} inodes left`;
    try {
      writeFileSync(probe, Buffer.alloc(PROBE_BYTES), { flush: true });
    } finally {
      rmSync(probe, { force: true });
    }
    return undefined;
  } catch (e) {
    return `the disk of ${folder} takes no write: ${(e as Error).message}`;
  }
}

/** Throws `disk-unfit`. */
export function requireFitDisk(folder: string): void {
  const detail = diskTrouble(folder);
  if (detail !== undefined) throw new Plane3Error('disk-unfit', { detail });
}

/**
 * For whoever copies into that folder while the mesh runs: throws once too little is left. The store may
 * lie on the same disk, and a broker without room takes neither posts nor the lease.
 */
export function roomBeside(folder: string, freeBytes = freeBytesOf): () => void {
  const leastBytes = LEFT_SHARE * freeBytes(folder);
  return () => {
    const leftBytes = freeBytes(folder);
    if (leftBytes >= leastBytes) return;
    throw new Plane3Error('resource-exhausted', {
      detail: `the disk of ${folder} has only ${Math.round(leftBytes / 2 ** 20)} MiB left for others`,
      help: 'name a folder on another disk',
    });
  };
}

/** Where a broker can run full: all of it, and each account with a limit. What is unknown is left out. */
export function roomsOf(
  { record, paths }: MeshContext,
  agents: AccountStorage | undefined,
  vault: AccountStorage | undefined,
): StoreRoom[] {
  const maxBytes = record.broker === 'external' ? undefined : storeBytesAllowed(paths.brokerConfig);
  const rooms: StoreRoom[] = [];
  if (maxBytes !== undefined && agents !== undefined && vault !== undefined)
    rooms.push(
      {
        name: "the broker's store",
        usedBytes: agents.bytes + vault.bytes,
        maxBytes,
        accounts: ['space', 'vault'],
      },
      {
        name: 'the room for copies',
        usedBytes: vault.bytes,
        maxBytes: Math.max(vault.bytes, vaultBytesMax(maxBytes, agents)),
        isOfContent: true,
      },
    );
  if (agents?.bytesMax !== undefined)
    rooms.push({
      name: 'the account of the agents',
      usedBytes: agents.bytes,
      maxBytes: agents.bytesMax,
      accounts: ['space'],
      isOfContent: true,
    });
  if (vault?.bytesMax !== undefined)
    rooms.push({
      name: 'the vault',
      usedBytes: vault.bytes,
      maxBytes: vault.bytesMax,
      accounts: ['vault'],
    });
  return rooms;
}

export function diskRoom({ record, paths }: MeshContext): StoreRoom[] {
  if (record.broker === 'external') return [];
  try {
    const disk = statfsSync(paths.jetStreamFolder);
    const maxBytes = disk.blocks * disk.bsize;
    const usedBytes = maxBytes - disk.bavail * disk.bsize;
    return [
      {
        name: `the disk of ${paths.jetStreamFolder}`,
        usedBytes,
        maxBytes,
        accounts: ['space', 'vault'],
      },
    ];
  } catch {
    return []; // no store yet
  }
}
