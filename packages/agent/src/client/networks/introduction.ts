// SPDX-License-Identifier: MPL-2.0
// A node rejects the callers that it has not heard of, and an agent that has crashed is marked down only much later. So a
// new allocation's node vouches for it wherever the servers can't confirm that it is known.

import { backoffMs, type Clock } from '#base';

/** Milliseconds for which an allocation's start waits for a server's reply, which takes up to two seconds. */
const introductionMs = 3_000;
const askBackoff = { minMs: 100, maxMs: 10_000 };

/** What the introduction of one allocation needs. */
export interface Introduction {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Returns the nodes that must know the allocation now. */
  readonly callees: () => ReadonlySet<string>;
  /** After an agent restart, the nodes that had not confirmed it. */
  readonly stored?: readonly string[] | undefined;
  /** Asks the servers which of these nodes know it. */
  readonly ask: (nodeIds: readonly string[]) => Promise<readonly string[]>;
  /** Replaces the nodes toward which its own node vouches for it. */
  readonly vouch: (nodeIds: ReadonlySet<string>) => Promise<void>;
  /** Called at least once, when its connections work. */
  readonly onUsable: () => void;
}

/** Runs until every node that an allocation may call knows it. */
export async function introduce({
  clock,
  signal,
  callees,
  stored,
  ask,
  vouch,
  onUsable,
}: Introduction): Promise<void> {
  let unaware = stored ? new Set(stored) : callees();
  const apply = (): Promise<void> => vouch(unaware).finally(onUsable);
  const timer = clock.after(introductionMs, () => void apply());
  try {
    for (let round = 0; unaware.size > 0; round++) {
      if (round > 0) await clock.sleep(backoffMs(askBackoff, round - 1), signal);
      const aware = await ask([...unaware]).catch(() => []);
      signal.throwIfAborted();
      unaware = unaware.intersection(callees()).difference(new Set(aware));
      await apply();
    }
  } finally {
    timer.cancel();
    onUsable();
  }
}
