// SPDX-License-Identifier: MPL-2.0
// A node's copy of what it needs to know about the cluster network, built from the servers' deltas. Pure.

import { make, NetworkDelta, type NetworkEndpoint, type NetworkEntry, type NetworkPeer } from '@serai/api';

/** The peers, addresses and names that one node knows. */
export class NetworkView {
  /** The last delta without its items. */
  head: NetworkDelta = make(NetworkDelta, {});
  readonly #topics = new Map<string, Map<string, NetworkEntry>>();

  apply(delta: NetworkDelta): void {
    for (const topic of this.#topics.keys())
      if (!delta.Cursor.Topics?.includes(topic) || delta.Reset?.includes(topic)) this.#topics.delete(topic);
    this.put(delta.Entries ?? []);
    this.head = { ...delta, Reset: null, Entries: null };
  }

  put(entries: readonly NetworkEntry[]): void {
    for (const entry of entries) {
      const items = this.#topics.get(entry.Topic) ?? new Map<string, NetworkEntry>();
      this.#topics.set(entry.Topic, items);
      if (entry.Peer ?? entry.Endpoint ?? entry.Name) items.set(entry.Key, entry);
      else items.delete(entry.Key);
    }
  }

  /** Returns a delta that rebuilds this view. */
  whole(): NetworkDelta {
    return { ...this.head, Entries: [...this.#topics.values()].flatMap((items) => [...items.values()]) };
  }

  /** Returns all items of one kind. */
  all<Kind extends 'Peer' | 'Endpoint' | 'Name'>(kind: Kind): NonNullable<NetworkEntry[Kind]>[] {
    const found: NonNullable<NetworkEntry[Kind]>[] = [];
    for (const [topic, items] of this.#topics)
      for (const entry of (topic === '') === (kind === 'Peer') ? items.values() : []) {
        const value = entry[kind];
        if (value) found.push(value);
      }
    return found;
  }

  peer(nodeId: string): NetworkPeer | undefined {
    return this.#topics.get('')?.get(nodeId)?.Peer;
  }

  /** Returns an allocation's address, given its namespace. */
  endpoint(namespace: string, address: string): NetworkEndpoint | undefined {
    return this.#topics.get(namespace)?.get(`a${address}`)?.Endpoint;
  }
}
