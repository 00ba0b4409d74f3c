// SPDX-License-Identifier: MPL-2.0
// Compose projects and their releases. A project has the ID of its job. Not in Nomad.

import { bool, int, list, map, opt, ptr, type Static, str, struct, uint } from '../schema.ts';

/** One release of a project. Scaling, stopping and starting it again are not releases. */
export const ProjectRelease = struct('ProjectRelease', {
  Number: uint,
  /** `release`, `rollback`, or `environment` for an edit of the project's variable. */
  Kind: str,
  /** `running`, `successful`, `failed`, `canceled`, or `superseded` if another job version came before its result. */
  Status: str,
  /** Why it failed. */
  Error: str,
  /** The name of the token that started it, if known. */
  By: str,
  /** When it began, in Unix nanoseconds. */
  Time: int,
  /** The Git commit of its files, if known. It ends in `-dirty` if they had uncommitted changes. */
  Commit: str,
  /** Such as `web: new image`. Never contains a value of the environment. */
  Changes: list(str),
  /** Its allocations have this job version. */
  JobVersion: uint,
  /** Empty if the job was registered or reverted directly. The operation may have been deleted since. */
  OperationID: str,
  /** Empty once the deployment has been garbage-collected. */
  DeploymentID: str,
  CanRollBack: bool,
  /** For the current release, if it is an edit of the environment: the names that undoing it changes back. */
  UndoNames: opt(list(str)),
  /** Describes the data that a rollback to it would leave behind. */
  LeftData: opt(list(str)),
});
export interface ProjectRelease extends Static<typeof ProjectRelease> {}

/** A run that a service's schedule has started. */
const ScheduledRun = struct('ScheduledRun', {
  JobID: str,
  /** In Unix nanoseconds. */
  Time: int,
  /** `pending`, `running`, `succeeded`, `failed` or `stopped`. */
  Status: str,
  Allocation: str,
  Node: str,
});

/** The `x-serai-schedule` of a service, with its last and next run. */
export const ServiceSchedule = struct('ServiceSchedule', {
  Cron: str,
  TimeZone: str,
  LastRun: opt(ScheduledRun),
  /** In Unix nanoseconds, or 0 if there is none. */
  NextRun: int,
  /** Why the next run has not started although it is due, or ''. */
  Waiting: str,
});
export interface ServiceSchedule extends Static<typeof ServiceSchedule> {}

/** A service of a project. */
export const ProjectService = struct('ProjectService', {
  Name: str,
  /** Its own name, unless it shares the network of another service. */
  Group: str,
  Image: str,
  Count: int,
  Running: int,
  /** The running instances that may get traffic. */
  Ready: int,
  /** The instances that have exited with 0 and are not restarted. */
  Completed: int,
  /** The instances that have crashed, and have not become healthy in their release. */
  Crashing: int,
  RunsOnce: bool,
  /** Whether `compose stop` has stopped it. Its count is 0 then. */
  IsStopped: opt(bool),
  /** Whether its running containers, with their files outside volumes, outlast a stop or restart. */
  KeepsContainers: opt(bool),
  Schedule: opt(ServiceSchedule),
  /** Why it can't have several instances, or ''. */
  ScalingProblem: str,
  /** Its published ports, as `ip:port`. */
  Addresses: list(str),
  /** For each of those that was closed when its instance was created: a sentence with the command that opens it, and that instance's index. */
  ClosedPorts: opt(list(struct('ClosedPort', { Text: str, CreateIndex: uint }))),
  /**
   * `healthy`, `starting`, `degraded` (it serves, but some requests fail, or an instance fails or is missing), `crashing`,
   * `unhealthy` (a check fails, and no instance serves), `failing` (its checks pass, but all requests of a route fail),
   * `down` (unplaced, lost or given up), `stopped`, `completed` or `scheduled`.
   */
  Status: opt(str),
  /** The cause of its problem in one phrase, such as `exit code 1`. */
  StatusReason: opt(str),
  /** When its problem began, in Unix nanoseconds. */
  StatusSince: opt(int),
  /** The number of its recent crashes. */
  Restarts: opt(int),
});
export interface ProjectService extends Static<typeof ProjectService> {}

/** Where the data of one mount is. */
export const ProjectVolume = struct('ProjectVolume', {
  Service: str,
  /** The path in the container. */
  Target: str,
  /** `host` for a host volume, `docker` for a Docker volume, or `path` for a directory of the node. */
  Kind: str,
  /** The volume's name, without the index of a replica, or the path. */
  Source: str,
  /** The host name that the service is constrained to, or ''. */
  Host: str,
  /** The IDs of the host volumes, if the caller may read them. */
  VolumeIDs: list(str),
});
export interface ProjectVolume extends Static<typeof ProjectVolume> {}

/** An item of a project's variable, without its value. */
export const ProjectItem = struct('ProjectItem', {
  /** Its key in the variable, such as `web__API_KEY`. */
  Key: str,
  /** The environment variable or secret, such as `API_KEY`. */
  Name: str,
  Services: list(str),
  /** `live`, `pending` until its value has been rolled out, or `unused` if no service reads it. */
  State: str,
  /** Whether it was changed in the cluster, and so differs from the project's files. */
  IsEdited: bool,
  /** Whether it stands for an argument or a label that no name in `.env` is known to have filled. */
  IsLiteralWord: opt(bool),
  /** Changes with its value, but tells nothing about it. */
  Revision: opt(str),
});
export interface ProjectItem extends Static<typeof ProjectItem> {}

/** The part of an item's value that a name in `.env` has filled, in UTF-16 code units. */
export const ValueSpan = struct('ValueSpan', { Name: str, Start: uint, End: uint });
export interface ValueSpan extends Static<typeof ValueSpan> {}

/** A name in a project's `.env`, or else that of a variable or secret, with all of its uses. */
export const ProjectEnvName = struct('ProjectEnvName', {
  Name: str,
  Services: list(str),
  /** As for an item, or `fixed` if the job itself depends on the value, so that only a release can change it. */
  State: str,
  IsEdited: bool,
  /** Whether it is a secret whose value is in base64. */
  IsBinary: bool,
  /** Whether `.env` can hold it, unlike a secret file or a literal of the Compose file. */
  IsVariable: opt(bool),
  /** Changes when it is set or unset, but tells nothing about its value. */
  Revision: opt(str),
  /** Where its value is in the items of the variable. Empty unless the caller may read those. */
  Places: list(struct('ValuePlace', { Key: str, Start: uint, End: uint })),
});
export interface ProjectEnvName extends Static<typeof ProjectEnvName> {}

/** Where a service has had data on a node. A project remembers that while its files leave the service or the mount out. */
export const ProjectPlace = struct('ProjectPlace', {
  Service: str,
  /** The host name of the node, or ''. */
  Host: str,
  NodeID: str,
  /** The paths of the node, by their path in the container. */
  Paths: map(str),
  /** The Docker volumes with generated names, likewise. */
  AnonymousVolumes: opt(map(str)),
});
export interface ProjectPlace extends Static<typeof ProjectPlace> {}

/** The files that a release comes from, relative to the project's directory and in their order. */
export const ProjectFiles = struct('ProjectFiles', {
  Compose: list(str),
  Env: list(str),
  /** The project's directory in its Git repository, if it has one. */
  Directory: opt(str),
});
export interface ProjectFiles extends Static<typeof ProjectFiles> {}

const summary = {
  Namespace: str,
  ID: str,
  /** `stopped`, `releasing`, `healthy`, or else `unhealthy`: a service has a problem or is not ready. */
  Status: str,
  URLs: list(str),
  Services: list(ProjectService),
  /** The number of the release that the job has now. */
  Release: uint,
};

/** A project in a list. */
export const ProjectStub = struct('ProjectStub', summary);
export interface ProjectStub extends Static<typeof ProjectStub> {}

/** A Compose project. */
export const Project = struct('Project', {
  ...summary,
  /** Whether it is down, and only `compose up` can start it again. */
  NeedsUp: opt(bool),
  /** The newest first. */
  Releases: list(ProjectRelease),
  Volumes: list(ProjectVolume),
  /** The host volumes that it has created or adopted and shares with no other job, without the index of a replica. A purge deletes them. */
  OwnVolumes: list(str),
  Places: list(ProjectPlace),
  /** Whether services without `restart` have been restarted after a crash, as in the oldest projects. */
  RestartsByDefault: bool,
  /** The variable that has the values of `Environment`. A write to it rolls the changed ones out. */
  VariablePath: str,
  Environment: list(ProjectItem),
  /** The same by name. */
  EnvNames: opt(list(ProjectEnvName)),
  /** The variables and env files that a release can take from the cluster. */
  StoredValues: opt(list(struct('StoredValue', { Name: str, IsEmpty: bool }))),
  /** Those of the current release, if it has recorded them. */
  Files: opt(ProjectFiles),
  /** The interpolated variables that have a value. */
  Variables: list(str),
  /** The relative sources of bind mounts that each path of a node stands for. */
  PathSources: map(list(str)),
  /** The `pull` and `build` commands since the last release of their services, and the checkouts that ran them. */
  NewImages: opt(list(struct('NewImage', { Service: str, Source: str, Checkout: str }))),
  /** What a conversion of the project's files depends on. Pass it on with the release. */
  Basis: map(str),
});
export interface Project extends Static<typeof Project> {}

/** What a release needs besides its job and values. */
export const ReleaseOptions = struct('ReleaseOptions', {
  /** The job file, which is stored with the job version. */
  Source: opt(str),
  Commit: opt(str),
  /** Default: those of the last release. */
  Files: opt(ProjectFiles),
  /** The groups that belong to a profile, so that only a command that selects them starts them. */
  OptionalGroups: opt(list(str)),
  /** The interpolated variables that have a value. */
  Variables: opt(list(str)),
  /** The relative sources of bind mounts that each path of a node stands for. */
  PathSources: opt(map(list(str))),
  /** Values that were interpolated into the release's items. They are stored encrypted, so that nodes redact them. */
  Interpolated: opt(list(str)),
  /** The variables and env files that the conversion has used. They are stored encrypted, for later releases. */
  Values: opt(map(str)),
  /** Those that it has taken from the cluster instead, as it has used them. */
  ClusterValues: opt(map(str)),
  /** The values that each variable is built from in `.env`, and those in each item that is a mounted env file. */
  Copies: opt(map(map(str))),
  /** For a release of some services: the names that those use. What the cluster stores under any other stays. */
  UsedNames: opt(list(str)),
  /** The names that have filled each item. A route's secret option has no key yet, so `=<its value>` stands for it. */
  Spans: opt(map(list(ValueSpan))),
  /** The variables that the job itself depends on, such as an image's tag. Default: those of the last release. */
  FixedVariables: opt(list(str)),
  /** Those of them that a build uses. */
  BuildVariables: opt(list(str)),
  /** The variables that are unset and have no default. The release fails if the project has a value for one. */
  UnsetVariables: opt(list(str)),
  /** The groups whose count the files set. Others keep a higher count that they were scaled to. */
  FixedCounts: opt(list(str)),
  /** The groups whose tags are pulled and pinned again. */
  PullGroups: opt(list(str)),
  /** Those of them that keep their images if that fails. */
  OptionalPullGroups: opt(list(str)),
  /** The services that keep whichever pushed image they have when the release has its turn. */
  KeptImages: opt(list(str)),
  /** The groups that stay as the project has them when the release has its turn. */
  KeptGroups: opt(list(str)),
  /** Whether the project's groups that the job lacks stay too, except the `RemovedGroups`. */
  KeepsOtherGroups: opt(bool),
  RemovedGroups: opt(list(str)),
  /** The groups whose instances are replaced even if they are unchanged. */
  RecreatedGroups: opt(list(str)),
  /** The groups that the command names. Those whose instances have all exited start again. */
  NamedGroups: opt(list(str)),
  /** The project's `Basis` when the files were converted. The release fails instead of undoing a later change to it. */
  Basis: opt(map(str)),
  /** The release fails unless the job has this modify index when it has its turn. 0 means that there is no job. */
  JobModifyIndex: opt(ptr(uint)),
});
export interface ReleaseOptions extends Static<typeof ReleaseOptions> {}
