// SPDX-License-Identifier: MPL-2.0
// Apply.* and GitSource.*: declarative configuration.

import {
  ApplyRequest,
  ApplyResult,
  GitDelivery,
  GitSource,
  GitSourceSpec,
  GitWebhook,
  GitWebhookChange,
} from '../objects/apply.ts';
import { lists, manages, openWrites, readsObject, writes } from '../permissions/access.ts';
import { allOf } from '../permissions/requirement.ts';
import { bool, list, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

/**
 * RPC that makes the cluster match a set of objects. The caller must be allowed to read each, and to make each change
 * through that object's own RPC.
 */
export const Apply_Run = method('Apply.Run', writes('read-job', 'object'), {
  request: struct('ApplyRunRequest', {
    Apply: ApplyRequest,
    /** The commit of a Git source. Accepted only from the server's own process. */
    Commit: str,
    ...writeRequest,
  }),
  reply: struct('ApplyRunResponse', { Result: ApplyResult, ...writeMeta }),
});

const named = struct('GitSourceRequest', { Name: str, ...writeRequest });

/** RPC that lists the Git sources of a namespace, without their credentials. */
export const GitSource_List = method('GitSource.List', lists('read-job'), {
  request: GenericRequest,
  reply: struct('GitSourceListResponse', { Sources: list(GitSource), ...queryMeta }),
});
/** RPC that returns one Git source, without its credentials. */
export const GitSource_Get = method('GitSource.Get', readsObject('read-job'), {
  request: struct('GitSourceGetRequest', { Name: str, ...queryOptions }),
  reply: struct('GitSourceGetResponse', { Source: ptr(GitSource), ...queryMeta }),
});
/** RPC that creates or replaces a Git source, and with it the source's ACL token. */
export const GitSource_Put = method('GitSource.Put', manages, {
  request: struct('GitSourcePutRequest', { Name: str, Source: GitSourceSpec, ...writeRequest }),
  reply: GenericResponse,
});
/** RPC that deletes a Git source and its ACL token. What it applied stays. */
export const GitSource_Delete = method('GitSource.Delete', manages, {
  request: named,
  reply: GenericResponse,
});
/** RPC that fetches and applies a Git source now, and returns it with the result. A Compose project's release is only queued. */
export const GitSource_Sync = method('GitSource.Sync', writes(allOf('submit-job', 'read-job'), 'object'), {
  request: struct('GitSourceSyncRequest', {
    Name: str,
    /** Tries a Compose project's newest commit again if it has failed or is blocked. */
    Retry: opt(bool),
    /** The newest commit, or at least 7 of its first digits, to release it despite its losses. */
    Accept: opt(str),
    ...writeRequest,
  }),
  reply: struct('GitSourceSyncResponse', { Source: GitSource, ...writeMeta }),
});
/** RPC that turns a Git source's webhook on or off, or replaces its secret. It leaves the source's ModifyIndex as it is. */
export const GitSource_SetWebhook = method('GitSource.SetWebhook', manages, {
  request: struct('GitSourceSetWebhookRequest', { Name: str, Change: GitWebhookChange, ...writeRequest }),
  reply: struct('GitSourceSetWebhookResponse', { Webhook: GitWebhook, ...writeMeta }),
});
/** RPC that starts a sync of a Git source, if the delivery proves the secret of its webhook. It doesn't wait for the sync. */
export const GitSource_Hook = method('GitSource.Hook', openWrites, {
  request: struct('GitSourceHookRequest', { Name: str, Delivery: GitDelivery, ...writeRequest }),
  reply: GenericResponse,
});
