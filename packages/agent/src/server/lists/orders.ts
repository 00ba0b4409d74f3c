// SPDX-License-Identifier: MPL-2.0
// The sort orders of list endpoints.

import type { Evaluation, Job, Node } from '@serai/api';
import { nodeAvailableResources, type SortOrders } from '#model';
import { type AllocOutline, jobKey, type StateReader } from '#state';

/** Returns a job's unique key (its namespace and ID), which breaks ties when the job list is sorted. */
export const jobKeyOf = ({ Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>): string => jobKey(Namespace, ID);
/** Returns an object's ID, which breaks ties in sorted lists. */
export const idOf = ({ ID }: { readonly ID: string }): string => ID;

/** The sort keys of the job list, by `sort` parameter. */
export const jobOrders: SortOrders<Job> = {
  name: ({ ID }) => ID,
  namespace: ({ Namespace }) => Namespace,
  type: ({ Type }) => Type,
  status: ({ Stop, Status }) => `${Status}${Stop ? ' stopped' : ''}`,
  priority: ({ Priority }) => Priority,
  pool: ({ NodePool }) => NodePool,
  submitted: ({ SubmitTime }) => SubmitTime,
  changed: ({ ModifyIndex }) => ModifyIndex,
};

/** Returns the sort keys of the node list, by `sort` parameter. */
export const nodeOrders = (state: StateReader): SortOrders<Node> => ({
  name: ({ Name }) => Name,
  datacenter: ({ Datacenter }) => Datacenter,
  pool: ({ NodePool }) => NodePool,
  class: ({ NodeClass }) => NodeClass,
  status: (node) =>
    node.Status !== 'ready' ? node.Status : node.DrainStrategy ? 'draining' : node.SchedulingEligibility,
  version: ({ Attributes }) => Attributes?.['nomad.version'] ?? '',
  changed: ({ ModifyIndex }) => ModifyIndex,
  // The allocated fraction of each resource.
  memory: (node) => part(state.nodeAllocs(node.ID).use.memoryMb, nodeAvailableResources(node).memoryMb),
  cpu: (node) => part(state.nodeAllocs(node.ID).use.cpuShares, nodeAvailableResources(node).cpuShares),
  disk: (node) => part(state.nodeAllocs(node.ID).use.diskMb, nodeAvailableResources(node).diskMb),
});

const part = (used: number, all: number): number => (all > 0 ? used / all : 0);

/** The sort keys of the allocation list, by `sort` parameter. */
export const allocOrders: SortOrders<AllocOutline> = {
  name: ({ Name }) => Name,
  job: ({ JobID }) => JobID,
  group: ({ TaskGroup }) => TaskGroup,
  node: ({ NodeName }) => NodeName,
  status: ({ ClientStatus }) => ClientStatus,
  desired: ({ DesiredStatus }) => DesiredStatus,
  version: ({ Job: job }) => job?.Version ?? 0,
  created: ({ CreateTime }) => CreateTime,
  changed: ({ ModifyTime }) => ModifyTime,
};

/** The sort keys of the evaluation list, by `sort` parameter. */
export const evalOrders: SortOrders<Evaluation> = {
  job: ({ JobID }) => JobID,
  priority: ({ Priority }) => Priority,
  cause: ({ TriggeredBy }) => TriggeredBy,
  status: ({ Status }) => Status,
  created: ({ CreateTime }) => CreateTime,
  changed: ({ ModifyTime }) => ModifyTime,
};
