// SPDX-License-Identifier: MPL-2.0
// Rolling restart of etcd members, which all need one when the trusted CAs change. Restarting together would make the
// state unavailable, so they take turns, using a leased key as a lock.

import type { Clock, Logger, Random } from '#base';
import type { EtcdClient } from '../client/etcd-client.ts';
import { Lease } from '../election/lease.ts';
import { transact } from '../transact.ts';
import { encodeRange } from '../wire/kv.ts';

/** The lock's key. Only agents use a managed etcd, and their rows are under `serai/`. */
const key = 'serai-etcd/restarts';
/** The lock's TTL in seconds, so that a member that does not recover cannot block the others. */
const turnSeconds = 60;
/** After this many milliseconds it restarts without the lock, since a certificate may be about to expire. */
const longestWaitMs = 600_000;
/** How long etcd may reject writes during an election, in milliseconds. After that, it has lost its quorum. */
const electionMs = 15_000;
/** Polling interval in milliseconds. */
const pollMs = 250;

/** The services needed for a rolling restart of etcd members. */
interface RollingRestartDependencies {
  /** Connected to the local member. */
  readonly client: EtcdClient;
  /** Gives up the region's leadership, since a leader without its etcd fails the writes in flight. */
  readonly handOver?: () => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Restarts this server's etcd member, as after a change of the trusted CAs, under a cluster-wide lock so that members
 * restart one at a time. The lock is released once the member is part of the quorum again.
 */
export async function rollingRestart(
  restart: () => Promise<void>,
  dependencies: RollingRestartDependencies,
  signal: AbortSignal,
): Promise<void> {
  const { clock, log } = dependencies;
  let lease: Lease | undefined;
  try {
    lease = await takeTurn(dependencies, signal);
  } catch (error) {
    // Without a quorum, there is no availability to protect.
    if (!signal.aborted) log.warn('restarting etcd without the restart lock', { error });
  }
  if (lease)
    await dependencies
      .handOver?.()
      .catch((error: unknown) => log.warn('restarting etcd while this server leads', { error }));
  if (signal.aborted) return;
  await restart();
  if (!lease) return;
  const endMs = clock.monotonicMs() + turnSeconds * 1000;
  while (!signal.aborted && clock.monotonicMs() < endMs) {
    // A linearizable read succeeds only with a quorum.
    const isWell = await dependencies.client.call('/etcdserverpb.KV/Range', encodeRange({ key })).then(
      () => true,
      () => false,
    );
    if (isWell) break;
    await clock.sleep(pollMs, signal).catch(() => {});
  }
  await lease.revoke();
}

async function takeTurn(
  dependencies: RollingRestartDependencies,
  signal: AbortSignal,
): Promise<Lease | undefined> {
  const { client, clock } = dependencies;
  const endMs = clock.monotonicMs() + longestWaitMs;
  let respondedMs = clock.monotonicMs();
  while (clock.monotonicMs() < endMs) {
    signal.throwIfAborted();
    // Use a fresh lease, so that it lasts for the whole restart.
    const lease = new Lease(turnSeconds, dependencies);
    try {
      await lease.grant();
      const operations = [{ put: key, value: '', lease: lease.id }];
      if ((await transact(client, { guards: [{ key, createRevision: 0 }], operations })).succeeded)
        return lease;
      respondedMs = clock.monotonicMs();
    } catch (error) {
      if (clock.monotonicMs() - respondedMs >= electionMs) throw error;
    }
    await lease.revoke();
    await clock.sleep(pollMs, signal);
  }
  return undefined;
}
