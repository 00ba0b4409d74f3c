// SPDX-License-Identifier: MPL-2.0
// Gives an allocation in another network mode its namespace's access to the cluster network.

import { isIPv4 } from 'node:net';
import { clusterNamesOf, usesClusterNetwork } from '#model';
import type { AllocNetworks, Guests } from '#network';
import type { AllocHook, AllocHookContext } from '../alloc-hook.ts';

/** The node's networks, and the guests of its cluster network. */
export interface GuestHookDependencies {
  readonly networks: AllocNetworks | undefined;
  readonly guests?: Guests | undefined;
}

/** Allocation hook that registers a guest. Rules that can't be applied are a condition of the node, which retries them. */
export function guestHook({ guests, networks }: GuestHookDependencies): AllocHook {
  const update = async ({ alloc, job, group }: AllocHookContext): Promise<void> => {
    if (usesClusterNetwork(group)) return;
    const { services } = clusterNamesOf(group);
    const guest = {
      allocId: alloc.ID,
      namespace: alloc.Namespace,
      services,
      isConfined: Boolean(job.ConfinedAs),
    };
    await guests?.put(guest).catch(() => {});
  };
  return {
    name: 'guest',
    async prerun(context) {
      if (!guests) return {};
      await update(context);
      const { ID } = context.alloc;
      const record = [...(networks?.records() ?? [])].find(({ allocId }) => allocId === ID);
      const address = record?.status?.Address ?? '';
      if (record?.mode === 'bridge' && isIPv4(address))
        await guests.setSource(ID, '', { address }).catch(() => {});
      return {};
    },
    update,
    async postrun({ alloc }) {
      await guests?.retain((allocId) => allocId !== alloc.ID);
    },
  };
}
