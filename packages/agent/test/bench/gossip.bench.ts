// SPDX-License-Identifier: MPL-2.0
// Simulates 500 gossip members in this process in virtual time. Measures how long it takes all members to learn of a
// failure and of a new member, and the cost while idle. Runs once with the servers' intervals and once with LAN
// intervals.

import { localAreaTiming, type SwimTiming, wideAreaTiming } from '#gossip';
import { GossipPool } from '../sim/gossip-pool.ts';

const members = 500;
const rounds = 3;
const quietMs = 60_000;

const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0;
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

function measure(name: string, timing: SwimTiming): void {
  const pool = new GossipPool({ seed: 1, timing });
  const first = pool.add();
  const allKnow = (): boolean => {
    const up = pool.up();
    return up.every(({ alive }) => alive === up.length);
  };
  while (pool.members.length < members) pool.add();
  pool.acquaint();
  const sent = (): number => pool.members.reduce((sum, member) => sum + member.sentBytes, 0);
  const before = sent();
  pool.run(quietMs);
  const bytes = (sent() - before) / members / (quietMs / 1000);
  const failures: number[] = [];
  const joins: number[] = [];
  for (let round = 0; round < rounds; round++) {
    const victim = pool.members[7 + round * 31] ?? first;
    victim.up = false;
    failures.push(pool.runUntil('all know of the failure', allKnow, 3_600_000));
    pool.join(pool.add(`late-${round}`), first);
    joins.push(pool.runUntil('all know of the new one', allKnow, 3_600_000));
  }
  console.log(
    `${name}: failure known to all after ${seconds(median(failures))}, new member after ${seconds(median(joins))}`,
  );
  console.log(`${name}: ${bytes.toFixed(0)} bytes per member and second while nothing happens`);
}

measure('servers', wideAreaTiming);
measure('local network', localAreaTiming);
