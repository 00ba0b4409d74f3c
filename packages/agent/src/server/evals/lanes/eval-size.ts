// SPDX-License-Identifier: MPL-2.0
// Whether the work of an evaluation is soon done.

import type { Evaluation } from '@serai/api';
import type { StateReader } from '#state';

/** Allocations that a job may want, or have, so that its evaluations are quick. */
export const maxQuickAllocs = 20;

export function isQuickEval(
  state: Pick<StateReader, 'job' | 'jobSummary'>,
  { Namespace, JobID, Type }: Pick<Evaluation, 'Namespace' | 'JobID' | 'Type'>,
): boolean {
  // The others look at every node.
  if (Type !== 'service' && Type !== 'batch') return false;
  const job = state.job(Namespace, JobID);
  if (!job) return false;
  const wanted = (job.TaskGroups ?? []).reduce((sum, { Count }) => sum + Count, 0);
  if (wanted > maxQuickAllocs) return false;
  const groups = Object.values(state.jobSummary(Namespace, JobID)?.Summary ?? {});
  return groups.reduce((sum, { Starting, Running }) => sum + Starting + Running, 0) <= maxQuickAllocs;
}
