// SPDX-License-Identifier: MPL-2.0

import {
  type Allocation,
  Allocation as AllocationSchema,
  DesiredTransition,
  make,
  TaskEvent,
  type TaskState,
} from '@serai/api';
import type { AllocRunner } from '../alloc-runner/alloc-runner.ts';

// Bounds the task events that a client reports, since the servers store an allocation as one row.

/**
 * Maximum size in bytes, as JSON, of the task states in one allocation's status report. Beyond it, each task reports only
 * its last event and the one that failed it, with shortened messages.
 */
const maxReportedStateBytes = 256 * 1024;
const shortMessageLength = 200;

type TaskStates = Readonly<Record<string, TaskState>>;

/** Returns an allocation's task states for a status report, with fewer and shorter events if they are too large. */
export function fitTaskStates(states: TaskStates): TaskStates {
  const entries = Object.entries(states);
  let bytes = 0;
  for (const [, state] of entries) {
    bytes += JSON.stringify(state).length;
    if (bytes > maxReportedStateBytes)
      return Object.fromEntries(entries.map(([name, each]) => [name, each && shortened(each)]));
  }
  return states;
}

function shortened(state: TaskState): TaskState {
  const events = state.Events ?? [];
  const kept = new Set([events.findLast((event) => event.FailsTask), events.at(-1)]);
  return {
    ...state,
    Events: events
      .filter((event) => kept.has(event))
      .map(({ Type, Time, FailsTask, ExitCode, Signal, DisplayMessage }) =>
        make(TaskEvent, {
          Type,
          Time,
          FailsTask,
          ExitCode,
          Signal,
          Details: {},
          DisplayMessage: DisplayMessage.slice(0, shortMessageLength).toWellFormed(),
        }),
      ),
  };
}

/**
 * Builds the partial allocation that a client reports: status, task states and health. The servers own the other
 * fields.
 */
export function allocUpdateOf(runner: AllocRunner): Allocation {
  const { status, description } = runner.status;
  const Restart = runner.restartReport;
  return make(AllocationSchema, {
    ID: runner.id,
    NodeID: runner.alloc.NodeID,
    Namespace: runner.alloc.Namespace,
    JobID: runner.alloc.JobID,
    // The servers reset the health for each deployment, so an otherwise equal report is no duplicate.
    DeploymentID: runner.alloc.DeploymentID,
    ClientStatus: status,
    ClientDescription: description,
    TaskStates: fitTaskStates(runner.taskStates),
    DeploymentStatus: runner.deploymentStatus,
    NetworkStatus: runner.setup.networkStatus,
    ...(Restart && { DesiredTransition: make(DesiredTransition, { Restart }) }),
  });
}
