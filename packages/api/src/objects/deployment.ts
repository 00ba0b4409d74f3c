// SPDX-License-Identifier: MPL-2.0
// Progress record of a rolling update of one job version.

import { bool, duration, int, list, map, opt, type Static, str, struct, time, uint } from '../schema.ts';

/** The progress of one task group in a deployment. */
export const DeploymentState = struct('DeploymentState', {
  AutoRevert: bool,
  AutoPromote: bool,
  ProgressDeadline: duration,
  RequireProgressBy: time,
  Promoted: bool,
  PlacedCanaries: list(str),
  DesiredCanaries: int,
  DesiredTotal: int,
  PlacedAllocs: int,
  HealthyAllocs: int,
  UnhealthyAllocs: int,
});
/** The progress of one task group in a deployment. */
export interface DeploymentState extends Static<typeof DeploymentState> {}

/**
 * The rollout of one job version. Status is initializing, running, paused, failed, successful, cancelled, pending,
 * blocked or unblocking.
 */
export const Deployment = struct('Deployment', {
  ID: str,
  Namespace: str,
  JobID: str,
  JobVersion: uint,
  JobModifyIndex: uint,
  JobSpecModifyIndex: uint,
  JobCreateIndex: uint,
  IsMultiregion: bool,
  TaskGroups: map(DeploymentState),
  Status: str,
  StatusDescription: str,
  EvalPriority: int,
  /** Serai extension: what each group that is not in `TaskGroups` yet is waiting for. */
  Waiting: opt(map(str)),
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface Deployment extends Static<typeof Deployment> {}

/** A change to a deployment's status and status description. */
export const DeploymentStatusUpdate = struct('DeploymentStatusUpdate', {
  DeploymentID: str,
  Status: str,
  StatusDescription: str,
});
export interface DeploymentStatusUpdate extends Static<typeof DeploymentStatusUpdate> {}

/** Whether a deployment has a group with too few healthy canaries to be promoted. */
export const lacksHealthyCanaries = ({ TaskGroups }: Pick<Deployment, 'TaskGroups'>): boolean =>
  Object.values(TaskGroups ?? {}).some((each) => !each.Promoted && each.HealthyAllocs < each.DesiredCanaries);
