// SPDX-License-Identifier: MPL-2.0
// The addresses from which the cluster's nodes connect to each other.

import { isIP } from 'node:net';
import type { Node } from '@serai/api';
import { hostAddressesOf } from '#model';
import type { StateReader } from '#state';
import { digestOf } from '../core/query.ts';

/** Maximum number of a node's addresses that may reach the backends of guarded ingress routes. Further ones may not. */
const maxAddressesPerNode = 16;

interface NodeAddresses {
  readonly Addresses: readonly string[];
  readonly Digest: string;
}

/** Other nodes put these values into firewall rules, so nothing but an address may get through. */
export function addressesOf(node: Node): string[] {
  return hostAddressesOf(node)
    .filter((each) => isIP(each) !== 0 && !each.includes('%'))
    .slice(0, maxAddressesPerNode);
}

const known = new WeakMap<StateReader, NodeAddresses>();

/** Returns the addresses of all nodes. One that is down counts, because its ingress may still be serving. */
export function nodeAddresses(snapshot: StateReader): NodeAddresses {
  const before = known.get(snapshot);
  if (before) return before;
  const Addresses = [...new Set([...snapshot.list('nodes')].flatMap(addressesOf))].sort();
  const value = { Addresses, Digest: digestOf(Addresses) };
  known.set(snapshot, value);
  return value;
}
