// SPDX-License-Identifier: MPL-2.0
// Routes of allocations, evaluations and deployments.

import { Allocation, AllocListStub } from '../objects/allocation.ts';
import { Deployment } from '../objects/deployment.ts';
import { Evaluation } from '../objects/evaluation.ts';
import { Alloc_GetAlloc, Alloc_List, Alloc_Stop } from '../rpc/alloc.ts';
import {
  Deployment_Allocations,
  Deployment_Fail,
  Deployment_GetDeployment,
  Deployment_List,
  Deployment_Pause,
  Deployment_Promote,
  Deployment_SetAllocHealth,
  Deployment_Unblock,
  DeploymentUpdateResponse,
} from '../rpc/deployment.ts';
import { Eval_Allocations, Eval_Count, Eval_Delete, Eval_GetEval, Eval_List } from '../rpc/eval.ts';
import { bool, list, str, struct } from '../schema.ts';
import { flag, flagOn, text } from './query.ts';
import {
  body,
  json,
  noBody,
  optionalBody,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
  write,
} from './route.ts';

/** Request body that deletes scheduler evaluations, selected by ID or by a filter. */
export const EvalDeleteBody = struct('', { EvalIDs: list(str), Filter: str });
/** Request body that pauses or resumes a deployment. */
export const DeploymentPauseBody = struct('', { DeploymentID: str, Pause: bool });
/** Request body that unblocks a multiregion deployment that is waiting for other regions. */
export const DeploymentUnblockBody = struct('', { DeploymentID: str });
/** Request body that promotes a deployment's canaries, in all task groups or in the named ones. */
export const DeploymentPromoteBody = struct('', { DeploymentID: str, All: bool, Groups: list(str) });
/** Request body that marks a deployment's allocations healthy or unhealthy. */
export const DeploymentHealthBody = struct('', {
  DeploymentID: str,
  HealthyAllocationIDs: list(str),
  UnhealthyAllocationIDs: list(str),
});
const DeploymentFailBody = struct('', { DeploymentID: str });

const readJob: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const change: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'write',
};
const reading = {
  methods: read,
  request: noBody,
  blocking: true,
  paginated: false,
  security: readJob,
} as const;

/** HTTP route declarations for allocations. */
export const allocationRoutes = {
  list: route({
    ...reading,
    name: 'allocations.list',
    by: Alloc_List,
    path: '/v1/allocations',
    query: { resources: flag, task_states: flagOn, sort: text },
    response: json(list(AllocListStub)),
    paginated: true,
  }),
  get: route({
    ...reading,
    name: 'allocations.get',
    by: Alloc_GetAlloc,
    path: '/v1/allocation/:id',
    query: {},
    response: json(Allocation),
  }),
  stop: route({
    name: 'allocations.stop',
    by: Alloc_Stop,
    methods: write,
    path: '/v1/allocation/:id/stop',
    query: { no_shutdown_delay: flag, reschedule: flag },
    request: noBody,
    response: json(Alloc_Stop.reply),
    blocking: false,
    paginated: false,
    security: change,
  }),
} as const;

/** HTTP route declarations for scheduler evaluations. */
export const evaluationRoutes = {
  list: route({
    ...reading,
    name: 'evaluations.list',
    by: Eval_List,
    path: '/v1/evaluations',
    query: { status: text, job: text, sort: text },
    response: json(list(Evaluation)),
    paginated: true,
  }),
  delete: route({
    name: 'evaluations.delete',
    by: Eval_Delete,
    methods: remove,
    path: '/v1/evaluations',
    query: {},
    request: body(EvalDeleteBody),
    response: json(Eval_Delete.reply),
    blocking: false,
    paginated: false,
    // 7,281 ids of 36 characters with their quotes and commas
    security: { ...change, bodyLimitBytes: 8 * smallBodyBytes },
  }),
  count: route({
    ...reading,
    name: 'evaluations.count',
    by: Eval_Count,
    path: '/v1/evaluations/count',
    query: {},
    response: json(Eval_Count.reply),
    paginated: true,
  }),
  get: route({
    ...reading,
    name: 'evaluations.get',
    by: Eval_GetEval,
    path: '/v1/evaluation/:id',
    query: { related: flag },
    response: json(Evaluation),
  }),
  allocations: route({
    ...reading,
    name: 'evaluations.allocations',
    by: Eval_Allocations,
    path: '/v1/evaluation/:id/allocations',
    query: {},
    response: json(list(AllocListStub)),
  }),
} as const;

const update = {
  methods: write,
  query: {},
  response: json(DeploymentUpdateResponse),
  blocking: false,
  paginated: false,
  security: change,
} as const;

/** HTTP route declarations for deployments. */
export const deploymentRoutes = {
  list: route({
    ...reading,
    name: 'deployments.list',
    by: Deployment_List,
    path: '/v1/deployments',
    query: {},
    response: json(list(Deployment)),
    paginated: true,
  }),
  get: route({
    ...reading,
    name: 'deployments.get',
    by: Deployment_GetDeployment,
    path: '/v1/deployment/:id',
    query: {},
    response: json(Deployment),
  }),
  allocations: route({
    ...reading,
    name: 'deployments.allocations',
    by: Deployment_Allocations,
    path: '/v1/deployment/allocations/:id',
    query: {},
    response: json(list(AllocListStub)),
  }),
  fail: route({
    ...update,
    name: 'deployments.fail',
    by: Deployment_Fail,
    path: '/v1/deployment/fail/:id',
    request: optionalBody(DeploymentFailBody),
  }),
  pause: route({
    ...update,
    name: 'deployments.pause',
    by: Deployment_Pause,
    path: '/v1/deployment/pause/:id',
    request: body(DeploymentPauseBody),
  }),
  promote: route({
    ...update,
    name: 'deployments.promote',
    by: Deployment_Promote,
    path: '/v1/deployment/promote/:id',
    request: body(DeploymentPromoteBody),
  }),
  unblock: route({
    ...update,
    name: 'deployments.unblock',
    by: Deployment_Unblock,
    path: '/v1/deployment/unblock/:id',
    request: body(DeploymentUnblockBody),
  }),
  setHealth: route({
    ...update,
    name: 'deployments.set-health',
    by: Deployment_SetAllocHealth,
    path: '/v1/deployment/allocation-health/:id',
    request: body(DeploymentHealthBody),
  }),
} as const;
