// SPDX-License-Identifier: MPL-2.0
// Project.*: Compose projects. Each change starts an operation, and those of one project take turns.

import { Job } from '../objects/job.ts';
import { Operation } from '../objects/operation.ts';
import { Project, ProjectStub, ReleaseOptions } from '../objects/project.ts';
import { lists, reads, writes } from '../permissions/access.ts';
import { allOf, anyOf } from '../permissions/requirement.ts';
import { bool, int, list, map, opt, ptr, str, struct, uint } from '../schema.ts';
import { GenericRequest, method, queryMeta, queryOptions, writeMeta, writeRequest } from './method.ts';
import { OperationResponse } from './operation.ts';

/** RPC that lists the Compose projects. */
export const Project_List = method('Project.List', lists('read-job'), {
  request: GenericRequest,
  reply: struct('ProjectListResponse', { Projects: list(ProjectStub), ...queryMeta }),
});
/** RPC that returns a project with its releases, but without the values of its environment. */
export const Project_Get = method('Project.Get', reads('read-job'), {
  request: struct('ProjectRequest', { JobID: str, ...queryOptions }),
  reply: struct('SingleProjectResponse', { Project: ptr(Project), ...queryMeta }),
});
/** RPC without which the previous release's CLI rejects `x-serai-mount`. `ComposeDefaults` is always ''. */
export const Project_Defaults = method('Project.Defaults', reads('read-job'), {
  request: GenericRequest,
  reply: struct('ProjectDefaultsResponse', { ComposeDefaults: str, ...queryMeta }),
});
/** RPC that releases a converted Compose file. The servers store its `Items` in the job's variable. */
export const Project_Release = method('Project.Release', writes(anyOf('submit-job', 'register-job')), {
  request: struct('ProjectReleaseRequest', {
    Job: ptr(Job),
    Items: map(str),
    Options: ReleaseOptions,
    ...writeRequest,
  }),
  reply: OperationResponse,
});
/** RPC that goes back to a successful release, or with 0 to the latest one that differs from the current one. */
export const Project_Rollback = method('Project.Rollback', writes(anyOf('submit-job', 'revert-job')), {
  request: struct('ProjectRollbackRequest', { JobID: str, Release: uint, ...writeRequest }),
  reply: OperationResponse,
});
/** RPC that sets the number of replicas of services. */
export const Project_Scale = method('Project.Scale', writes(anyOf('scale-job', 'submit-job')), {
  request: struct('ProjectScaleRequest', { JobID: str, Counts: map(int), ...writeRequest }),
  reply: OperationResponse,
});
/** RPC that sets values by name, or returns them to those of the files. The caller must be able to read and write the job's variable. */
export const Project_Env = method('Project.Env', writes('read-job'), {
  request: struct('ProjectEnvRequest', {
    JobID: str,
    Items: map(str),
    Unset: list(str),
    /** The number of the current release, to undo that edit of the environment instead. */
    Undo: opt(uint),
    /** Changes the names although other values happen to contain their present ones. */
    IgnoreCopies: opt(bool),
    ...writeRequest,
  }),
  /** There is no operation if nothing has to be rolled out, or only a release can do that. */
  reply: struct('ProjectEnvResponse', { Operation: ptr(Operation), NeedsRelease: opt(bool), ...writeMeta }),
});
/** RPC that does `stop`, `start` or `restart` to services, or without any to all. */
export const Project_Control = method('Project.Control', writes('submit-job'), {
  request: struct('ProjectControlRequest', {
    JobID: str,
    Action: str,
    Services: list(str),
    /** Keeps a restart from the services that depend on these with `restart: true`. */
    NoDeps: opt(bool),
    /** Lets a start of all services also start a project that is down. */
    Resume: opt(bool),
    ...writeRequest,
  }),
  reply: OperationResponse,
});
/** RPC that removes the stopped containers of services, or without any of all. It returns the services that had some. */
export const Project_RemoveContainers = method('Project.RemoveContainers', writes('submit-job'), {
  request: struct('ProjectRemoveContainersRequest', { JobID: str, Services: list(str), ...writeRequest }),
  reply: struct('ProjectRemoveContainersResponse', { Services: list(str), ...writeMeta }),
});
/** RPC that records that services have a newer image, from a `pull` or a `build`, until their next release. */
export const Project_MarkImages = method('Project.MarkImages', writes('submit-job'), {
  request: struct('ProjectMarkImagesRequest', {
    JobID: str,
    Source: str,
    /** Identifies the machine and directory of the project's files. */
    Checkout: str,
    /** Nodes first pull the images that this job pins. If one fails, nothing is recorded. The job is not stored. */
    Job: ptr(Job),
    Services: list(str),
    ...writeRequest,
  }),
  reply: struct('ProjectMarkImagesResponse', writeMeta),
});
/** What a one-off run changes about a Compose service. Empty values change nothing. */
export const ServiceRun = struct('ServiceRun', {
  Service: str,
  Command: list(str),
  Entrypoint: list(str),
  Env: map(str),
  User: str,
  WorkDir: str,
  /** Whether the caller will attach to the container's standard streams, and whether those are a terminal. */
  Attach: bool,
  Tty: bool,
  /** Whether nothing runs if the caller can't attach. The reply then has no `JobID`. */
  MustAttach: bool,
  /** Whether the image's tag is pulled again. */
  Pull: bool,
  /** `rw` or `ro`. Without it, only the service's own command gets a running instance's volumes read-only. */
  VolumeAccess: str,
});
/** RPC that runs a service once: that of the current release, or else of `Job` and `Items`, which are as for a release. */
export const Project_Run = method('Project.Run', writes(allOf('submit-job', 'read-job')), {
  request: struct('ProjectRunRequest', {
    JobID: str,
    Run: ServiceRun,
    Job: ptr(Job),
    Items: map(str),
    Spans: ReleaseOptions.fields.Spans,
    ClusterValues: ReleaseOptions.fields.ClusterValues,
    ...writeRequest,
  }),
  reply: struct('ProjectRunResponse', {
    JobID: str,
    Task: str,
    EvalID: str,
    IsAttached: bool,
    Warnings: str,
    ...writeMeta,
  }),
});
/** RPC that stops a project. `Purge` also deletes all that it owns, and `Volumes` only its named and anonymous volumes. */
export const Project_Down = method(
  'Project.Down',
  writes(anyOf('submit-job', 'deregister-job', 'purge-job')),
  {
    request: struct('ProjectDownRequest', {
      JobID: str,
      Purge: bool,
      Volumes: bool,
      /** The names of host volumes that stay. A purge still deletes those that hold only uploaded files. */
      KeptVolumes: list(str),
      ...writeRequest,
    }),
    reply: OperationResponse,
  },
);
