// SPDX-License-Identifier: MPL-2.0
// Operation.*: lists, follows and cancels operations. Each feature has its own methods that start them.

import { Operation } from '../objects/operation.ts';
import { atLeader, lists, readsObject, writes } from '../permissions/access.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import { method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

/** The reply of an RPC that starts or cancels an operation. */
export const OperationResponse = struct('OperationResponse', { Operation, ...writeMeta });

/** RPC that lists the operations of a namespace and of the whole cluster, newest first. */
export const Operation_List = method('Operation.List', atLeader(lists('by_operation')), {
  request: struct('OperationListRequest', { Project: opt(str), ...queryOptions }),
  reply: struct('OperationListResponse', { Operations: list(Operation), ...queryMeta }),
});

/** RPC that returns an operation with its log, and with its progress, which only the leader knows. */
export const Operation_Get = method('Operation.Get', atLeader(readsObject('by_operation')), {
  request: struct('OperationRequest', { OperationID: str, ...queryOptions }),
  reply: struct('SingleOperationResponse', { Operation: ptr(Operation), ...queryMeta }),
});

/** RPC that cancels an operation. With `IfQueued`, one that has begun is left alone. */
export const Operation_Cancel = method('Operation.Cancel', writes('by_operation', 'object'), {
  request: struct('OperationCancelRequest', { OperationID: str, IfQueued: bool, ...writeRequest }),
  reply: OperationResponse,
});

/** RPC by which a person reports having done what an operation needs, or what a failed one has left undone. */
export const Operation_Resolve = method('Operation.Resolve', writes('by_operation', 'object'), {
  request: struct('OperationResolveRequest', { OperationID: str, ...writeRequest }),
  reply: OperationResponse,
});
