// SPDX-License-Identifier: MPL-2.0
import { ApplyRequest, ApplyResult } from '../objects/apply.ts';
import { Apply_Run } from '../rpc/apply.ts';
import { body, json, route, write } from './route.ts';

/** Maximum size in bytes of all objects of one `serai apply` or Git source, as JSON with the jobs' source text. */
export const maxApplyBytes = 16 * 1024 * 1024;

const plain = { query: {}, blocking: false, paginated: false } as const;

/** HTTP route declarations for declarative configuration. */
export const applyRoutes = {
  run: route({
    ...plain,
    name: 'apply.run',
    by: Apply_Run,
    methods: write,
    path: '/v1/apply',
    request: body(ApplyRequest),
    response: json(ApplyResult),
    security: { callers: 'user', bodyLimitBytes: maxApplyBytes, rate: 'write', audit: 'write' },
  }),
} as const;
