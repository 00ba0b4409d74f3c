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

  /** Takes the endpoints of the view from before an agent restart. Unless one was stale, every node knows them all. */
  restore(endpoints: readonly NetworkEndpoint[], nodeId: string): void {
    if (endpoints.some(({ Stale, NodeID }) => Stale && NodeID !== nodeId)) return;
    for (const { AllocID, NodeID } of endpoints)
      if (NodeID === nodeId) this.#sinceMs.set(AllocID, Number.NEGATIVE_INFINITY);
  }

  /** Returns the addresses of each caller and stale instance whose new connections come from the node's address. */
  pairs(
    local: readonly NetworkEndpoint[],
    stale: readonly NetworkEndpoint[],
    nowMs: number,
  ): [string, string][] {
    const since = ({ AllocID }: NetworkEndpoint): number => this.#sinceMs.get(AllocID) ?? nowMs;
    this.#sinceMs = new Map([...local, ...stale].map((each) => [each.AllocID, since(each)]));
    return stale.flatMap((to) =>
      local
        .filter((from) => since(from) > since(to) - unnoticedMs && mayConnect(from, to))
        .map((from): [string, string] => [from.Address, to.Address]),
    );
  }
}
