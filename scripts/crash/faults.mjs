// The faults. Each ends once everything was sent on its way again; whether the next one waits until
// the mesh serves is the run's to decide.
import { setTimeout as sleep } from 'node:timers/promises';
import { AdminLinks, failedWrites } from '../../packages/space/dist/nats/index.js';
import { must } from './looks.mjs';
import { signal } from './mesh.mjs';

/** A stopped holder sleeps longer than its lease lives by this much at most. */
const PAST_TTL_MS = 1_000;

/** How often a fault strikes, where that is more than once. */
export const HITS = { 'daemon-stutter': 3, 'daemon-kill-in-start': 3 };

export const FAULTS = {
  /** No fault: every standing credential ends once meanwhile, and nobody may notice. */
  async 'credential-lifetime'(mesh) {
    await sleep(mesh.credsLifetimeMs);
  },
  async 'daemon-kill'(mesh) {
    signal(mesh.daemonPid(), 'SIGKILL');
  },
  async 'daemon-kill-away'(mesh, random) {
    const back = mesh.daemonAway(random() * 1_500);
    signal(mesh.daemonPid(), 'SIGKILL');
    await back;
  },
  /** Dies while it starts, at any moment of it, and again. */
  async 'daemon-kill-in-start'(mesh, random) {
    for (let n = 0; n < 3; n++) {
      signal(mesh.daemonPid(), 'SIGKILL');
      await sleep(100 + random() * mesh.startMs);
    }
  },
  /** Stalls beyond the lease and wakes up alone. */
  async 'daemon-stall'(mesh, random) {
    const pid = mesh.daemonPid();
    signal(pid, 'SIGSTOP');
    await sleep(mesh.leaseTtlMs + random() * PAST_TTL_MS);
    signal(pid, 'SIGCONT');
  },
  /** Stalls beyond the lease, and wakes up while another one serves, or is about to. */
  async 'daemon-stall-rival'(mesh, random) {
    const pid = mesh.daemonPid();
    signal(pid, 'SIGSTOP');
    const aloneMs = random() * mesh.leaseTtlMs;
    await sleep(aloneMs);
    mesh.rival();
    await sleep(mesh.leaseTtlMs - aloneMs + random() * mesh.startMs);
    signal(pid, 'SIGCONT');
  },
  /** Stalls for less than the lease, several times: no handover of the lease, only late timers. */
  async 'daemon-stutter'(mesh, random) {
    const pid = mesh.daemonPid();
    for (let n = 0; n < 3; n++) {
      signal(pid, 'SIGSTOP');
      await sleep(random() * mesh.leaseTtlMs * 0.8);
      signal(pid, 'SIGCONT');
      await sleep(random() * 200);
    }
  },
  async 'broker-kill'(mesh, random) {
    await mesh.killBroker(random() * 1_000);
  },
  /** Answers nothing for a while, then answers everything, late. */
  async 'broker-stall'(mesh, random) {
    const pid = mesh.brokerPid();
    signal(pid, 'SIGSTOP');
    await sleep(300 + random() * (mesh.leaseTtlMs + PAST_TTL_MS));
    signal(pid, 'SIGCONT');
  },
  async 'both-kill'(mesh) {
    signal(mesh.daemonPid(), 'SIGKILL');
    await mesh.killBroker(0);
  },
  async 'daemon-term'(mesh) {
    signal(mesh.daemonPid(), 'SIGTERM');
  },
};

export const DISK_FAULTS = {
  /** The store keeps what had reached its disk. The daemon is on that machine, or on another. */
  async 'power-cut'(mesh, random) {
    if (random() < 0.5) await mesh.disk.syncNames();
    if (random() < 0.5) signal(mesh.daemonPid(), 'SIGKILL');
    await mesh.killBroker(0, mesh.disk.cutPower);
  },
};

/** Of a store on a disk of its own, with either `--sync`; on demand. */
export const ROOM_FAULTS = {
  /** Another program fills the disk. Until the broker's new start some streams take writes and others none (ADR 98). */
  async 'disk-full'(mesh, random) {
    await mesh.serves(); // this broker is started without the guards of `cotal up`
    const makeRoom = await mesh.disk.fill();
    await sleep(random() ** 2 * 4_000);
    await makeRoom();
    await sleep(random() * 4_000);
    const links = new AdminLinks(mesh.adminOptions());
    const failed = must('health', await failedWrites(links).finally(() => links.close()));
    // A run without any has shown nothing. A stream that is locked keeps the answer back.
    mesh.streamsStopped += failed === 'silent' ? 1 : failed.length;
    await mesh.killBroker(0, undefined, random() < 0.5 ? 'SIGTERM' : 'SIGKILL');
  },
};
