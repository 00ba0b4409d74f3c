// SPDX-License-Identifier: MPL-2.0
// Eval.*: evaluations.

import { AllocListStub } from '../objects/allocation.ts';
import { Evaluation } from '../objects/evaluation.ts';
import { lists, manages, readsObject } from '../permissions/access.ts';
import { bool, int, list, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  method,
  queryMeta,
  queryOptions,
  sortedMeta,
  sortedRequest,
  writeMeta,
  writeRequest,
} from './method.ts';

const EvalSpecificRequest = struct('EvalSpecificRequest', {
  EvalID: str,
  IncludeRelated: bool,
  ...queryOptions,
});

/** RPC that returns one scheduler evaluation. */
export const Eval_GetEval = method('Eval.GetEval', readsObject('read-job'), {
  request: EvalSpecificRequest,
  reply: struct('SingleEvalResponse', { Eval: ptr(Evaluation), ...queryMeta }),
});
/** RPC that lists scheduler evaluations. */
export const Eval_List = method('Eval.List', lists('read-job'), {
  request: struct('EvalListRequest', {
    FilterJobID: str,
    FilterEvalStatus: str,
    ...sortedRequest,
    ...queryOptions,
  }),
  reply: struct('EvalListResponse', { Evaluations: list(Evaluation), ...sortedMeta, ...queryMeta }),
});
/** RPC that counts scheduler evaluations. */
export const Eval_Count = method('Eval.Count', lists('read-job'), {
  request: GenericRequest,
  reply: struct('EvalCountResponse', { Count: int, ...queryMeta }),
});
/** RPC that lists the allocations of a scheduler evaluation. */
export const Eval_Allocations = method('Eval.Allocations', readsObject('read-job'), {
  request: EvalSpecificRequest,
  reply: struct('EvalAllocationsResponse', { Allocations: list(AllocListStub), ...queryMeta }),
});
/** Deletes evaluations, selected either by ID or by a filter. */
export const Eval_Delete = method('Eval.Delete', manages, {
  request: struct('EvalDeleteRequest', { EvalIDs: list(str), Filter: str, ...writeRequest }),
  reply: struct('EvalDeleteResponse', { Count: int, ...writeMeta }),
});
