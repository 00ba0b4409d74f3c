// SPDX-License-Identifier: MPL-2.0
// What the guests on the host's network need of the kernel besides the table: cgroups that nft can match, and routes that
// stop their packets while the table is missing.
//
// A routing rule can't prohibit them, since a socket needs a route before the table sees its first packet. So their
// accounts' packets are routed to a dead end, and routed again once the table has marked them.

import { relative } from 'node:path';
import type { NodeCondition } from '@serai/api';
import { sharedAccountCondition } from '#model';
import { mustRun } from '../host-command.ts';
import type { NetworkHost } from '../network-host.ts';
import { heldRulePriority, routeProtocol } from './cluster-host.ts';
import { heldInterface } from './guest-rules.ts';
import type { Guest, GuestAccount, GuestSource, Guests } from './guests.ts';
import { filteredMark } from './rules.ts';

const heldTable = 21_395;
/** Sockets size their packets for the dead end, so it is no wider than a usual narrow path. */
const heldMtu = 1_280;
const heldRule = new RegExp(`^${heldRulePriority}:.* uidrange (\\d+)-\\d+ lookup ${heldTable}\\b`, 'gm');
/** A script that `nft --check` accepts only if the host can match sockets by their cgroup. */
export const cgroupProbe = `add table ip serai_probe
add map ip serai_probe m { type cgroupsv2 : verdict; }
add chain ip serai_probe c
add rule ip serai_probe c socket cgroupv2 level 1 vmap @m
`;

/** Applies the routes for a host's confined tasks. It runs commands only for what has changed. */
export class GuestHost {
  readonly #machine: NetworkHost;
  #matchesCgroups = false;
  /** The accounts of the confined tasks that have no cgroup to match. */
  #unmatched: readonly number[] = [];
  #applied: { readonly node: string; readonly uids: ReadonlySet<number> } | undefined;

  constructor(machine: NetworkHost) {
    this.#machine = machine;
  }

  /** Returns the guests with their cgroups as nft takes them, or without if it can't. A task whose cgroup is gone has ended. */
  async resolve(
    guests: readonly Guest[],
    accounts: readonly GuestAccount[],
  ): Promise<{ guests: Guest[]; accounts: GuestAccount[] }> {
    const { run, exists } = this.#machine;
    const hasCgroups =
      accounts.length > 0 || guests.some(({ sources }) => sources?.some(({ cgroup }) => cgroup));
    if (!this.#matchesCgroups && hasCgroups)
      this.#matchesCgroups =
        (await run({ file: 'nft', args: ['--check', '-f', '-'], input: cgroupProbe })).exitCode === 0;
    const resolved: Guest[] = [];
    for (const guest of guests) {
      const sources: GuestSource[] = [];
      for (const { cgroup, ...source } of guest.sources ?? []) {
        if (cgroup && !(await exists(cgroup))) continue;
        sources.push(
          cgroup && this.#matchesCgroups ? { ...source, cgroup: relative('/sys/fs/cgroup', cgroup) } : source,
        );
      }
      resolved.push({ ...guest, sources });
    }
    const all = confinedSources(resolved);
    this.#unmatched = [...new Set(all.flatMap(({ cgroup, uid }) => (cgroup ? [] : uid || [])))];
    const matched: GuestAccount[] = [];
    for (const [parent, same] of Map.groupBy(accounts, (account) => account.parent))
      if (this.#matchesCgroups && (await exists(parent)))
        matched.push(...same.map(({ uid }) => ({ uid, parent: relative('/sys/fs/cgroup', parent) })));
    return { guests: resolved, accounts: matched };
  }

  /** Reports the accounts that stand in for cgroups although tasks with different access use them. */
  conditions(guests: Guests): NodeCondition[] {
    const shared = this.#unmatched.filter((uid) => guests.isShared(uid));
    if (shared.length === 0) return [];
    const what = `cluster network: tasks on the host's network with user ID ${shared.join(', ')} can't be told apart, so each reaches only what all confined ones may`;
    const fix =
      'use network { mode = "bridge" } in the confined jobs, or give the node cgroup v2, Linux 5.14 and an nft that knows "socket cgroupv2"';
    return [{ kind: 'operation', id: sharedAccountCondition, what, fix }];
  }

  /** Holds the unmarked packets of these guests' accounts. `node` is the node's address in the range. */
  async apply(
    guests: readonly Guest[],
    { range, node }: { readonly range: string; readonly node: string },
  ): Promise<void> {
    const { exists, set } = this.#machine;
    const uids = new Set(confinedSources(guests).flatMap(({ uid }) => uid || []));
    if (this.#applied?.node === node && this.#applied.uids.symmetricDifference(uids).size === 0) return;
    this.#applied = undefined;
    const settings = `/proc/sys/net/ipv4/conf/${heldInterface}`;
    const present = heldUids(await this.#ip(['rule show']));
    const hasLink = await exists(settings);
    const table = `table ${heldTable} proto ${routeProtocol}`;
    if (uids.size > 0) {
      await this.#ip([
        ...(hasLink ? [] : [`link add ${heldInterface} type veth peer name ${heldInterface}-end`]),
        // A failed ARP request would end a connection that could have waited for the table.
        ...[heldInterface, `${heldInterface}-end`].map(
          (name) => `link set ${name} mtu ${heldMtu} arp off up`,
        ),
        `address replace ${node}/32 dev ${heldInterface}`,
        `route replace unreachable default ${table}`,
        `route replace ${range} dev ${heldInterface} src ${node} ${table}`,
      ]);
      // For connections to static ports on the loopback.
      await set(`${settings}/route_localnet`, '1');
    }
    const rule = (uid: number): string =>
      `priority ${heldRulePriority} uidrange ${uid}-${uid} lookup ${heldTable}`;
    await this.#ip([
      ...Array.from(
        uids.difference(present),
        (uid) => `rule add to ${range} iif lo fwmark 0/${filteredMark} ${rule(uid)}`,
      ),
      ...Array.from(present.difference(uids), (uid) => `rule delete ${rule(uid)}`),
      ...(uids.size === 0 && hasLink
        ? [`link delete ${heldInterface}`, `route flush table ${heldTable}`]
        : []),
    ]);
    this.#applied = { node, uids };
  }

  /** Reads the rules and routes back. If they differ, the next `apply` restores them. */
  async check(): Promise<boolean> {
    const { uids } = this.#applied ?? {};
    if (!uids?.size) return true;
    const listing = await this.#ip(['rule show', `route show table ${heldTable}`]).catch(() => '');
    if (uids.isSubsetOf(heldUids(listing)) && listing.includes(` dev ${heldInterface} `)) return true;
    this.#applied = undefined;
    return false;
  }

  async #ip(lines: readonly string[]): Promise<string> {
    if (lines.length === 0) return '';
    return await mustRun(this.#machine.run, {
      file: 'ip',
      args: ['-4', '-batch', '-'],
      input: `${lines.join('\n')}\n`,
    });
  }
}

const confinedSources = (guests: readonly Guest[]): GuestSource[] =>
  guests.flatMap(({ isConfined, sources }) => (isConfined && sources) || []);

const heldUids = (listing: string): Set<number> =>
  new Set(Array.from(listing.matchAll(heldRule), ([, uid]) => Number(uid)));
