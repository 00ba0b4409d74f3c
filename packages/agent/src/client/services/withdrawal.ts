// SPDX-License-Identifier: MPL-2.0
// Holds a stopping task until its callers have stopped sending to it.

import type { Allocation, ServiceRegistration } from '@serai/api';
import type { Clock } from '#base';
import { findTaskGroup, groupSurge, isAllocRestarting } from '#model';

/**
 * Timeout in milliseconds for the servers to confirm that a stopping task's services are deregistered. After it, the
 * task stops anyway.
 */
const maxWithdrawMs = 1_000;
/**
 * Timeout in milliseconds for the servers to confirm the deregistration of services that must drop no request (surge,
 * rolling restarts). It outlasts a leader election. After it, the task stops anyway.
 */
const maxGracefulWithdrawMs = 15_000;
/** Time in milliseconds for a confirmed deregistration to reach the proxies and templates of all nodes. */
export const propagationMs = 2_000;

interface Deregistration {
  untilRemoved(allocId: string, signal: AbortSignal): Promise<void>;
}

/** Waits until the callers of an allocation's deregistered services have finished their requests. It never throws. */
export type DrainCallers = (
  services: readonly ServiceRegistration[],
  signal: AbortSignal,
  alloc: Allocation,
) => Promise<void>;

/** An allocation, and those of its services that have just been taken out of traffic. */
interface Withdrawal {
  readonly alloc: Allocation;
  /** Whether it ever registered a service. An alias in the cluster network has callers without one. */
  readonly wasRegistered: boolean;
  readonly leaving: () => readonly ServiceRegistration[];
}

interface WithdrawalDependencies {
  readonly clock: Clock;
  readonly registry: {
    readonly sync: Deregistration;
    readonly consul?: Deregistration | undefined;
    readonly drain?: DrainCallers;
  };
}

/** Whether templates and outside proxies on other nodes must learn of the deregistration before the tasks stop. */
function dropsNoRequest(alloc: Allocation): boolean {
  if (alloc.DesiredTransition.NoShutdownDelay) return false;
  return isAllocRestarting(alloc) || groupSurge(findTaskGroup(alloc.Job, alloc.TaskGroup)) > 0;
}

/** Waits for the servers to confirm a withdrawal, and then for the requests in flight. Each wait has a timeout. */
export async function untilWithdrawn(
  { alloc, wasRegistered, leaving }: Withdrawal,
  { registry, clock }: WithdrawalDependencies,
  signal: AbortSignal,
): Promise<void> {
  if (!wasRegistered) return registry.drain?.([], signal, alloc);
  const isGraceful = dropsNoRequest(alloc);
  const end = new AbortController();
  const either = AbortSignal.any([signal, end.signal]);
  try {
    await Promise.race([
      Promise.all([registry.sync, registry.consul].map((each) => each?.untilRemoved(alloc.ID, either))),
      clock.sleep(isGraceful ? maxGracefulWithdrawMs : maxWithdrawMs, either),
    ]);
    await Promise.all([
      registry.drain?.(leaving(), signal, alloc),
      isGraceful && clock.sleep(propagationMs, either),
    ]);
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    end.abort();
  }
}
