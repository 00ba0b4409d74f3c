// SPDX-License-Identifier: MPL-2.0
// Plans the rules for guests. They connect from the node's address, which every destination admits, so their own node
// decides for each packet that is not a reply. Pure.

import { type NftChain, type NftTable, nftChain } from '../nft-table.ts';
import type { Guest, GuestAccount } from './guests.ts';
import { mayConnect } from './policy.ts';
import { digest, filteredMark, interfacePrefixes } from './rules.ts';
import type { NetworkView } from './view.ts';

/** The dead end to which confined tasks' packets are routed until the table has marked them. */
export const heldInterface = `${interfacePrefixes.alloc}held`;
/** The depths at which a task's cgroup is looked for, before its parent. In a container, the agent can't see how deep its own root is. */
export const cgroupLevels = Array.from({ length: 16 }, (_, i) => 16 - i);

/** Returns the part of a node's table for its guests, whose cgroups are relative to /sys/fs/cgroup. */
export function planGuestRules(
  view: NetworkView,
  { guests, accounts }: { readonly guests: readonly Guest[]; readonly accounts: readonly GuestAccount[] },
): NftTable {
  const sets = new Map<string, { type: string; elements: string[] }>();
  const chains = new Map<string, NftChain[1]>();
  const byAddress = new Map<string, string>();
  const byCgroup = new Set<string>();
  const byAccount = new Set<string>();
  const endpoints = guests.length > 0 ? view.all('Endpoint') : [];
  for (const { namespace: Namespace, services: Services, isConfined, sources } of guests) {
    const isKnown = view.head.Cursor.Topics?.includes(Namespace);
    const name = `guest_${digest(JSON.stringify([Namespace, Services ?? []]))}`;
    if (!sets.has(name)) {
      const callees = endpoints.filter((to) => mayConnect({ Namespace, Services }, to));
      sets.set(name, { type: 'ipv4_addr', elements: callees.map(({ Address }) => Address) });
      // While the addresses are on their way, a dropped packet is sent again.
      chains.set(name, { rules: [`ip daddr != @${name} ${isKnown ? 'goto refuse' : 'drop'}`] });
    }
    for (const { address, cgroup, uid } of sources ?? []) {
      if (address) byAddress.set(address, `${address} : jump ${name}`);
      else if (cgroup) byCgroup.add(`"${cgroup}" : ${isConfined ? `goto ${name}` : 'accept'}`);
      // Guests that share an account reach only what all of them may.
      else if (uid && isConfined) byAccount.add(`meta skuid ${uid} jump ${name}`);
    }
  }
  if (accounts.length > 0) {
    for (const { parent } of accounts) byCgroup.add(`"${parent}" : jump unknown_task`);
    // Not refused, since an upgraded agent may still be recovering the task.
    chains.set('unknown_task', {
      rules: [`meta skuid { ${accounts.map(({ uid }) => uid).join(', ')} } drop`],
    });
  }
  sets.set('guests', { type: 'ipv4_addr : verdict', elements: [...byAddress.values()] });
  sets.set('guest_sources', { type: 'ipv4_addr', elements: [...byAddress.keys()] });
  // nft can't delete an element whose cgroup is gone, so each change makes a new map.
  const map = `cgroups_${digest([...byCgroup].join())}`;
  if (byCgroup.size > 0) sets.set(map, { type: 'cgroupsv2 : verdict', elements: [...byCgroup] });
  const mark = `meta mark set meta mark | ${filteredMark}`;
  const output = nftChain('output', 'route hook output priority -90', [
    `ip daddr != ${view.head.Range} accept`,
    `ct status dnat ${mark} accept`,
    `oifname "${heldInterface}" ${mark}`,
    'fib daddr type local accept',
    'ct direction reply accept',
    ...(byCgroup.size > 0 ? cgroupLevels.map((level) => `socket cgroupv2 level ${level} vmap @${map}`) : []),
    ...byAccount,
  ]);
  return { sets, chains: new Map([...chains, output]) };
}
