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
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { body, json, remove } from './route.ts';

/** HTTP route declarations for resource quotas and their usage. */
export const quotaRoutes = routeGroup('quotas', {
  list: forward({
    by: Quota_ListQuotaSpecs,
    path: '/v1/quotas',
    response: json(list(QuotaSpec)),
    blocking: true,
    result: (reply) => listed(reply.Quotas),
  }),
  get: forward({
    by: Quota_GetQuotaSpec,
    path: '/v1/quota/:name',
    response: json(QuotaSpec),
    blocking: true,
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Quota, 'quota not found'),
  }),
  create: route({ by: Quota_UpsertQuotaSpecs, path: '/v1/quota', request: body(QuotaSpec) }),
  put: route({ by: Quota_UpsertQuotaSpecs, path: '/v1/quota/:name', request: body(QuotaSpec) }),
  delete: forward({
    by: Quota_DeleteQuotaSpecs,
    methods: remove,
    path: '/v1/quota/:name',
    args: ({ params }) => ({ Names: [params.name] }),
  }),
  usages: forward({
    by: Quota_ListQuotaUsages,
    path: '/v1/quota-usages',
    response: json(list(QuotaUsage)),
    blocking: true,
    result: (reply) => listed(reply.Usages),
  }),
  usage: forward({
    by: Quota_GetQuotaUsage,
    path: '/v1/quota/usage/:name',
    response: json(QuotaUsage),
    blocking: true,
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Usage, 'quota not found'),
  }),
});
