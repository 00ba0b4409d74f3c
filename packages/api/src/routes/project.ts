// SPDX-License-Identifier: MPL-2.0

import { JobSpec } from '../objects/job.ts';
import { Operation } from '../objects/operation.ts';
import { Project, ProjectStub, ReleaseOptions } from '../objects/project.ts';
import {
  Project_Control,
  Project_Defaults,
  Project_Down,
  Project_Env,
  Project_Get,
  Project_List,
  Project_MarkImages,
  Project_Release,
  Project_RemoveContainers,
  Project_Rollback,
  Project_Run,
  Project_Scale,
  ServiceRun,
} from '../rpc/project.ts';
import { bool, int, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found } from './forward.ts';
import { body, jobBodyBytes, json, smallBodyBytes, sparseBody } from './route.ts';

/** HTTP route declarations for Compose projects. */
export const projectRoutes = routeGroup('project', {
  list: forward({
    by: Project_List,
    path: '/v1/projects',
    response: json(list(ProjectStub)),
    result: (reply) => reply.Projects ?? [],
  }),
  defaults: forward({
    by: Project_Defaults,
    path: '/v1/projects/defaults',
    response: json(struct('', { ComposeDefaults: str })),
    result: ({ ComposeDefaults }) => ({ ComposeDefaults }),
  }),
  get: forward({
    by: Project_Get,
    path: '/v1/project/:id',
    response: json(Project),
    args: ({ params }) => ({ JobID: params.id }),
    result: (reply) => found(reply.Project, 'project not found'),
  }),
  /** For a pasted file, `Job` is the parsed `JobHCL` of `jobs.convertCompose`, and `Items` are its `Secrets`. */
  release: route({
    by: Project_Release,
    path: '/v1/projects',
    request: sparseBody(struct('', { Job: ptr(JobSpec), Items: map(str), Options: ReleaseOptions })),
    response: json(Operation),
    security: { bodyLimitBytes: jobBodyBytes, rate: 'expensive', audit: 'critical' },
  }),
  rollback: forward({
    by: Project_Rollback,
    path: '/v1/project/:id/rollback',
    request: body(struct('', { Release: uint })),
    response: json(Operation),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, body }) => ({ JobID: params.id, Release: body.Release }),
    result: (reply) => reply.Operation,
  }),
  scale: forward({
    by: Project_Scale,
    path: '/v1/project/:id/scale',
    request: body(struct('', { Counts: map(int) })),
    response: json(Operation),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, body }) => ({ JobID: params.id, Counts: body.Counts }),
    result: (reply) => reply.Operation,
  }),
  env: forward({
    by: Project_Env,
    path: '/v1/project/:id/env',
    request: body(
      struct('', { Items: map(str), Unset: list(str), Undo: opt(uint), IgnoreCopies: opt(bool) }),
    ),
    response: json(Project_Env.reply),
    security: { bodyLimitBytes: jobBodyBytes, audit: 'critical' },
    args: ({ params, body }) => ({ ...body, JobID: params.id }),
    result: (reply) => reply,
  }),
  control: forward({
    by: Project_Control,
    path: '/v1/project/:id/control',
    request: body(struct('', { Action: str, Services: list(str), NoDeps: opt(bool), Resume: opt(bool) })),
    response: json(Operation),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, body }) => ({ ...body, JobID: params.id }),
    result: (reply) => reply.Operation,
  }),
  removeContainers: forward({
    by: Project_RemoveContainers,
    path: '/v1/project/:id/remove-containers',
    request: body(struct('', { Services: list(str) })),
    response: json(struct('', { Services: list(str) })),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, body }) => ({ JobID: params.id, Services: body.Services }),
    result: ({ Services }) => ({ Services }),
  }),
  markImages: route({
    by: Project_MarkImages,
    path: '/v1/project/:id/images',
    request: sparseBody(struct('', { Source: str, Checkout: str, Services: list(str), Job: ptr(JobSpec) })),
    response: json(Project_MarkImages.reply),
    security: { bodyLimitBytes: smallBodyBytes, rate: 'expensive' },
  }),
  run: route({
    by: Project_Run,
    path: '/v1/project/:id/run',
    request: sparseBody(
      struct('', {
        Run: ServiceRun,
        Job: ptr(JobSpec),
        Items: map(str),
        Spans: ReleaseOptions.fields.Spans,
        ClusterValues: ReleaseOptions.fields.ClusterValues,
      }),
    ),
    response: json(Project_Run.reply),
    security: { bodyLimitBytes: jobBodyBytes, rate: 'expensive', audit: 'critical' },
  }),
  down: forward({
    by: Project_Down,
    path: '/v1/project/:id/down',
    request: body(struct('', { Purge: bool, Volumes: bool, KeptVolumes: list(str) })),
    response: json(Operation),
    security: { bodyLimitBytes: smallBodyBytes },
    args: ({ params, body }) => ({ ...body, JobID: params.id }),
    result: (reply) => reply.Operation,
  }),
});
