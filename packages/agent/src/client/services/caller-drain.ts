// SPDX-License-Identifier: MPL-2.0
// Holds a stopping task until those who call it by name or through the mesh have moved to its other instances.

import { type Allocation, make, Network_AwaitDrained, type ServiceRegistration } from '@serai/api';
import { AppError, type Clock, type Logger } from '#base';
import { findTaskGroup, isStopOrdered, usesClusterNetwork } from '#model';
import { hasReason, type RpcCaller } from '#rpc';
import { propagationMs } from './withdrawal.ts';

/** Timeout in milliseconds for all nodes to stop opening connections to a stopping task. After it, the stop goes on. */
const maxCallerSwitchMs = 60_000;
/** Milliseconds for which a stopping task waits for servers that don't respond. It outlasts a leader election. */
const maxServerWaitMs = 15_000;
/**
 * Timeout in milliseconds for the open connections of a stopping task, by name or through the mesh, to end. After it,
 * the task gets its kill signal, since a connection pool never closes them.
 */
const maxConnectionDrainMs = 5_000;
/** Interval in milliseconds at which a stopping task's connections are counted, or the servers are asked again. */
const pollMs = 200;

/** A stopping allocation, and its services that were taken out of traffic. */
interface CallerDrain {
  readonly alloc: Allocation;
  readonly services: readonly ServiceRegistration[];
  readonly region: string;
  readonly secretId: string;
  readonly signal: AbortSignal;
}

interface CallerDrainDependencies {
  readonly rpc: RpcCaller;
  readonly clock: Clock;
  readonly log: Logger;
  /** Counts the TCP connections that the allocation has accepted. The mesh's arrive over loopback. */
  readonly countConnections: (withLoopback: boolean) => Promise<number>;
}

/**
 * Waits until no node opens new connections to an allocation, and the open ones have ended. The last instance doesn't
 * wait, since that would only lengthen the outage. It never throws.
 */
export async function awaitCallerDrain(
  { alloc, services, region, secretId, signal }: CallerDrain,
  { rpc, clock, log, countConnections }: CallerDrainDependencies,
): Promise<void> {
  const { ID: AllocID, NodeID, Job, TaskGroup, DesiredTransition } = alloc;
  const isInMesh = services.some(({ Mesh }) => Mesh);
  const isOrdered = isStopOrdered(alloc);
  const isLeaving = services.length > 0 || isOrdered;
  const hasNames = usesClusterNetwork(findTaskGroup(Job, TaskGroup));
  if (DesiredTransition.NoShutdownDelay || !isLeaving || !(isInMesh || hasNames)) return;
  const args = make(Network_AwaitDrained.request, { Region: region, AuthToken: secretId, NodeID, AllocID });
  try {
    // A stop that the node decides on, perhaps because it is cut off, waits less.
    const timeoutMs = isOrdered ? maxCallerSwitchMs : maxServerWaitMs;
    const lastTryMs = clock.monotonicMs() + (isOrdered ? maxServerWaitMs : 0);
    const ask = (): Promise<{ readonly IsLast: boolean; readonly Confirmed: boolean }> =>
      rpc
        .call(Network_AwaitDrained, args, { signal, timeoutMs })
        .catch((error: unknown) =>
          clock.monotonicMs() >= lastTryMs || hasReason(error, 'unknown-method', 'permission-denied')
            ? { IsLast: false, Confirmed: false }
            : clock.sleep(pollMs, signal).then(ask),
        );
    const reply = await ask();
    if (reply.IsLast) return;
    // Mesh proxies and Nomad's servers confirm nothing.
    if (isInMesh || !reply.Confirmed) await clock.sleep(propagationMs, signal);
    const endMs = clock.monotonicMs() + maxConnectionDrainMs;
    while (clock.monotonicMs() < endMs && (await countConnections(isInMesh)) > 0)
      await clock.sleep(pollMs, signal);
  } catch (error) {
    if (!signal.aborted)
      log.warn('stopping before the callers have drained', {
        alloc_id: AllocID,
        reason: AppError.from(error).message,
      });
  }
}
