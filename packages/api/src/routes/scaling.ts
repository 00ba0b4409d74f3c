// SPDX-License-Identifier: MPL-2.0
// Counts of task groups and scaling policies.

import { ScalingPolicy } from '../objects/job.ts';
import { JobScaleStatus, ScalingPolicyListStub } from '../objects/scaling.ts';
import { JobRegisterResponse } from '../rpc/job.ts';
import { Job_Scale, Job_ScaleStatus, Scaling_GetPolicy, Scaling_ListPolicies } from '../rpc/scaling.ts';
import { any, bool, int, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { text } from './query.ts';
import { body, json } from './route.ts';

/** Request body that changes a task group's count, or only records a scaling event if Count is null. */
export const JobScaleBody = struct('', {
  Count: ptr(int),
  Target: map(str),
  Message: str,
  Error: bool,
  Meta: map(any),
  PolicyOverride: bool,
  /** Unless 0, the job is scaled only if it has this modify index. */
  JobModifyIndex: opt(uint),
  /** Whether to refuse a count that gives a volume its second writer, with the reason `unnamed-loss`. Not in Nomad. */
  Guarded: opt(bool),
});

/** HTTP route declarations for job scaling and scaling policies. */
export const scalingRoutes = routeGroup('scaling', {
  jobStatus: forward({
    by: Job_ScaleStatus,
    path: '/v1/job/:id/scale',
    response: json(ptr(JobScaleStatus)),
    blocking: true,
    args: ({ params }) => ({ JobID: params.id }),
    result: (reply) => found(reply.JobScaleStatus, 'job not found'),
  }),
  scaleJob: route({
    by: Job_Scale,
    path: '/v1/job/:id/scale',
    request: body(JobScaleBody),
    response: json(JobRegisterResponse),
  }),
  policies: forward({
    by: Scaling_ListPolicies,
    path: '/v1/scaling/policies',
    query: { job: text, type: text },
    response: json(list(ScalingPolicyListStub)),
    blocking: true,
    args: ({ query }) => ({ Job: query.job ?? '', Type: query.type ?? '' }),
    result: (reply) => listed(reply.Policies),
  }),
  policy: forward({
    by: Scaling_GetPolicy,
    path: '/v1/scaling/policy/:id',
    response: json(ptr(ScalingPolicy)),
    blocking: true,
    args: ({ params }) => ({ ID: params.id }),
    result: (reply) => found(reply.Policy, 'policy not found'),
  }),
});
