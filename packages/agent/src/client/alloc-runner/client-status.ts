// SPDX-License-Identifier: MPL-2.0
// Derives an allocation's client status from its tasks. Pure.

import type { TaskState } from '@serai/api';
import type { TaskPhase } from '../task/task-view.ts';

/** An allocation's `ClientStatus` and `ClientDescription`. */
export interface ClientStatus {
  readonly status: 'pending' | 'running' | 'complete' | 'failed';
  readonly description: string;
}

const statuses = {
  failed: { status: 'failed', description: 'Failed tasks' },
  running: { status: 'running', description: 'Tasks are running' },
  pending: { status: 'pending', description: 'No tasks have started' },
  complete: { status: 'complete', description: 'All tasks have completed' },
} as const;

/**
 * Derives an allocation's client status from its task states. One failed task fails it, even while others are still
 * stopping.
 */
export function clientStatusOf(
  tasks: Iterable<{ readonly phase: TaskPhase; readonly state: Pick<TaskState, 'State' | 'Failed'> }>,
): ClientStatus {
  let running = false;
  let pending = false;
  let waitingForStop = false;
  let dead = false;
  for (const { phase, state } of tasks) {
    if (state.State === 'running') running = true;
    else if (state.State === 'pending' && phase === 'poststop') waitingForStop = true;
    else if (state.State === 'pending') pending = true;
    else if (state.Failed) return statuses.failed;
    else dead = true;
  }
  if (running) return statuses.running;
  if (pending) return statuses.pending;
  // Only poststop tasks remain, and they are about to start, so the allocation is not finished.
  if (waitingForStop) return dead ? statuses.running : statuses.pending;
  return statuses.complete;
}
