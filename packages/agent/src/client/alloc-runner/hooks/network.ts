// SPDX-License-Identifier: MPL-2.0
// Sets up a group's shared network before its first task starts, and tears it down after the last one stops.

import type { Node } from '@serai/api';
import { AppError, shellQuote, unlessAborted } from '#base';
import { openCommand } from '#host';
import { closedPortDetail, reachablePortsOf, usesClusterNetwork } from '#model';
import { type AllocNetworks, closedDynamicPorts, type GroupNetwork, type NetworkRequest } from '#network';
import { BackendGuards, type IngressSettingsSource } from '../../networks/backend-guard.ts';
import { hostNetworkUse, networkRequest } from '../../networks/group-network.ts';
import type { IncomingFeed } from '../../networks/incoming-feed.ts';
import type { TaskDrivers } from '../../options.ts';
import { retryWhileDaemonIsDown } from '../../task/daemon-wait.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { AllocHook, AllocHookContext } from '../alloc-hook.ts';

/** The node, task drivers and network manager used by the allocation hook that sets up a group's network. */
export interface NetworkHookDependencies {
  readonly region: string;
  readonly node: () => Node;
  readonly drivers: TaskDrivers;
  /** Undefined if this client can't create networks. */
  readonly networks: AllocNetworks | undefined;
  readonly registration: IngressSettingsSource;
  readonly incoming?: Pick<IncomingFeed, 'attempted'> | undefined;
}

/** Allocation hook that sets up and tears down the group's network. */
export function networkHook({
  region,
  node,
  drivers,
  networks,
  registration,
  incoming,
}: NetworkHookDependencies): AllocHook {
  const guards = networks && new BackendGuards(networks.firewall, registration);
  return {
    name: 'network',
    async prerun(context) {
      const { alloc, job, group } = context;
      const input = { alloc, job, group, region, node: node(), drivers };
      const request = networkRequest(input);
      // A new allocation's ports must be closed before its tasks start.
      if (!context.restored && incoming) await unlessAborted(incoming.attempted, context.signal);
      await guards?.apply(context, { isRestored: context.restored });
      if (!request || request.mode === 'host')
        await networks?.firewall.admit(hostNetworkUse(input), { isRestored: context.restored });
      const networkStatus = request ? await setUpNetwork(networks, request, context) : null;
      await networks?.firewall.applyGuards();
      if (networks && !context.restored) await reportClosedPorts(networks, context);
      return { networkStatus };
    },
    async update({ alloc, job, group }) {
      await guards?.apply({ alloc, job, group }, { isRestored: true });
      await networks?.firewall.applyGuards();
    },
    async postrun({ alloc }) {
      guards?.forget(alloc.ID);
      await networks?.takeDown(alloc.ID);
    },
  };
}

async function setUpNetwork(
  networks: AllocNetworks | undefined,
  request: NetworkRequest,
  context: AllocHookContext,
): Promise<GroupNetwork['status']> {
  if (!networks)
    throw new AppError('unsupported', `this client does not support the network mode "${request.mode}"`);
  const { clock, signal, restored } = context;
  const setUp = (): Promise<GroupNetwork> => networks.setUp(request, signal);
  const onWait = (message: string): void =>
    context.emit(taskEvents.driver(`Waiting to set up the network: ${message}`));
  const { status } = await (restored ? retryWhileDaemonIsDown(setUp, { clock, signal, onWait }) : setUp());
  return status;
}

/** Names each published port that is closed to the internet, with the command that opens it. */
async function reportClosedPorts(
  { firewall }: AllocNetworks,
  { alloc, job, group, emit }: AllocHookContext,
): Promise<void> {
  const report = (port: number, text: string): void =>
    emit(taskEvents.driver(text, { [closedPortDetail]: String(port) }));
  const { fixed = [], dynamic = [] } = Object.groupBy(reachablePortsOf(alloc), ({ isStatic }) =>
    isStatic ? 'fixed' : 'dynamic',
  );
  for (const { hostPort, protocol, by } of fixed.length > 0
    ? await firewall.closedPorts(fixed.map(({ port }) => port))
    : []) {
    const command = openCommand(by, hostPort, protocol === 'udp' ? 'udp' : 'tcp');
    report(
      hostPort,
      `${by.kind} on node ${alloc.NodeName} closes port ${hostPort}/${protocol} to the internet. To open it, run there: ${command}`,
    );
  }
  // In the other modes, a dynamic port is how tasks reach each other.
  for (const { port, label } of usesClusterNetwork(group) ? dynamic : []) {
    if (!closedDynamicPorts(firewall.guardFacts()).includes(port)) continue;
    const command = `serai network open -namespace=${job.Namespace} ${shellQuote(job.ParentID || job.ID)} ${label}`;
    report(
      port,
      `Port ${port} is dynamic, and so closed to the internet. An operator can open it: ${command}`,
    );
  }
}
