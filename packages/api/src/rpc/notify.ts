// SPDX-License-Identifier: MPL-2.0
// Notify.*: notification targets.

import { NotifyTarget, NotifyTargetSpec } from '../objects/notify.ts';
import { betweenServers, readsShared, writes } from '../permissions/access.ts';
import { int, list, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

/** The handlers also require the permission to read what the target is sent. */
const changes = writes('operator:write', 'none');
const named = struct('NotifyTargetRequest', { Name: str, ...writeRequest });

/** RPC that lists the notification targets, without their secrets. */
export const Notify_List = method('Notify.List', readsShared('operator:read', 'list'), {
  request: GenericRequest,
  reply: struct('NotifyListResponse', { Targets: list(NotifyTarget), ...queryMeta }),
});
/** RPC that returns one notification target, without its secrets. */
export const Notify_Get = method('Notify.Get', readsShared('operator:read'), {
  request: struct('NotifyGetRequest', { Name: str, ...queryOptions }),
  reply: struct('NotifyGetResponse', { Target: ptr(NotifyTarget), ...queryMeta }),
});
/** RPC that creates or replaces a notification target. */
export const Notify_Put = method('Notify.Put', changes, {
  request: struct('NotifyPutRequest', { Name: str, Target: NotifyTargetSpec, ...writeRequest }),
  reply: struct('NotifyPutResponse', { SigningSecret: str, ...writeMeta }),
});
/** RPC that deletes a notification target and its undelivered messages. */
export const Notify_Delete = method('Notify.Delete', changes, { request: named, reply: GenericResponse });
/** RPC that sends a test message to a notification target, and fails if it is not accepted. */
export const Notify_Test = method('Notify.Test', changes, { request: named, reply: GenericResponse });

/** RPC with which the leader asks another server how many requests it denied in the last minute. */
export const Notify_CountDenied = method(
  'Notify.CountDenied',
  { ...betweenServers, audit: 'none' },
  { request: GenericRequest, reply: struct('NotifyDeniedResponse', { Count: int }) },
);
