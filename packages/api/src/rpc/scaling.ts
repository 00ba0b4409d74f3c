// SPDX-License-Identifier: MPL-2.0
// Counts of task groups: changing one, and the policies that say how an autoscaler may.

import { ScalingPolicy } from '../objects/job.ts';
import { JobScaleStatus, ScalingPolicyListStub } from '../objects/scaling.ts';
import { lists, reads, readsObject, writes } from '../permissions/access.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { any, bool, int, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import { JobRegisterResponse } from './job.ts';
import { method, queryMeta, queryOptions, writeRequest } from './method.ts';

/**
 * Scales a task group. Target has `Group`, and optionally `Job` and `Namespace`. Without a Count, only an event is
 * recorded.
 */
export const Job_Scale = method('Job.Scale', writes(anyOf('scale-job', 'submit-job')), {
  request: struct('JobScaleRequest', {
    JobID: str,
    Target: map(str),
    Count: ptr(int),
    Message: str,
    Error: bool,
    Meta: map(any),
    PolicyOverride: bool,
    /** Unless 0, the job is scaled only if it has this modify index. */
    JobModifyIndex: opt(uint),
    /** Whether to refuse a count that gives a volume its second writer, with the reason `unnamed-loss`. Not in Nomad. */
    Guarded: opt(bool),
    ...writeRequest,
  }),
  reply: JobRegisterResponse,
});
/** RPC that returns the counts and scaling history of a job's task groups. */
export const Job_ScaleStatus = method('Job.ScaleStatus', reads(anyOf('read-job-scaling', 'read-job')), {
  request: struct('JobScaleStatusRequest', { JobID: str, ...queryOptions }),
  reply: struct('JobScaleStatusResponse', { JobScaleStatus: ptr(JobScaleStatus), ...queryMeta }),
});
/** RPC that lists autoscaling policies, optionally by job or type. */
export const Scaling_ListPolicies = method(
  'Scaling.ListPolicies',
  lists(anyOf('list-scaling-policies', allOf('list-jobs', 'read-job'))),
  {
    request: struct('ScalingPolicyListRequest', { Job: str, Type: str, ...queryOptions }),
    reply: struct('ScalingPolicyListResponse', { Policies: list(ScalingPolicyListStub), ...queryMeta }),
  },
);
/** RPC that returns one autoscaling policy by ID. */
export const Scaling_GetPolicy = method(
  'Scaling.GetPolicy',
  readsObject(anyOf('read-scaling-policy', allOf('list-jobs', 'read-job'))),
  {
    request: struct('ScalingPolicySpecificRequest', { ID: str, ...queryOptions }),
    reply: struct('SingleScalingPolicyResponse', { Policy: ptr(ScalingPolicy), ...queryMeta }),
  },
);
