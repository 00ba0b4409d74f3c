// SPDX-License-Identifier: MPL-2.0
// Alloc.*: allocations as the server holds them.

import { Allocation, AllocListStub, DesiredTransition } from '../objects/allocation.ts';
import { Evaluation } from '../objects/evaluation.ts';
import {
  clientOnly,
  lists,
  readsObject,
  readsWithClients,
  writes,
  writesFromServers,
} from '../permissions/access.ts';
import { bool, list, map, ptr, type Static, str, struct } from '../schema.ts';
import {
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  sortedMeta,
  sortedRequest,
  writeMeta,
  writeRequest,
} from './method.ts';

/** The RPC reply that lists allocations in summary form. */
export const AllocListResponse = struct('AllocListResponse', {
  Allocations: list(AllocListStub),
  ...sortedMeta,
  ...queryMeta,
});
export interface AllocListResponse extends Static<typeof AllocListResponse> {}

/** Lists allocations. If Fields is null, task states are included and resources are not. */
export const Alloc_List = method('Alloc.List', lists('read-job'), {
  request: struct('AllocListRequest', {
    Fields: ptr(struct('AllocStubFields', { Resources: bool, TaskStates: bool })),
    ...sortedRequest,
    ...queryOptions,
  }),
  reply: AllocListResponse,
});
/** An RPC request that names one allocation. */
export const AllocSpecificRequest = struct('AllocSpecificRequest', { AllocID: str, ...queryOptions });
export interface AllocSpecificRequest extends Static<typeof AllocSpecificRequest> {}

/** RPC that returns one allocation by ID. */
export const Alloc_GetAlloc = method('Alloc.GetAlloc', readsWithClients(readsObject('read-job')), {
  request: AllocSpecificRequest,
  reply: struct('SingleAllocResponse', { Alloc: ptr(Allocation), ...queryMeta }),
});
/**
 * Returns allocations by ID to a client. It blocks until at least one is newer than MinQueryIndex, and Allocs is null
 * until then.
 */
export const Alloc_GetAllocs = method('Alloc.GetAllocs', clientOnly('list'), {
  request: struct('AllocsGetRequest', { AllocIDs: list(str), ...queryOptions }),
  reply: struct('AllocsGetResponse', { Allocs: list(Allocation), ...queryMeta }),
  sparse: true,
  actsFor: ({ AllocIDs }, nodeOf) => (AllocIDs ?? []).map((id) => nodeOf(id) ?? ''),
});
/** RPC that stops an allocation so that it is rescheduled. */
export const Alloc_Stop = method('Alloc.Stop', writes('alloc-lifecycle', 'object'), {
  request: struct('AllocStopRequest', {
    AllocID: str,
    NoShutdownDelay: bool,
    Reschedule: bool,
    ...writeRequest,
  }),
  reply: struct('AllocStopResponse', { EvalID: str, ...writeMeta }),
});
/** RPC that marks allocations for migration or rescheduling. */
export const Alloc_UpdateDesiredTransition = method('Alloc.UpdateDesiredTransition', writesFromServers, {
  request: struct('AllocUpdateDesiredTransitionRequest', {
    Allocs: map(DesiredTransition),
    Evals: list(Evaluation),
    ...writeRequest,
  }),
  reply: GenericResponse,
});

/** RPC with which a client asks whether the jobs that one of its allocations depends on are healthy. */
export const Alloc_CheckDependencies = method('Alloc.CheckDependencies', clientOnly('read'), {
  request: AllocSpecificRequest,
  reply: struct('AllocDependenciesResponse', {
    /** What the allocation is waiting for. Empty if it may start. */
    Message: str,
    ...queryMeta,
  }),
  actsFor: ({ AllocID }, nodeOf) => [nodeOf(AllocID) ?? ''],
});
