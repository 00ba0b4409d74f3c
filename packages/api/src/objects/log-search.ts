// SPDX-License-Identifier: MPL-2.0
// The result of a search in a job's task logs.

import { bool, int, list, opt, ptr, type Static, str, struct } from '../schema.ts';
import { JobLogLine } from './changes.ts';

/** A line of a job's task logs that matches a search. */
export const LogSearchLine = struct('LogSearchLine', {
  ...JobLogLine.fields,
  /** Identifies the line and orders it among all others. A search with this cursor returns the lines before it. */
  Cursor: str,
});
export interface LogSearchLine extends Static<typeof LogSearchLine> {}

/** The newest lines of a job's task logs that match a search, oldest first. */
export const LogSearchResult = struct('LogSearchResult', {
  Lines: list(LogSearchLine),
  /** Whether older lines match too. */
  Truncated: bool,
  /** Number of nodes that are down, did not respond, or could not search all of their logs. */
  MissingNodes: int,
  /** How many of those nodes only ran out of time, and the cursor that continues the search. It may repeat lines. */
  Unfinished: opt(ptr(struct('UnfinishedLogSearch', { Nodes: int, Cursor: str }))),
});
export interface LogSearchResult extends Static<typeof LogSearchResult> {}
