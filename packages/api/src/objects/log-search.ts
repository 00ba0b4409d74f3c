// SPDX-License-Identifier: MPL-2.0
// The result of a search in a job's task logs.

import { bool, int, list, type Static, struct } from '../schema.ts';
import { JobLogLine } from './changes.ts';

/** The newest lines of a job's task logs that match a search, oldest first. */
export const LogSearchResult = struct('LogSearchResult', {
  Lines: list(JobLogLine),
  /** Whether older lines match too. */
  Truncated: bool,
  /** Number of nodes that are down, did not respond, or could not search all of their logs. */
  MissingNodes: int,
});
export interface LogSearchResult extends Static<typeof LogSearchResult> {}
