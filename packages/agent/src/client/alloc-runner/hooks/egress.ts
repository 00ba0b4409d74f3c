// SPDX-License-Identifier: MPL-2.0
// Registers an allocation with its node's outbound rules, before any of its tasks starts.

import { usesClusterNetwork } from '#model';
import { type AllocNetworks, type EgressSource, macAddressOf } from '#network';
import type { EgressFeed } from '../../networks/egress-feed.ts';
import type { AllocHook, AllocHookContext } from '../alloc-hook.ts';

/** The node's networks and outbound rules. */
export interface EgressHookDependencies {
  readonly networks: AllocNetworks | undefined;
  readonly outbound?: EgressFeed | undefined;
}

/** Returns the addresses by which outbound rules recognize an allocation's packets, if it has a network of its own. */
function groupSource(
  networks: AllocNetworks | undefined,
  id: string,
): Omit<EgressSource, 'task'> | undefined {
  const record = [...(networks?.records() ?? [])].find(({ allocId }) => allocId === id);
  if (!record?.status || !['bridge', 'cluster'].includes(record.mode)) return undefined;
  const mac = macAddressOf(record.attachment?.result);
  const addresses = [record.status.Address, record.status.AddressIPv6].flatMap((each) => each || []);
  return { addresses, ...(mac && { mac }) };
}

/** Allocation hook for outbound rules. If they can't be applied, the task hook keeps new processes from starting. */
export function egressHook({ outbound, networks }: EgressHookDependencies): AllocHook {
  const name = 'egress';
  if (!outbound) return { name };
  const update = async ({ alloc, job, group }: AllocHookContext): Promise<void> => {
    const sender = {
      allocId: alloc.ID,
      namespace: alloc.Namespace,
      // The runs of a periodic or parameterized job share their denials.
      jobId: job.ParentID || job.ID,
      group: group.Name,
      isConfined: Boolean(job.ConfinedAs),
      isCluster: usesClusterNetwork(group),
    };
    // Not awaited, so that the tasks are prepared meanwhile. Each waits for the kernel before it starts.
    void outbound.egress.put(sender, groupSource(networks, alloc.ID)).catch(() => {});
  };
  return {
    name,
    async prerun(context) {
      await outbound.follow();
      await update(context);
      return {};
    },
    update,
    async postrun({ alloc }) {
      await outbound.egress.retain((allocId) => allocId !== alloc.ID);
    },
  };
}
