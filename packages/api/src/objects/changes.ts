// SPDX-License-Identifier: MPL-2.0
// Recent writes, denials and secret reads, with their caller and time. Not in Nomad.

import { int, list, type Static, str, struct, time } from '../schema.ts';

/** A call as the audit log has it. */
export const RecentCall = struct('RecentCall', {
  ID: str,
  Time: time,
  /** `job.register` */
  Operation: str,
  Object: str,
  Namespace: str,
  AccessorID: str,
  TokenName: str,
  Address: str,
  Status: int,
  /** '' when it succeeded */
  Error: str,
  /** under which `acl explain` says why it was refused */
  ExplanationID: str,
  /** agent that took it */
  Agent: str,
});
export interface RecentCall extends Static<typeof RecentCall> {}

/** One entry in a region's list of recent changes: what changed, who changed it and when. */
export const Change = struct('Change', {
  Time: time,
  /** job, node, scaling, deployment, variable, policy, token, certificate, … */
  Kind: str,
  Operation: str,
  Namespace: str,
  Object: str,
  /** `version 5: image web:1.4 → web:1.5` */
  What: str,
  /** a reason that somebody gave */
  Why: str,
  /** name of the token, or its accessor; '' : not known */
  Who: str,
  AccessorID: str,
});
export interface Change extends Static<typeof Change> {}

/** The audited calls that the servers keep in memory. */
export const RecentCalls = struct('RecentCalls', {
  /** newest first */
  Calls: list(RecentCall),
  /** servers that did not answer */
  Silent: list(str),
});

/** One line of a job's merged logs. `{}` is a heartbeat. */
export const JobLogLine = struct('JobLogLine', {
  /** as the line says it, else when it came; '' : not known */
  Time: str,
  Alloc: str,
  Group: str,
  Task: str,
  /** name */
  Node: str,
  /** stdout or stderr */
  Stream: str,
  Text: str,
  /** why there is no more of this task */
  Error: str,
});
export interface JobLogLine extends Static<typeof JobLogLine> {}
