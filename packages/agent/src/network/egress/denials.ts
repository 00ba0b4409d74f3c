// SPDX-License-Identifier: MPL-2.0
// The kernel counts each allocation's denied packets in a bounded set. This adds up what the node reads from them. Pure.

import type { EgressDenial } from '@serai/api';
import { digest } from '../cluster/rules.ts';
import type { NftSet } from '../nft-table.ts';
import type { Sender } from './senders.ts';

/** Maximum number of denied destinations that are counted for one allocation and address family within 30 seconds. Further ones are only dropped. */
const maxDenialsPerAlloc = 32;
/** Maximum number of one namespace's denied destinations that a node remembers. It forgets the oldest. */
const maxDenialsPerNamespace = 256;
/** Time in minutes after its last packet for which a denial is remembered. */
const keptMinutes = 60;

/** Returns the name of the set with an allocation's denials. `ip` is `ip` or `ip6`. */
export const denialSetName = (allocId: string, ip: string): string => `denied_${digest(allocId)}_${ip}`;

/** Returns the declaration of a set of denials for a type of address. It keeps each for only a few readings. */
export const denialSet = (type: string): NftSet => ({
  type: `${type} . inet_proto . inet_service`,
  options: `flags dynamic, timeout; timeout 30s; gc-interval 5s; size ${maxDenialsPerAlloc};`,
  elements: [],
  onChange: 'keep',
});

const element = /([\da-f.:]+) \. (tcp|udp|6|17) \. (\d+) [^,]*?counter packets (\d+)/g;

/** The recent denials of a node's groups. They outlast their allocations, since a task that can't connect often exits. */
export class Denials {
  readonly #all = new Map<string, { readonly denial: EgressDenial; readonly sender: Sender }>();
  /** The kernel's counters at the last reading. */
  #counters = new Map<string, number>();

  /** Adds what the output of `nft list sets` has counted since the last reading. */
  read(
    listing: string,
    senders: readonly Sender[],
    { nowMs, placeOf }: { readonly nowMs: number; readonly placeOf: (address: string) => string },
  ): void {
    const bySet = new Map(
      senders.flatMap((sender) =>
        ['ip', 'ip6'].map((ip) => [denialSetName(sender.allocId, ip), sender] as const),
      ),
    );
    const counters = new Map<string, number>();
    const Last = new Date(nowMs).toISOString();
    for (const [, set = '', body = ''] of listing.matchAll(/^\tset (\S+) \{(.*?)^\t\}/gms)) {
      const sender = bySet.get(set);
      if (!sender) continue;
      const { namespace: Namespace, jobId: JobID, group: Group } = sender;
      for (const [, Address = '', protocol = '', port, packets] of body.matchAll(element)) {
        const counter = [set, Address, protocol, port].join(' ');
        const before = this.#counters.get(counter) ?? 0;
        const total = Number(packets);
        counters.set(counter, total);
        if (total === before) continue;
        const Protocol = ['tcp', '6'].includes(protocol) ? 'tcp' : 'udp';
        // A lower count is that of a new set, after a flush.
        const Count = total > before ? total - before : total;
        const target = { Address, Protocol, Port: Number(port), Place: placeOf(Address) };
        this.#add({ Namespace, JobID, Group, ...target, Count, First: Last, Last }, sender);
      }
    }
    this.#counters = counters;
  }

  /** Returns the denials. It forgets those that are too old, too many, or no longer denied. */
  list(nowMs: number, isDenied: (denial: EgressDenial, sender: Sender) => boolean): EgressDenial[] {
    for (const same of Map.groupBy(this.#all, ([, { sender }]) => sender.namespace).values())
      for (const [rank, [key, { denial, sender }]] of same.toReversed().entries()) {
        const isOld = nowMs - Date.parse(denial.Last) > keptMinutes * 60_000;
        if (isOld || rank >= maxDenialsPerNamespace || !isDenied(denial, sender)) this.#all.delete(key);
      }
    return Array.from(this.#all.values(), ({ denial }) => denial);
  }

  #add(denial: EgressDenial, sender: Sender): void {
    const { Namespace, JobID, Group, Address, Protocol, Port } = denial;
    const key = JSON.stringify([Namespace, JobID, Group, Address, Protocol, Port]);
    const { Count = 0, First = denial.First } = this.#all.get(key)?.denial ?? {};
    // The map stays in the order of the last packets.
    this.#all.delete(key);
    this.#all.set(key, { denial: { ...denial, Count: Count + denial.Count, First }, sender });
  }
}
