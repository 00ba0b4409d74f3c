// SPDX-License-Identifier: MPL-2.0
// Overview.NodeMap: all nodes as columns, or those that changed since an index.

import { type Node, type NodeMap, nodeMapStates, Overview_NodeMap } from '@serai/api';
import { nodeAvailableResources } from '#model';
import type { StateSnapshot } from '#state';
import type { CoreContext } from '../../core/context.ts';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { query, ReplyCache } from '../../core/query.ts';

/** Returns the Overview.NodeMap endpoint, a compact view of all nodes' state and utilization. */
export function nodeMapEndpoint(context: CoreContext): Endpoint {
  const cache = new ReplyCache(['nodes', 'allocs']);
  return endpoint(Overview_NodeMap, (args, rpc) =>
    query(context, { args, rpc }, (state, watch) => {
      watch.table('nodes', 'allocs');
      return {
        index: state.tableIndex('nodes', 'allocs'),
        get value() {
          return { Map: cache.get(state, String(args.Since), () => nodeMap(state, args.Since)) };
        },
      };
    }),
  );
}

/** Gives each name a number. */
class Names {
  readonly list: string[] = [];
  readonly #numbers = new Map<string, number>();
  of(name: string): number {
    const known = this.#numbers.get(name) ?? this.list.push(name) - 1;
    this.#numbers.set(name, known);
    return known;
  }
}

/**
 * Builds the Overview.NodeMap response: the state and utilization of all nodes, as one array per field. If `since` is a
 * recent index, it only includes the nodes changed after it.
 */
export function nodeMap(state: StateSnapshot, since: number): NodeMap {
  const changed = since > 0 && since <= state.index ? state.changedNodesSince(since) : undefined;
  const ids = changed && [...new Set(changed)];
  const nodes = ids ? ids.flatMap((id) => state.node(id) ?? []) : [...state.nodes()];
  const datacenters = new Names();
  const pools = new Names();
  const classes = new Names();
  return {
    All: ids === undefined,
    ID: nodes.map(({ ID }) => ID),
    Name: nodes.map(({ Name }) => Name),
    Datacenter: nodes.map(({ Datacenter }) => datacenters.of(Datacenter)),
    Pool: nodes.map(({ NodePool }) => pools.of(NodePool)),
    Class: nodes.map(({ NodeClass }) => classes.of(NodeClass)),
    State: nodes.map(stateOf),
    ...usage(state, nodes),
    Datacenters: datacenters.list,
    Pools: pools.list,
    Classes: classes.list,
    Gone: (ids ?? []).filter((id) => !state.node(id)),
  };
}

function stateOf(node: Node): number {
  const name =
    node.Status !== 'ready'
      ? node.Status
      : node.DrainStrategy
        ? 'draining'
        : node.SchedulingEligibility === 'eligible'
          ? 'ready'
          : 'ineligible';
  return Math.max(0, (nodeMapStates as readonly string[]).indexOf(name));
}

function usage(
  state: StateSnapshot,
  nodes: readonly Node[],
): Pick<NodeMap, 'Memory' | 'CPU' | 'Disk' | 'MemoryMB' | 'Allocations'> {
  const of = nodes.map((node) => ({ use: state.nodeAllocs(node.ID).use, has: nodeAvailableResources(node) }));
  return {
    Memory: of.map(({ use, has }) => thousandths(use.memoryMb, has.memoryMb)),
    CPU: of.map(({ use, has }) => thousandths(use.cpuShares, has.cpuShares)),
    Disk: of.map(({ use, has }) => thousandths(use.diskMb, has.diskMb)),
    MemoryMB: of.map(({ has }) => has.memoryMb),
    Allocations: of.map(({ use }) => use.allocs),
  };
}

const thousandths = (used: number, all: number): number => (all > 0 ? Math.round((used * 1000) / all) : 0);
