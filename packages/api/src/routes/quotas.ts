// SPDX-License-Identifier: MPL-2.0

import { QuotaSpec, QuotaUsage } from '../objects/quota.ts';
import {
  Quota_DeleteQuotaSpecs,
  Quota_GetQuotaSpec,
  Quota_GetQuotaUsage,
  Quota_ListQuotaSpecs,
  Quota_ListQuotaUsages,
  Quota_UpsertQuotaSpecs,
} from '../rpc/quota.ts';
import { list } from '../schema.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  write,
} from './route.ts';

const reading = { methods: read, query: {}, request: noBody, blocking: true, paginated: false } as const;
const changing = { methods: write, query: {}, blocking: false, paginated: false } as const;

const reads: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const writes: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'write',
};
const puts = { ...changing, request: body(QuotaSpec), response: emptyResponse, security: writes } as const;

/** HTTP route declarations for resource quotas and their usage. */
export const quotaRoutes = {
  list: route({
    ...reading,
    name: 'quotas.list',
    by: Quota_ListQuotaSpecs,
    path: '/v1/quotas',
    response: json(list(QuotaSpec)),
    security: reads,
  }),
  get: route({
    ...reading,
    name: 'quotas.get',
    by: Quota_GetQuotaSpec,
    path: '/v1/quota/:name',
    response: json(QuotaSpec),
    security: reads,
  }),
  create: route({ ...puts, name: 'quotas.create', by: Quota_UpsertQuotaSpecs, path: '/v1/quota' }),
  put: route({ ...puts, name: 'quotas.put', by: Quota_UpsertQuotaSpecs, path: '/v1/quota/:name' }),
  delete: route({
    ...changing,
    name: 'quotas.delete',
    by: Quota_DeleteQuotaSpecs,
    methods: remove,
    path: '/v1/quota/:name',
    request: noBody,
    response: emptyResponse,
    security: { ...writes, bodyLimitBytes: 0 },
  }),
  usages: route({
    ...reading,
    name: 'quotas.usages',
    by: Quota_ListQuotaUsages,
    path: '/v1/quota-usages',
    response: json(list(QuotaUsage)),
    security: reads,
  }),
  usage: route({
    ...reading,
    name: 'quotas.usage',
    by: Quota_GetQuotaUsage,
    path: '/v1/quota/usage/:name',
    response: json(QuotaUsage),
    security: reads,
  }),
} as const;
