// SPDX-License-Identifier: MPL-2.0
// Finds the allocations that run outside their job's node pool, for the security audit.

import type { ClusterFacts } from '#posture';
import { type AllocOutline, jobKey, type StateReader } from '#state';

type MisplacedAlloc = NonNullable<ClusterFacts['misplacedAllocs']>[number];

/**
 * Finds the allocations that run outside their job's node pool. The first call reads all allocations. Later calls read
 * only new ones, those found before, and those of nodes and jobs whose pool has changed.
 */
export class MisplacedAllocFinder {
  #last:
    | {
        readonly index: number;
        readonly nodePools: ReadonlyMap<string, string>;
        readonly jobPools: ReadonlyMap<string, string>;
        readonly found: readonly MisplacedAlloc[];
      }
    | undefined;

  find(state: StateReader): readonly MisplacedAlloc[] {
    const nodePools = new Map([...state.nodes()].map(({ ID, NodePool }) => [ID, NodePool || 'default']));
    const jobPools = new Map(
      [...state.jobs()].map(({ Namespace, ID, NodePool }) => [jobKey(Namespace, ID), NodePool || 'default']),
    );
    const byId = new Map<string, MisplacedAlloc>();
    for (const alloc of this.#candidates(state, nodePools, jobPools)) {
      const { ID: id, JobID: job, Namespace: namespace, NodeID, ClientStatus } = alloc;
      if (!['pending', 'running', 'unknown'].includes(ClientStatus)) continue;
      const nodePool = nodePools.get(NodeID);
      const jobPool = jobPools.get(jobKey(namespace, job));
      if (nodePool && jobPool && jobPool !== 'all' && jobPool !== nodePool)
        byId.set(id, { id, job, namespace, jobPool, node: state.node(NodeID)?.Name ?? '', nodePool });
    }
    const found = [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
    this.#last = { index: state.tableIndex('allocs'), nodePools, jobPools, found };
    return found;
  }

  *#candidates(
    state: StateReader,
    nodePools: ReadonlyMap<string, string>,
    jobPools: ReadonlyMap<string, string>,
  ): Iterable<AllocOutline> {
    const last = this.#last;
    if (!last) return yield* state.allocOutlines.each();
    yield* last.found.flatMap(({ id }) => state.alloc(id) ?? []);
    yield* state.allocsByCreation({ from: { createIndex: last.index + 1, id: '' } });
    for (const [id, pool] of nodePools)
      if (last.nodePools.get(id) !== pool) yield* state.allocOutlines.eachInIndex('node', id);
    for (const [key, pool] of jobPools)
      if (last.jobPools.get(key) !== pool) yield* state.allocOutlines.eachInIndex('job', key);
  }
}
