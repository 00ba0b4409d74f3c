// SPDX-License-Identifier: MPL-2.0
// Takes the leader away while the cluster fills.

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchCluster } from './cluster.ts';

export interface LeaderFault {
  /** `kill` ends the leader and its etcd for the rest of the fill. `pause` stops only its agent, which loses its lease. */
  readonly kind: 'kill' | 'pause';
  /** The number of running allocations at which it happens. */
  readonly atRunning: number;
}

/** How long a paused leader stays stopped under its successor, so that it has commits to catch up on, in milliseconds. */
const pauseMs = 10_000;

/** Parses a list such as `pause@50000,kill@100000`. */
export function parseLeaderFaults(list: string | undefined): LeaderFault[] {
  return (list ? list.split(',') : []).map((fault) => {
    const [, kind, atRunning] = /^(\w+)@(\d+)$/.exec(fault) ?? [];
    assert.ok(kind === 'kill' || kind === 'pause', 'a leader fault is kill@ALLOCATIONS or pause@ALLOCATIONS');
    return { kind, atRunning: Number(atRunning) };
  });
}

/** Resolves when another server leads, and a paused one runs again. */
export async function loseLeader(cluster: BenchCluster, { kind }: LeaderFault): Promise<void> {
  const leader = await leaderOtherThan(cluster, '');
  const startMs = performance.now();
  console.log(`${kind}: the leader ${leader}`);
  cluster.signal(leader, kind === 'kill' ? 'SIGKILL' : 'SIGSTOP');
  const successor = await leaderOtherThan(cluster, leader);
  console.log(`${successor} leads after ${((performance.now() - startMs) / 1_000).toFixed(1)} s`);
  if (kind === 'kill') return;
  await sleep(pauseMs);
  cluster.signal(leader, 'SIGCONT');
}

async function leaderOtherThan(cluster: BenchCluster, former: string): Promise<string> {
  let host = '';
  await cluster.until('a leader', async () => {
    [host = ''] = (await cluster.ask<string>('/v1/status/leader')).split(':');
    return host !== '' && host !== former;
  });
  return host;
}
