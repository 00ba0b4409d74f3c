// SPDX-License-Identifier: MPL-2.0
// Deployment.*: progress of rolling updates.

import { Deployment } from '../objects/deployment.ts';
import { lists, readsObject, writes } from '../permissions/access.ts';
import { anyOf } from '../permissions/requirement.ts';
import { bool, list, ptr, type Static, str, struct, uint } from '../schema.ts';
import { AllocListResponse } from './alloc.ts';
import { GenericRequest, method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';

const DeploymentSpecificRequest = struct('DeploymentSpecificRequest', {
  DeploymentID: str,
  ...queryOptions,
});
/** The RPC reply that lists job deployments. */
export const DeploymentListResponse = struct('DeploymentListResponse', {
  Deployments: list(Deployment),
  ...queryMeta,
});
export interface DeploymentListResponse extends Static<typeof DeploymentListResponse> {}

/** The RPC reply to a change of a deployment, with the evaluation that it created and any job version reverted to. */
export const DeploymentUpdateResponse = struct('DeploymentUpdateResponse', {
  EvalID: str,
  EvalCreateIndex: uint,
  DeploymentModifyIndex: uint,
  RevertedJobVersion: ptr(uint),
  ...writeMeta,
});
export interface DeploymentUpdateResponse extends Static<typeof DeploymentUpdateResponse> {}

/** RPC that lists job deployments. */
export const Deployment_List = method('Deployment.List', lists('read-job'), {
  request: GenericRequest,
  reply: DeploymentListResponse,
});
/** RPC that returns one job deployment by ID. */
export const Deployment_GetDeployment = method('Deployment.GetDeployment', readsObject('read-job'), {
  request: DeploymentSpecificRequest,
  reply: struct('SingleDeploymentResponse', { Deployment: ptr(Deployment), ...queryMeta }),
});
/** RPC that lists a deployment's allocations. */
export const Deployment_Allocations = method('Deployment.Allocations', readsObject('read-job'), {
  request: DeploymentSpecificRequest,
  reply: AllocListResponse,
});
/** RPC that manually marks a deployment's allocations healthy or unhealthy. */
export const Deployment_SetAllocHealth = method(
  'Deployment.SetAllocHealth',
  writes(anyOf('submit-job', 'set-alloc-health-deployment'), 'object'),
  {
    request: struct('DeploymentAllocHealthRequest', {
      DeploymentID: str,
      HealthyAllocationIDs: list(str),
      UnhealthyAllocationIDs: list(str),
      ...writeRequest,
    }),
    reply: DeploymentUpdateResponse,
  },
);
/** RPC that marks a deployment as failed. */
export const Deployment_Fail = method(
  'Deployment.Fail',
  writes(anyOf('submit-job', 'fail-deployment'), 'object'),
  {
    request: struct('DeploymentFailRequest', { DeploymentID: str, ...writeRequest }),
    reply: DeploymentUpdateResponse,
  },
);
/** RPC that pauses or resumes a deployment. */
export const Deployment_Pause = method(
  'Deployment.Pause',
  writes(anyOf('submit-job', 'pause-deployment'), 'object'),
  {
    request: struct('DeploymentPauseRequest', { DeploymentID: str, Pause: bool, ...writeRequest }),
    reply: DeploymentUpdateResponse,
  },
);
/** Unblocks a multi-region deployment that is waiting for other regions. */
export const Deployment_Unblock = method(
  'Deployment.Unblock',
  writes(anyOf('submit-job', 'unblock-deployment'), 'object'),
  {
    request: struct('DeploymentUnblockRequest', { DeploymentID: str, ...writeRequest }),
    reply: DeploymentUpdateResponse,
  },
);
/** RPC that promotes a deployment's canaries. */
export const Deployment_Promote = method(
  'Deployment.Promote',
  writes(anyOf('submit-job', 'promote-deployment'), 'object'),
  {
    request: struct('DeploymentPromoteRequest', {
      DeploymentID: str,
      All: bool,
      Groups: list(str),
      ...writeRequest,
    }),
    reply: DeploymentUpdateResponse,
  },
);
