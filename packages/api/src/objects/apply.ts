// SPDX-License-Identifier: MPL-2.0
// Declarative configuration: the objects of a directory, and the plan that makes the cluster match them.

import { any, bool, list, ptr, type Static, str, struct, uint } from '../schema.ts';
import { JobDiff } from './diff.ts';
import { JobSubmission } from './job.ts';

/** One object that a file declares for `serai apply`. */
export const ApplyObject = struct('ApplyObject', {
  /** `namespace`, `policy`, `host-volume`, `csi-volume`, `intention` or `job`. */
  Kind: str,
  /** The file that declares it, for messages. */
  Path: str,
  /** The object as its own API route takes it. */
  Spec: any,
  /** The source text of a job. */
  Submission: ptr(JobSubmission),
});
/** One object that a file declares for `serai apply`. */
export interface ApplyObject extends Static<typeof ApplyObject> {}

/** A request to make the cluster match a set of objects. */
export const ApplyRequest = struct('ApplyRequest', {
  /** Together with the request's namespace, it identifies the owner of the objects that are created. */
  Source: str,
  Objects: list(ApplyObject),
  /** Whether to remove the objects that the source created and no longer declares. */
  Prune: bool,
  /** Whether to return the plan without carrying it out. */
  DryRun: bool,
  /** If set, nothing is changed unless the plan still has this ID. */
  PlanID: str,
});
/** A request to make the cluster match a set of objects. */
export interface ApplyRequest extends Static<typeof ApplyRequest> {}

/** One step of the plan of `serai apply`. */
export const ApplyChange = struct('ApplyChange', {
  /** `create`, `update`, `remove`, or `hold` for a difference that is left as it is for now. */
  Action: str,
  Kind: str,
  /** '' for namespaces and policies. */
  Namespace: str,
  ID: str,
  Path: str,
  /** The changed fields, or the reason for `hold`. */
  Details: list(str),
  /** The changes to an existing job. */
  Diff: ptr(JobDiff),
  /** Whether the step was carried out. */
  Done: bool,
  /** The evaluation and modify index of a job that was registered. */
  EvalID: str,
  JobModifyIndex: uint,
});
/** One step of the plan of `serai apply`. */
export interface ApplyChange extends Static<typeof ApplyChange> {}

/** The plan of `serai apply`, and how far it was carried out. */
export const ApplyResult = struct('ApplyResult', {
  PlanID: str,
  /** In the order in which they are carried out. */
  Changes: list(ApplyChange),
  /** The number of objects that already match. */
  Unchanged: uint,
  Warnings: list(str),
  /** Why the first step that is not done failed, or ''. */
  Error: str,
});
/** The plan of `serai apply`, and how far it was carried out. */
export interface ApplyResult extends Static<typeof ApplyResult> {}
