// SPDX-License-Identifier: MPL-2.0
// Calls that end at the client that runs the allocation. A server serves ClientAllocations.* and passes each on to the
// client as Allocations.*; ClientStats.Stats keeps its name.

import { CheckQueryResults } from '../objects/service.ts';
import { AllocResourceUsage, HostStats } from '../objects/stats.ts';
import {
  betweenServers,
  onNode,
  readsObject,
  readsShared,
  returnsSecret,
  toNode,
  writes,
} from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { any, bool, list, map, opt, ptr, str, struct } from '../schema.ts';
import { AllocSpecificRequest } from './alloc.ts';
import { GenericResponse, method, queryMeta, queryOptions, streamMethod, writeMeta } from './method.ts';
import { NodeSpecificRequest } from './node.ts';
import { ExecInput, StreamErrWrapper } from './stream-frames.ts';

/** The reply to a restart. `Pending` names the tasks whose new process had not started when the wait ended. */
export const AllocRestartResponse = struct('AllocRestartResponse', { ...writeMeta, Pending: opt(list(str)) });

const restart = {
  request: struct('AllocRestartRequest', { AllocID: str, TaskName: str, AllTasks: bool, ...queryOptions }),
  reply: AllocRestartResponse,
};
const signal = {
  request: struct('AllocSignalRequest', { AllocID: str, Task: str, Signal: str, ...queryOptions }),
  reply: GenericResponse,
};
const stats = {
  request: struct('AllocStatsRequest', { AllocID: str, Task: str, ...queryOptions }),
  reply: struct('AllocStatsResponse', { Stats: ptr(AllocResourceUsage), ...queryMeta }),
};
const checks = {
  request: AllocSpecificRequest,
  reply: struct('AllocChecksResponse', { Results: CheckQueryResults, ...queryMeta }),
};
const collect = { request: AllocSpecificRequest, reply: GenericResponse };
const collectAll = { request: NodeSpecificRequest, reply: GenericResponse };

/** RPC that returns a node's host resource usage. */
export const ClientStats_Stats = method('ClientStats.Stats', toNode(readsShared('node:read')), {
  request: NodeSpecificRequest,
  reply: struct('ClientStatsResponse', { HostStats: ptr(HostStats), ...queryMeta }),
});

/** Server RPC that forwards a task restart to the allocation's node. */
export const ClientAllocations_Restart = method(
  'ClientAllocations.Restart',
  toNode(writes('alloc-lifecycle', 'object')),
  restart,
);
/** Server RPC that forwards a signal for a task to the allocation's node. */
export const ClientAllocations_Signal = method(
  'ClientAllocations.Signal',
  toNode(writes('alloc-lifecycle', 'object')),
  signal,
);
/** Server RPC that fetches an allocation's resource usage from its node. */
export const ClientAllocations_Stats = method(
  'ClientAllocations.Stats',
  toNode(readsObject('read-job')),
  stats,
);
/** Server RPC that fetches an allocation's health check results from its node. */
export const ClientAllocations_Checks = method(
  'ClientAllocations.Checks',
  toNode(readsObject('read-job')),
  checks,
);
/** Server RPC that has a node garbage-collect one finished allocation. */
export const ClientAllocations_GarbageCollect = method(
  'ClientAllocations.GarbageCollect',
  toNode(writes(anyOf('submit-job', 'gc-allocation'), 'object')),
  collect,
);
/** Server RPC that has a node garbage-collect all its finished allocations. */
export const ClientAllocations_GarbageCollectAll = method(
  'ClientAllocations.GarbageCollectAll',
  toNode(writes('node:write', 'none')),
  collectAll,
);

/** RPC with which a server asks a node whether an allocation's tasks are running and its checks pass right now. */
export const ClientAllocations_Health = method(
  'ClientAllocations.Health',
  toNode({ ...betweenServers, audit: 'none' }),
  {
    request: struct('AllocHealthRequest', { NodeID: str, AllocID: str, ...queryOptions }),
    reply: struct('AllocHealthResponse', { Healthy: bool }),
  },
);

/** RPC with which the leader has a node pull a task's image for a deployment, before the task has an allocation. */
export const ClientAllocations_PullImage = method(
  'ClientAllocations.PullImage',
  toNode({ ...betweenServers, audit: 'none' }),
  {
    request: struct('PullImageRequest', {
      NodeID: str,
      JobNamespace: str,
      JobID: str,
      Driver: str,
      /** The keys of the task's `config` that say which image it is and how to pull it. */
      Config: map(any),
      /** What the task is pinned to, or ''. */
      Pinned: str,
      /** Whether the registry is asked even if the node has the tag. */
      Always: bool,
      ...queryOptions,
    }),
    /** `Error` says why the node can't get the image. Any of the `References` can be pinned. */
    reply: struct('PullImageResponse', {
      References: list(str),
      Volumes: list(str),
      Command: opt(list(str)),
      Error: str,
    }),
  },
);

/** Node RPC that restarts an allocation's tasks. */
export const Allocations_Restart = method('Allocations.Restart', onNode, restart);
/** Node RPC that sends a signal to an allocation's tasks. */
export const Allocations_Signal = method('Allocations.Signal', onNode, signal);
/** Node RPC that returns an allocation's resource usage. */
export const Allocations_Stats = method('Allocations.Stats', onNode, stats);
/** Node RPC that returns an allocation's health check results. */
export const Allocations_Checks = method('Allocations.Checks', onNode, checks);
/** Node RPC that garbage-collects one finished allocation. */
export const Allocations_GarbageCollect = method('Allocations.GarbageCollect', onNode, collect);
/** Node RPC that garbage-collects all finished allocations. */
export const Allocations_GarbageCollectAll = method('Allocations.GarbageCollectAll', onNode, collectAll);

/**
 * Runs a command in a task and streams its I/O. Output payloads are JSON: {"stdout":{"data":base64}},
 * {"exited":true,"result":{"exit_code":n}}.
 */
export const Allocations_Exec = streamMethod(
  'Allocations.Exec',
  returnsSecret({ ...toNode(writes('alloc-exec', 'object')), rate: 'stream', session: true }),
  {
    request: struct('AllocExecRequest', {
      AllocID: str,
      Task: str,
      Tty: bool,
      Cmd: list(str),
      /** The job that defines Action. Used instead of Cmd. */
      JobID: str,
      Action: str,
      /** Serai extension: a port of the allocation to connect the streams to, instead of a command. */
      Port: opt(str),
      /** Serai extension, instead of Cmd, so that Nomad's client fails instead of ignoring the user. */
      Container: opt(struct('ContainerSession', { Cmd: list(str), User: str, WorkDir: str, Attach: bool })),
      ...queryOptions,
    }),
    send: ExecInput,
    receive: StreamErrWrapper,
    failure: 'wrapper',
  },
);
