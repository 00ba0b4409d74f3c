// SPDX-License-Identifier: MPL-2.0
// Rolling restart of etcd members, which all need one when the trusted CAs change. Restarting together would make the
// state unavailable, so they take turns, using a leased key as a lock.

import type { Clock, Logger, Random } from '#base';
import type { EtcdClient } from '../client/etcd-client.ts';
import { Lease } from '../election/lease.ts';
import { transact } from '../transact.ts';
import { encodeRange } from '../wire/kv.ts';

/** Nobody but agents uses a managed etcd; rows lie below `serai/`. */
const key = 'serai-etcd/restarts';
/** A member that is not well again by then does not keep the others waiting. Seconds. */
const turnSeconds = 60;
/** After this time it starts again whoever's turn it is: a certificate may be about to end. Milliseconds. */
const longestWaitMs = 600_000;
/** While its leader starts again etcd refuses writes for a moment. After so many milliseconds of that it has no majority. */
const electionMs = 15_000;
/** Pause between two looks, in milliseconds. */
const lookMs = 250;

export interface RestartTurnDependencies {
  /** to the own member */
  readonly client: EtcdClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

/**
 * Restarts this etcd member when it holds the restart lock, and releases the lock once the member is part of the quorum
 * again.
 */
export async function restartInTurn(
  restart: () => Promise<void>,
  dependencies: RestartTurnDependencies,
  signal: AbortSignal,
): Promise<void> {
  const { clock, log } = dependencies;
  let lease: Lease | undefined;
  try {
    lease = await takeTurn(dependencies, signal);
  } catch (error) {
    // Without a majority nobody has anything to lose.
    if (!signal.aborted) log.warn('etcd is started again without asking the others', { error });
  }
  if (signal.aborted) return;
  await restart();
  if (!lease) return;
  const endMs = clock.monotonicMs() + turnSeconds * 1000;
  while (!signal.aborted && clock.monotonicMs() < endMs) {
    // Linearizable: answered only by who is in touch with a majority.
    const isWell = await dependencies.client.call('/etcdserverpb.KV/Range', encodeRange({ key })).then(
      () => true,
      () => false,
    );
    if (isWell) break;
    await clock.sleep(lookMs, signal).catch(() => {});
  }
  await lease.revoke();
}

async function takeTurn(
  dependencies: RestartTurnDependencies,
  signal: AbortSignal,
): Promise<Lease | undefined> {
  const { client, clock } = dependencies;
  const endMs = clock.monotonicMs() + longestWaitMs;
  let answeredMs = clock.monotonicMs();
  while (clock.monotonicMs() < endMs) {
    signal.throwIfAborted();
    // A new one each time: it must last for all of the turn.
    const lease = new Lease(turnSeconds, dependencies);
    try {
      await lease.grant();
      const operations = [{ put: key, value: '', lease: lease.id }];
      if ((await transact(client, { guards: [{ key, createRevision: 0 }], operations })).succeeded)
        return lease;
      answeredMs = clock.monotonicMs();
    } catch (error) {
      if (clock.monotonicMs() - answeredMs >= electionMs) throw error;
    }
    await lease.revoke();
    await clock.sleep(lookMs, signal);
  }
  return undefined;
}
