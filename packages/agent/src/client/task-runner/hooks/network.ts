// SPDX-License-Identifier: MPL-2.0
// Puts a task into the network of its group, with the names that are known there.

import type { Mount } from '#drivers';
import type { AllocNetworks, TaskNetworkFiles } from '#network';
import { taskEvents } from '../../task/task-events.ts';
import type { TaskHook } from '../task-hook.ts';

export const networkHook = ({ networks }: { readonly networks: AllocNetworks | undefined }): TaskHook => ({
  name: 'network',
  prestart: async ({ alloc, driver, log, emit }) => {
    const network = networks?.find(alloc.ID);
    if (!network) return {};
    const { namespace, files } = network;
    if (files.lostServers.length > 0) emit(taskEvents.noResolver(files.lostServers));
    if (driver.capabilities.mounts) return { network: namespace, mounts: mountsOf(files) };
    // its tasks see the files of the host
    log.debug('task has the names and resolvers of its machine', { driver: driver.name });
    return { network: namespace };
  },
  /** What an agent before this one has started may be in a namespace that was lost since: the machine lets go of its file. */
  beside: async ({ alloc }, { recovered, setup, process }) => {
    const path = networks?.find(alloc.ID)?.namespace?.path;
    if (recovered && path !== undefined && setup.network?.path !== path)
      process.restart('The network of the allocation was lost and made anew');
  },
});

function mountsOf({ hosts, resolvConf }: TaskNetworkFiles): Mount[] {
  const mount = (source: string | null, target: string, readOnly: boolean): Mount[] =>
    source === null ? [] : [{ source, target, readOnly, propagation: 'private' }];
  // some programs write their own names into the one, as they can with the original
  return [...mount(hosts, '/etc/hosts', false), ...mount(resolvConf, '/etc/resolv.conf', true)];
}
