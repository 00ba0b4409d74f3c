// SPDX-License-Identifier: MPL-2.0
// A node whose agent is down admits only the callers that it knew, and other nodes. A newer caller's own node therefore
// checks the policy, and sends from the node's address. Older callers keep their own address.

import type { NetworkEndpoint } from '@serai/api';
import { mayConnect } from './policy.ts';

/** Milliseconds for which an agent may already have been down when its instances become stale. */
const unnoticedMs = 300_000;

/** Decides for which connections a node vouches. */
export class Vouching {
  /** By allocation ID: when a local one was first seen, or since when a remote one is stale. */
  #sinceMs = new Map<string, number>();
  /** By the ID of a new local allocation: the nodes that have not confirmed that they know it. */
  readonly #unaware = new Map<string, ReadonlySet<string>>();

  /** The allocations that some nodes may not know. */
  get unconfirmed(): { readonly allocId: string; readonly nodeIds: string[] }[] {
    return [...this.#unaware].map(([allocId, nodeIds]) => ({ allocId, nodeIds: [...nodeIds] }));
  }

  /** Records which nodes may not know an allocation yet, and returns whether that is a change. */
  setUnaware(allocId: string, nodeIds: ReadonlySet<string>): boolean {
    const before = this.#unaware.get(allocId) ?? new Set();
    if (nodeIds.size > 0) this.#unaware.set(allocId, nodeIds);
    else this.#unaware.delete(allocId);
    return before.symmetricDifference(nodeIds).size > 0;
  }

  /** Takes the endpoints of the view from before an agent restart. Unless one was stale, every node knows the confirmed ones. */
  restore(endpoints: readonly NetworkEndpoint[], nodeId: string): void {
    if (endpoints.some(({ Stale, NodeID }) => Stale && NodeID !== nodeId)) return;
    for (const { AllocID, NodeID } of endpoints)
      if (NodeID === nodeId && !this.#unaware.has(AllocID))
        this.#sinceMs.set(AllocID, Number.NEGATIVE_INFINITY);
  }

  /** Returns the addresses of each caller and remote instance whose new connections come from the node's address. */
  pairs(
    local: readonly NetworkEndpoint[],
    remote: readonly NetworkEndpoint[],
    nowMs: number,
  ): [string, string][] {
    const since = ({ AllocID }: NetworkEndpoint): number => this.#sinceMs.get(AllocID) ?? nowMs;
    const stale = remote.filter(({ Stale }) => Stale);
    this.#sinceMs = new Map([...local, ...stale].map((each) => [each.AllocID, since(each)]));
    const unconfirmed = local.filter(({ AllocID }) => this.#unaware.has(AllocID));
    const strangersTo = (to: NetworkEndpoint): NetworkEndpoint[] =>
      to.Stale
        ? local.filter((from) => since(from) > since(to) - unnoticedMs)
        : unconfirmed.filter(({ AllocID }) => this.#unaware.get(AllocID)?.has(to.NodeID));
    return remote.flatMap((to) =>
      strangersTo(to)
        .filter((from) => mayConnect(from, to))
        .map((from): [string, string] => [from.Address, to.Address]),
    );
  }
}
