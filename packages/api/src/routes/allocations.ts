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
import { route, routeGroup } from './declare.ts';
import { forward, found, listed } from './forward.ts';
import { flag, flagOn, text } from './query.ts';
import { body, json, optionalBody, remove, smallBodyBytes } from './route.ts';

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

/** HTTP route declarations for allocations. */
export const allocationRoutes = routeGroup('allocations', {
  list: forward({
    by: Alloc_List,
    path: '/v1/allocations',
    query: { resources: flag, task_states: flagOn, sort: text },
    response: json(list(AllocListStub)),
    blocking: true,
    paginated: true,
    args: ({ query }) => ({
      Fields: { Resources: query.resources, TaskStates: query.task_states },
      Sort: query.sort ?? '',
    }),
    result: (reply) => listed(reply.Allocations),
  }),
  get: route({
    by: Alloc_GetAlloc,
    path: '/v1/allocation/:id',
    response: json(Allocation),
    blocking: true,
  }),
  stop: forward({
    by: Alloc_Stop,
    path: '/v1/allocation/:id/stop',
    query: { no_shutdown_delay: flag, reschedule: flag },
    response: json(Alloc_Stop.reply),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, query }) => ({
      AllocID: params.id,
      NoShutdownDelay: query.no_shutdown_delay,
      Reschedule: query.reschedule,
    }),
  }),
});

/** HTTP route declarations for scheduler evaluations. */
export const evaluationRoutes = routeGroup('evaluations', {
  list: route({
    by: Eval_List,
    path: '/v1/evaluations',
    query: { status: text, job: text, sort: text },
    response: json(list(Evaluation)),
    blocking: true,
    paginated: true,
  }),
  delete: route({
    by: Eval_Delete,
    methods: remove,
    path: '/v1/evaluations',
    request: body(EvalDeleteBody),
    response: json(Eval_Delete.reply),
    // 7,281 ids of 36 characters with their quotes and commas
    security: { bodyLimitBytes: 8 * smallBodyBytes },
  }),
  count: forward({
    by: Eval_Count,
    path: '/v1/evaluations/count',
    response: json(Eval_Count.reply),
    blocking: true,
    paginated: true,
  }),
  get: forward({
    by: Eval_GetEval,
    path: '/v1/evaluation/:id',
    query: { related: flag },
    response: json(Evaluation),
    blocking: true,
    args: ({ params, query }) => ({ EvalID: params.id, IncludeRelated: query.related }),
    result: (reply) => found(reply.Eval, 'eval not found'),
  }),
  allocations: forward({
    by: Eval_Allocations,
    path: '/v1/evaluation/:id/allocations',
    response: json(list(AllocListStub)),
    blocking: true,
    args: ({ params }) => ({ EvalID: params.id, IncludeRelated: false }),
    result: (reply) => listed(reply.Allocations),
  }),
});

/** HTTP route declarations for deployments. */
export const deploymentRoutes = routeGroup('deployments', {
  list: forward({
    by: Deployment_List,
    path: '/v1/deployments',
    response: json(list(Deployment)),
    blocking: true,
    paginated: true,
    result: (reply) => listed(reply.Deployments),
  }),
  get: forward({
    by: Deployment_GetDeployment,
    path: '/v1/deployment/:id',
    response: json(Deployment),
    blocking: true,
    args: ({ params }) => ({ DeploymentID: params.id }),
    result: (reply) => found(reply.Deployment, 'deployment not found'),
  }),
  allocations: forward({
    by: Deployment_Allocations,
    path: '/v1/deployment/allocations/:id',
    response: json(list(AllocListStub)),
    blocking: true,
    args: ({ params }) => ({ DeploymentID: params.id }),
    result: (reply) => listed(reply.Allocations),
  }),
  fail: forward({
    by: Deployment_Fail,
    path: '/v1/deployment/fail/:id',
    request: optionalBody(DeploymentFailBody),
    response: json(DeploymentUpdateResponse),
    args: ({ params }) => ({ DeploymentID: params.id }),
  }),
  pause: route({
    by: Deployment_Pause,
    path: '/v1/deployment/pause/:id',
    request: body(DeploymentPauseBody),
    response: json(DeploymentUpdateResponse),
  }),
  promote: route({
    by: Deployment_Promote,
    path: '/v1/deployment/promote/:id',
    request: body(DeploymentPromoteBody),
    response: json(DeploymentUpdateResponse),
  }),
  unblock: route({
    by: Deployment_Unblock,
    path: '/v1/deployment/unblock/:id',
    request: body(DeploymentUnblockBody),
    response: json(DeploymentUpdateResponse),
  }),
  setHealth: route({
    by: Deployment_SetAllocHealth,
    path: '/v1/deployment/allocation-health/:id',
    request: body(DeploymentHealthBody),
    response: json(DeploymentUpdateResponse),
  }),
});
