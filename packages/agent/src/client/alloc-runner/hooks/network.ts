// SPDX-License-Identifier: MPL-2.0
// Sets up a group's shared network before its first task starts, and tears it down after the last one stops.

import type { Node } from '@serai/api';
import { AppError } from '#base';
import type { AllocNetworks, GroupNetwork } from '#network';
import { networkRequest } from '../../networks/group-network.ts';
import type { TaskDrivers } from '../../options.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { AllocHook, AllocHookContext } from '../alloc-hook.ts';

/** Maximum time in milliseconds that a restored allocation's network waits for Docker or Podman. Then the allocation fails. */
const maxDaemonWaitMs = 120_000;
/** Pause in milliseconds between two attempts to set up a network while its daemon is unreachable. */
const daemonRetryMs = 5_000;

/** The node, task drivers and network manager used by the allocation hook that sets up a group's network. */
export interface NetworkHookDependencies {
  readonly region: string;
  readonly node: () => Node;
  readonly drivers: TaskDrivers;
  /** Undefined if this client can't create networks. */
  readonly networks: AllocNetworks | undefined;
}

/** Allocation hook that sets up and tears down the group's network. */
export const networkHook = ({ region, node, drivers, networks }: NetworkHookDependencies): AllocHook => ({
  name: 'network',
  async prerun(context) {
    const { alloc, job, group } = context;
    const request = networkRequest({ alloc, job, group, region, node: node(), drivers });
    if (!request) return { networkStatus: null };
    if (!networks)
      throw new AppError('unsupported', `this client does not support the network mode "${request.mode}"`);
    const { status } = await awaitingDaemon(context, () => networks.setUp(request));
    return { networkStatus: status };
  },
  async postrun({ alloc }) {
    await networks?.takeDown(alloc.ID);
  },
});

/** Retries a restored allocation's network setup, because after a reboot the agent may start before Docker or Podman. */
async function awaitingDaemon(
  context: AllocHookContext,
  setUp: () => Promise<GroupNetwork>,
): Promise<GroupNetwork> {
  const { clock, restored, signal } = context;
  const endMs = clock.monotonicMs() + maxDaemonWaitMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await setUp();
    } catch (error) {
      const failure = AppError.from(error);
      if (!restored || !failure.context?.['daemonUnreachable'] || clock.monotonicMs() >= endMs) throw error;
      if (attempt === 0) context.emit(taskEvents.driver(`Waiting to set up the network: ${failure.message}`));
    }
    await clock.sleep(daemonRetryMs, signal);
  }
}
