// SPDX-License-Identifier: MPL-2.0
// Sentinel.*: policies that jobs must pass.

import { SentinelPolicy } from '../objects/sentinel.ts';
import { readsShared, writes } from '../permissions/access.ts';
import { list, ptr, str, struct } from '../schema.ts';
import { GenericRequest, GenericResponse, method, queryMeta, queryOptions, writeRequest } from './method.ts';

export const Sentinel_ListPolicies = method('Sentinel.ListPolicies', readsShared('sentinel:read', 'list'), {
  request: GenericRequest,
  reply: struct('SentinelPolicyListResponse', { Policies: list(SentinelPolicy), ...queryMeta }),
});
export const Sentinel_GetPolicy = method('Sentinel.GetPolicy', readsShared('sentinel:read'), {
  request: struct('SentinelPolicySpecificRequest', { Name: str, ...queryOptions }),
  reply: struct('SingleSentinelPolicyResponse', { Policy: ptr(SentinelPolicy), ...queryMeta }),
});
export const Sentinel_UpsertPolicies = method(
  'Sentinel.UpsertPolicies',
  { ...writes('sentinel:write', 'none'), global: 'always' },
  {
    request: struct('SentinelPolicyUpsertRequest', { Policies: list(SentinelPolicy), ...writeRequest }),
    reply: GenericResponse,
  },
);
export const Sentinel_DeletePolicies = method(
  'Sentinel.DeletePolicies',
  { ...writes('sentinel:write', 'none'), global: 'always' },
  {
    request: struct('SentinelPolicyDeleteRequest', { Names: list(str), ...writeRequest }),
    reply: GenericResponse,
  },
);
