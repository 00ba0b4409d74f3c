// SPDX-License-Identifier: MPL-2.0
// Task hook for the group's network.

import type { Mount } from '#drivers';
import type { AllocNetworks, TaskNetworkFiles } from '#network';
import { containerUse } from '../../networks/group-network.ts';
import { resolverMount } from '../../task/resolver-request.ts';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskContext, TaskHook } from '../../task/task-hook.ts';

/**
 * Creates the task hook that joins the group's network namespace and mounts its `hosts` and `resolv.conf`. Without one,
 * it lets a container start only once the ports that it publishes have their firewall rules.
 */
export const networkHook = ({ networks }: { readonly networks: AllocNetworks | undefined }): TaskHook => ({
  name: 'network',
  prestart: async (context, setup) => {
    const { alloc, driver, log, emit } = context;
    const container = networks && containerUse(context, context.task);
    if (container) await networks.firewall.admitFreed(container);

    const network = networks?.find(alloc.ID);
    if (!network) return {};
    const { namespace } = network;
    // The resolver hook may have provided the file.
    const hasResolver = setup.mounts.some(({ target }) => target === '/etc/resolv.conf');
    const files = hasResolver ? { ...network.files, resolvConf: null, lostServers: [] } : network.files;
    if (files.lostServers.length > 0) emit(taskEvents.noResolver(files.lostServers));
    if (driver.capabilities.mounts) return { network: namespace, mounts: mountsOf(files, context) };
    // This driver's tasks see the host's files.
    log.debug('task uses the hosts file and resolvers of the node', { driver: driver.name });
    return { network: namespace };
  },
  /** Restarts a recovered task whose network namespace was lost and has been recreated. */
  whileRunning: async ({ alloc }, { recovered, setup, process }) => {
    const path = networks?.find(alloc.ID)?.namespace?.path;
    if (recovered && path !== undefined && setup.network?.path !== path)
      process.restart('The network of the allocation was lost and has been recreated');
  },
});

function mountsOf({ hosts, resolvConf }: TaskNetworkFiles, context: TaskContext): Mount[] {
  const mounts: Mount[] = [];
  // `/etc/hosts` is writable, as in Nomad, because some programs add their own names.
  if (hosts !== null)
    mounts.push({
      source: hosts,
      target: '/etc/hosts',
      readOnly: false,
      propagation: 'private',
      isGenerated: true,
    });
  if (resolvConf !== null) mounts.push(resolverMount(resolvConf, context));
  return mounts;
}
