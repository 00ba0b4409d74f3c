// SPDX-License-Identifier: MPL-2.0
// The allocations of a node, and what identifies the packets of their tasks. Pure.

import { bool, list, opt, type Static, str, struct } from '@serai/api';

const Source = struct('source', {
  /** '' for the network of the whole group. */
  task: str,
  /** On a bridge or in the cluster network. They identify its packets only if it has no `mac`. */
  addresses: opt(list(str)),
  /** On a bridge. It covers all of a task's addresses, and a container's is known before it starts. */
  mac: opt(str),
  /** On the host's network: the absolute path of its v2 cgroup. */
  cgroup: opt(str),
});
/** What identifies the packets of a task or group. */
export type EgressSource = Static<typeof Source>;

/** An allocation of this node, whether outbound rules apply to it or not. */
export const Sender = struct('sender', {
  allocId: str,
  namespace: str,
  jobId: str,
  group: str,
  isConfined: bool,
  isCluster: bool,
  sources: list(Source),
});
export interface Sender extends Static<typeof Sender> {}

const overlaps = (a: EgressSource, b: Omit<EgressSource, 'task'>): boolean =>
  (a.mac !== undefined && a.mac === b.mac) || (a.addresses ?? []).some((each) => b.addresses?.includes(each));

/** The allocations of a node. */
export class Senders {
  readonly #all = new Map<string, Sender>();

  list(): Sender[] {
    return [...this.#all.values()];
  }

  get(allocId: string): Sender | undefined {
    return this.#all.get(allocId);
  }

  /** Adds or updates an allocation. It keeps its sources unless it comes with some. */
  put(sender: Omit<Sender, 'sources'> & Partial<Sender>): void {
    this.#all.set(sender.allocId, { sources: this.get(sender.allocId)?.sources ?? [], ...sender });
  }

  /** Replaces or removes the source of a task. An address belongs to whoever got it last. */
  setSource(allocId: string, task: string, source?: Omit<EgressSource, 'task'>): void {
    for (const [id, sender] of this.#all) {
      const sources = (sender.sources ?? []).filter((each) =>
        id === allocId ? each.task !== task : !source || !overlaps(each, source),
      );
      if (id === allocId && source) sources.push({ task, ...source });
      this.#all.set(id, { ...sender, sources });
    }
  }

  retain(isKept: (allocId: string) => boolean): void {
    for (const id of this.#all.keys()) if (!isKept(id)) this.#all.delete(id);
  }
}
