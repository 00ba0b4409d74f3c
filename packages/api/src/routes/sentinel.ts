// SPDX-License-Identifier: MPL-2.0

import { SentinelPolicy } from '../objects/sentinel.ts';
import {
  Sentinel_DeletePolicies,
  Sentinel_GetPolicy,
  Sentinel_ListPolicies,
  Sentinel_TestPolicy,
  Sentinel_UpsertPolicies,
} from '../rpc/sentinel.ts';
import { list, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { body, json, policyBodyBytes, remove, write } from './route.ts';

/** HTTP route declarations for Sentinel admission policies. */
export const sentinelRoutes = routeGroup('sentinel', {
  list: forward({
    by: Sentinel_ListPolicies,
    path: '/v1/sentinel/policies',
    response: json(list(SentinelPolicy)),
    blocking: true,
    result: (reply) => listed(reply.Policies),
  }),
  get: forward({
    by: Sentinel_GetPolicy,
    path: '/v1/sentinel/policy/:name',
    response: json(SentinelPolicy),
    blocking: true,
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => found(reply.Policy, 'Sentinel policy not found'),
  }),
  put: route({
    by: Sentinel_UpsertPolicies,
    path: '/v1/sentinel/policy/:name',
    request: body(SentinelPolicy),
    security: { bodyLimitBytes: policyBodyBytes },
  }),
  /** Serai extension: runs a policy against a stored job without saving it. `Report` is empty if the job passes. */
  test: forward({
    by: Sentinel_TestPolicy,
    methods: write,
    path: '/v1/sentinel/test',
    request: body(struct('SentinelTestRequest', { Name: str, Policy: str, JobID: str })),
    response: json(struct('SentinelTestResponse', { Report: str })),
    security: { bodyLimitBytes: policyBodyBytes, rate: 'expensive' },
    args: ({ body }) => body,
    result: (reply) => ({ Report: reply.Report }),
    meta: 'none',
  }),
  delete: forward({
    by: Sentinel_DeletePolicies,
    methods: remove,
    path: '/v1/sentinel/policy/:name',
    args: ({ params }) => ({ Names: [params.name] }),
  }),
});
