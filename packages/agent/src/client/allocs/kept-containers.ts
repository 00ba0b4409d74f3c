// SPDX-License-Identifier: MPL-2.0
// Removes the stopped containers of Compose services once the servers report that no allocation will start them again.

import { make, Node_GetOutdatedContainers, second } from '@serai/api';
import { type Backoff, backoffMs, type Clock, type Logger } from '#base';
import type { KeptTasks } from '#drivers';
import type { RpcCaller } from '#rpc';
import type { Allocs } from './allocs.ts';

/** Seconds for which a server may hold the query for outdated containers. */
const queryWaitSeconds = 300;
/** Timeout in milliseconds for that query, covering the server's wait and jitter. */
const outdatedQueryTimeoutMs = 330_000;
const retryBackoff: Backoff = { minMs: 500, maxMs: 60_000 };

/** Removes all kept containers, for a node that will not run again. Those of an unreachable daemon stay. */
export async function removeKeptTasks(kept: KeptTasks | undefined): Promise<void> {
  for (const id of (await kept?.list()) ?? []) await kept?.remove(id, () => true).catch(() => {});
}

/** The node's identity, and the services with which it looks after its kept containers. */
interface KeptDependencies {
  readonly node: { readonly region: string; readonly nodeId: string; readonly secretId: string };
  readonly allocs: Pick<Allocs, 'usesContainersOf' | 'untilEnded'>;
  readonly kept: KeptTasks;
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Runs `collectOnce` on the containers kept for reuse until the signal aborts, starting over whenever an allocation ends. */
export async function collectKeptContainers(deps: KeptDependencies, signal: AbortSignal): Promise<void> {
  const { allocs, clock, log } = deps;
  for (let failures = 0; !signal.aborted; ) {
    const round = new AbortController();
    const inRound = AbortSignal.any([signal, round.signal]);
    const restart = (): void => round.abort();
    allocs.untilEnded(inRound).then(restart, restart);
    try {
      await collectOnce(deps, inRound);
      failures = 0;
    } catch (error) {
      if (inRound.aborted) continue;
      if (failures === 0) log.warn('failed to check for outdated containers; retrying', { error });
      await clock.sleep(backoffMs(retryBackoff, failures++), inRound).catch(() => {});
    } finally {
      round.abort();
    }
  }
}

/** Stops idle containers that are kept for reuse, and removes the outdated ones. IDs name the allocation that created them. */
async function collectOnce(
  { node, allocs, kept, rpc }: KeptDependencies,
  signal: AbortSignal,
): Promise<void> {
  const isIdle = (id: string): boolean => !allocs.usesContainersOf(id);
  const idle = (await kept.list()).filter(isIdle);
  if (idle.length === 0) return await allocs.untilEnded(signal);
  // An agent may have been killed between starting a container and recording it.
  for (const id of idle) await kept.stop(id, () => isIdle(id));

  const request = make(Node_GetOutdatedContainers.request, {
    NodeID: node.nodeId,
    Region: node.region,
    AuthToken: node.secretId,
    FirstAllocations: idle,
    MinQueryIndex: 1,
    MaxQueryTime: queryWaitSeconds * second,
  });
  const reply = await rpc.call(Node_GetOutdatedContainers, request, {
    signal,
    timeoutMs: outdatedQueryTimeoutMs,
  });
  for (const id of idle.filter((each) => reply.FirstAllocations?.includes(each)))
    await kept.remove(id, () => isIdle(id));
}
