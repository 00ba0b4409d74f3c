// SPDX-License-Identifier: MPL-2.0
// Recent changes and merged task logs. Not in Nomad.

import { bool, opt, type Static, str, struct, time } from '../schema.ts';

/** One entry in a region's list of recent changes: what changed, who changed it and when. */
export const Change = struct('Change', {
  Time: time,
  /** The object type, such as `job`, `node`, `scaling`, `deployment`, `variable`, `policy`, `token` or `certificate`. */
  Kind: str,
  Operation: str,
  Namespace: str,
  Object: str,
  /** `version 5: image web:1.4 → web:1.5` */
  What: str,
  /** The reason that the caller gave. */
  Why: str,
  /** The token's name or accessor ID, or '' if unknown. */
  Who: str,
  AccessorID: str,
});
/** One entry in a region's list of recent changes: what changed, who changed it and when. */
export interface Change extends Static<typeof Change> {}

/** One line of a job's merged logs. `{}` is a heartbeat. */
export const JobLogLine = struct('JobLogLine', {
  /** When the line was written. Nomad's clients don't report that: it is then the arrival time, or empty. */
  Time: str,
  Alloc: str,
  Group: str,
  Task: str,
  /** The node's name. */
  Node: str,
  /** `stdout` or `stderr`. */
  Stream: str,
  Text: str,
  /** Why this task's output has ended, or was interrupted. */
  Error: str,
  /** Set on the first line of a log whose older lines are left out because of the limit of bytes. */
  IsCut: opt(bool),
});
export interface JobLogLine extends Static<typeof JobLogLine> {}

/** A number of bytes that is larger than any task log, for reading one from its start. */
export const allLogBytes = 2 ** 40;

/** The start of a job log line's `Error` if the task's output continues after it. */
export const logInterruptedPrefix = 'log interrupted: ';
