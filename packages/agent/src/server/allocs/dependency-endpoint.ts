// SPDX-License-Identifier: MPL-2.0
// Alloc.CheckDependencies. After a power failure the state still lists allocations as running, so the server asks their
// nodes whether they really are.

import { Alloc_CheckDependencies, type Allocation, ClientAllocations_Health, make } from '@serai/api';
import { AppError } from '#base';
import { findTaskGroup, groupLabel, lacksDump, volumeUses } from '#model';
import { hasReason } from '#rpc';
import { dependencyWaitMessage, healthyAllocsByGroup, longRunningDependencies } from '#scheduler';
import { type BackupSourceRow, dumpedVolumes, type StateReader, volumeNodeId } from '#state';
import { callNode } from '../cluster/to-node.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { queryMetaAt } from '../core/query.ts';
import type { AllocContext } from './context.ts';

/** Maximum number of allocations of one group whose nodes are asked in one check. */
const maxAskedPerGroup = 5;
/** Time that a node has to confirm an allocation's health, in milliseconds. */
const healthTimeoutMs = 3_000;

/** Returns the endpoint with which a client asks whether the jobs and groups that its allocation depends on are ready. */
export function dependencyEndpoint(context: AllocContext): Endpoint {
  return endpoint(Alloc_CheckDependencies, async ({ AllocID, AuthToken }, { signal }) => {
    const state = context.store.snapshot();
    const node = state.nodeBySecret(AuthToken);
    if (!node) throw new AppError('denied', 'Permission denied');
    const alloc = state.alloc(AllocID);
    if (!alloc?.Job || alloc.NodeID !== node.ID) throw new AppError('not-found', 'allocation not found');
    const reply = (Message: string) => ({ Message, ...queryMetaAt(state.index) });
    const group = groupWithoutDump(state, alloc);
    if (group !== undefined) return reply(`waiting for ${groupLabel(alloc.Job, group)} to load its dump`);
    for (const job of longRunningDependencies(state, alloc.Job)) {
      const message = dependencyWaitMessage(state, job.Namespace, job.ID);
      if (message !== undefined) return reply(message);
      for (const allocs of healthyAllocsByGroup(state, job)) {
        // A random start lets repeated checks reach every allocation.
        const start = context.random.int(allocs.length);
        const asked = [...allocs.slice(start), ...allocs.slice(0, start)].slice(0, maxAskedPerGroup);
        const answers = await Promise.all(asked.map((other) => isHealthyOnNode(context, other, signal)));
        if (!answers.includes(true)) return reply(`waiting for job ${JSON.stringify(job.ID)} to be healthy`);
      }
    }
    return reply('');
  });
}

/** Returns a group that an allocation depends on, directly or not, and whose data is still to be loaded from a dump. */
function groupWithoutDump(state: StateReader, { Job: job, TaskGroup }: Allocation): string | undefined {
  const dependenciesOf = (name: string): string[] =>
    (findTaskGroup(job, name)?.DependsOn ?? []).map(({ Name }) => Name);
  const needsDump = (row: BackupSourceRow): boolean => {
    const nodeId = volumeNodeId(state, row);
    // In a restored cluster, jobs are placed before the restore of a lost machine's volume has begun.
    const isAwaited = !state.node(nodeId) && (row.Kind === 'host' || row.Generation > 0);
    return nodeId !== '' && (lacksDump(row) || (isAwaited && row.Backups[0]?.Mode === 'dump'));
  };
  const names = new Set(dependenciesOf(TaskGroup));
  // A set's iterator also visits the entries that are added on the way.
  for (const name of names) {
    const group = findTaskGroup(job, name);
    for (let index = 0; job && group && index < group.Count; index++) {
      const uses = volumeUses(job, group, `[${index}]`);
      if (uses.some((use) => dumpedVolumes(state, job.Namespace, use).some(needsDump))) return name;
    }
    for (const each of dependenciesOf(name)) names.add(each);
  }
  return undefined;
}

async function isHealthyOnNode(
  context: AllocContext,
  { ID, NodeID }: Allocation,
  signal: AbortSignal,
): Promise<boolean> {
  const method = ClientAllocations_Health;
  const args = make(method.request, { Region: context.options.region, NodeID, AllocID: ID });
  const late = new AbortController();
  const timer = context.clock.after(healthTimeoutMs, () => late.abort());
  try {
    const rpc = { signal: AbortSignal.any([signal, late.signal]) };
    const reply = await callNode(context, { nodeId: NodeID, from: method, to: method, args, rpc });
    return (reply as { readonly Healthy: boolean }).Healthy;
  } catch (error) {
    // Nomad's client can't be asked, nor can another server without TLS. The state has to do then.
    return hasReason(error, 'unknown-method', 'permission-denied');
  } finally {
    timer.cancel();
  }
}
