// SPDX-License-Identifier: MPL-2.0
// Quota.*: limits of namespaces, and what is used of them.

import { QuotaSpec, QuotaUsage } from '../objects/quota.ts';
import { readsShared, writes } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { list, ptr, str, struct } from '../schema.ts';
import { GenericRequest, GenericResponse, method, queryMeta, queryOptions, writeRequest } from './method.ts';

const QuotaSpecificRequest = struct('QuotaSpecificRequest', { Name: str, ...queryOptions });

export const Quota_ListQuotaSpecs = method(
  'Quota.ListQuotaSpecs',
  readsShared(anyOf('quota:read', 'quota_user'), 'list'),
  {
    request: GenericRequest,
    reply: struct('QuotaSpecListResponse', { Quotas: list(QuotaSpec), ...queryMeta }),
  },
);
export const Quota_GetQuotaSpec = method(
  'Quota.GetQuotaSpec',
  readsShared(anyOf('quota:read', 'quota_user')),
  {
    request: QuotaSpecificRequest,
    reply: struct('SingleQuotaSpecResponse', { Quota: ptr(QuotaSpec), ...queryMeta }),
  },
);
export const Quota_UpsertQuotaSpecs = method(
  'Quota.UpsertQuotaSpecs',
  { ...writes('quota:write', 'none'), global: 'always' },
  {
    request: struct('QuotaSpecUpsertRequest', { Quotas: list(QuotaSpec), ...writeRequest }),
    reply: GenericResponse,
  },
);
export const Quota_DeleteQuotaSpecs = method(
  'Quota.DeleteQuotaSpecs',
  { ...writes('quota:write', 'none'), global: 'always' },
  {
    request: struct('QuotaSpecDeleteRequest', { Names: list(str), ...writeRequest }),
    reply: GenericResponse,
  },
);
export const Quota_ListQuotaUsages = method(
  'Quota.ListQuotaUsages',
  readsShared(anyOf('quota:read', 'quota_user'), 'list'),
  {
    request: GenericRequest,
    reply: struct('QuotaUsageListResponse', { Usages: list(QuotaUsage), ...queryMeta }),
  },
);
export const Quota_GetQuotaUsage = method(
  'Quota.GetQuotaUsage',
  readsShared(anyOf('quota:read', 'quota_user')),
  {
    request: QuotaSpecificRequest,
    reply: struct('SingleQuotaUsageResponse', { Usage: ptr(QuotaUsage), ...queryMeta }),
  },
);
