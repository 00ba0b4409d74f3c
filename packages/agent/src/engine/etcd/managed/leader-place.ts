// SPDX-License-Identifier: MPL-2.0
// Keeps etcd's own leader on the same server as the region's leader, so that losing any other server does not interrupt
// writes. Only etcd's leader can transfer leadership, so each server does this for its own etcd.

import type { Clock, Logger } from '#base';
import type { EtcdMembers } from './etcd-members.ts';

/** Pause between two looks, in milliseconds. */
const lookMs = 2_000;
/** For so long somebody must have led the region: who is lost in this moment would stop all writes for a second. Milliseconds. */
const steadyMs = 3_000;

export interface LeaderPlaceDependencies {
  /** names of the region's leaders, which are those of their members; '' : not known */
  readonly leaders: (signal: AbortSignal) => AsyncIterable<string>;
  readonly members: Pick<EtcdMembers, 'status' | 'list' | 'moveLeader'>;
  readonly clock: Clock;
  readonly log: Logger;
}

export async function keepLeadersTogether(of: LeaderPlaceDependencies, signal: AbortSignal): Promise<void> {
  const { leaders, clock, log } = of;
  let known = { name: '', sinceMs: 0 };
  const follow = async (): Promise<void> => {
    for await (const name of leaders(signal)) known = { name, sinceMs: clock.monotonicMs() };
  };
  const followed = follow();
  while (!signal.aborted) {
    await clock.sleep(lookMs, signal).catch(() => {});
    if (known.name === '' || clock.monotonicMs() - known.sinceMs < steadyMs) continue;
    await moveTo(known.name, of).catch((error: unknown) => {
      if (!signal.aborted) log.debug("etcd's leader stays where it is", { error });
    });
  }
  await followed;
}

async function moveTo(name: string, { members, log }: LeaderPlaceDependencies): Promise<void> {
  const { memberId, leaderId } = await members.status();
  if (leaderId !== memberId) return;
  const next = (await members.list()).find((member) => member.name === name);
  if (!next || next.id === memberId || next.learner) return;
  await members.moveLeader(next.id);
  log.info("etcd's leader is the region's now", { member: name });
}
