// SPDX-License-Identifier: MPL-2.0
// Usage.*: the usage history that clients record. A server authorizes the call, requests ClientUsage.Read from each node
// concerned and merges the replies.

import {
  MemoryPoint,
  TaskSizing,
  TrafficPoint,
  UsageHistory,
  UsagePoint,
  UsageRanking,
  UsageRow,
} from '../objects/usage.ts';
import { lists, onNode, reads, readsObject, readsShared, toNode } from '../permissions/access.ts';
import { bool, int, list, opt, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions } from './method.ts';

/** The fields with which one server has another query a node that is connected to it. Both check the caller's token. */
const viaServer = { ViaNodeID: str, ...queryOptions };
const EndedRestarts = struct('EndedRestarts', {
  Namespace: str,
  JobID: str,
  CreateIndex: int,
  Restarts: int,
});
/** The reply of one node. */
const nodeReport = {
  Points: list(UsagePoint),
  Tasks: list(TaskSizing),
  Rows: list(UsageRow),
  /** Null without `Groups`. */
  Memory: list(MemoryPoint),
  Traffic: list(TrafficPoint),
  /** For a ranking of jobs: the restarts of the last day in the allocations that have no row, such as finished ones. */
  Ended: opt(list(EndedRestarts)),
};

const history = {
  request: struct('UsageHistoryRequest', { ID: str, Range: str, Groups: bool, ...viaServer }),
  reply: struct('UsageHistoryResponse', { History: UsageHistory, ...nodeReport, ...queryMeta }),
};
const ranking = {
  request: struct('UsageRankingRequest', { By: str, Sort: str, Limit: int, ...viaServer }),
  reply: struct('UsageRankingResponse', { Ranking: UsageRanking, ...nodeReport, ...queryMeta }),
};

/** RPC that returns an allocation's usage history. */
export const Usage_Allocation = method('Usage.Allocation', toNode(readsObject('read-job')), history);
/** RPC that returns the summed usage history of a job's allocations, and a suggested size for each task. */
export const Usage_Job = method('Usage.Job', toNode(reads('read-job', 'list')), history);
/** RPC that returns the usage history of a node's host. */
export const Usage_Node = method('Usage.Node', toNode(readsShared('node:read')), history);
/** RPC that lists running jobs or allocations by their latest usage. */
export const Usage_TopWorkloads = method('Usage.TopWorkloads', toNode(lists('read-job')), ranking);
/** RPC that lists ready nodes by their latest usage. */
export const Usage_TopNodes = method('Usage.TopNodes', toNode(readsShared('node:read', 'list')), ranking);

/**
 * Node RPC that reads the recorded usage. Subject is `allocation`, `job` or `node` for a history, and `allocations` or
 * `host` for the latest values.
 */
export const ClientUsage_Read = method('ClientUsage.Read', onNode, {
  request: struct('ClientUsageRequest', {
    Subject: str,
    Range: str,
    /** The allocations to report. */
    AllocIDs: list(str),
    /** With its creation index, which tells a job from a purged one of the same name. */
    JobID: str,
    JobCreateIndex: int,
    /** Whether to report the memory and the requests of each of the job's groups too. */
    Groups: bool,
    ...queryOptions,
  }),
  reply: struct('ClientUsageResponse', { ...nodeReport, ...queryMeta }),
});
