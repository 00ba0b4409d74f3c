// SPDX-License-Identifier: MPL-2.0
// Classifies evaluations as quick or long.

import type { Evaluation } from '@serai/api';
import type { StateReader } from '#state';

/**
 * Maximum number of desired or live allocations of a job whose evaluations count as quick, and may therefore overtake
 * those of large jobs in the evaluation broker.
 */
export const maxQuickAllocs = 20;

/** Whether an evaluation is for a small service or batch job, and may therefore overtake large ones. */
export function isQuickEval(
  state: Pick<StateReader, 'job' | 'jobSummary'>,
  { Namespace, JobID, Type }: Pick<Evaluation, 'Namespace' | 'JobID' | 'Type'>,
): boolean {
  // The other job types visit every node.
  if (Type !== 'service' && Type !== 'batch') return false;
  const job = state.job(Namespace, JobID);
  if (!job) return false;
  const wanted = (job.TaskGroups ?? []).reduce((sum, { Count }) => sum + Count, 0);
  if (wanted > maxQuickAllocs) return false;
  const groups = Object.values(state.jobSummary(Namespace, JobID)?.Summary ?? {});
  return groups.reduce((sum, { Starting, Running }) => sum + Starting + Running, 0) <= maxQuickAllocs;
}
