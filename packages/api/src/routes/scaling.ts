// SPDX-License-Identifier: MPL-2.0
// Counts of task groups and scaling policies.

import { ScalingPolicy } from '../objects/job.ts';
import { JobScaleStatus, ScalingPolicyListStub } from '../objects/scaling.ts';
import { JobRegisterResponse } from '../rpc/job.ts';
import { Job_Scale, Job_ScaleStatus, Scaling_GetPolicy, Scaling_ListPolicies } from '../rpc/scaling.ts';
import { any, bool, int, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import { text } from './query.ts';
import { body, json, noBody, read, route, type Security, smallBodyBytes, write } from './route.ts';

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
});

const reading: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const blockingRead = {
  methods: read,
  request: noBody,
  blocking: true,
  paginated: false,
} as const;

/** HTTP route declarations for job scaling and scaling policies. */
export const scalingRoutes = {
  jobStatus: route({
    ...blockingRead,
    name: 'scaling.job-status',
    by: Job_ScaleStatus,
    path: '/v1/job/:id/scale',
    query: {},
    response: json(ptr(JobScaleStatus)),
    security: reading,
  }),
  scaleJob: route({
    name: 'scaling.scale-job',
    by: Job_Scale,
    methods: write,
    path: '/v1/job/:id/scale',
    query: {},
    request: body(JobScaleBody),
    response: json(JobRegisterResponse),
    blocking: false,
    paginated: false,
    security: {
      callers: 'user',
      bodyLimitBytes: smallBodyBytes,
      rate: 'write',
      audit: 'write',
    },
  }),
  policies: route({
    ...blockingRead,
    name: 'scaling.policies',
    by: Scaling_ListPolicies,
    path: '/v1/scaling/policies',
    query: { job: text, type: text },
    response: json(list(ScalingPolicyListStub)),
    security: reading,
  }),
  policy: route({
    ...blockingRead,
    name: 'scaling.policy',
    by: Scaling_GetPolicy,
    path: '/v1/scaling/policy/:id',
    query: {},
    response: json(ptr(ScalingPolicy)),
    security: reading,
  }),
} as const;
