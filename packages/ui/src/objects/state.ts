// SPDX-License-Identifier: MPL-2.0
// Maps Nomad's statuses to a label and a tone, consistently for all pages.

import {
  type AllocListStub,
  type Change,
  crashRestarts,
  type JobOverview,
  type NodeListStub,
  type TaskState,
} from '@serai/api';
import type { BarSegment, Tone } from '../design/index.ts';
import { allocationStrings, jobStateStrings, stateStrings as strings } from '../strings/objects.ts';

/** The label and severity color with which the web UI shows the status of a job, allocation, node or deployment. */
export interface StatusDisplay {
  readonly tone: Tone;
  readonly label: string;
}

const jobTones: Readonly<Record<string, Tone>> = {
  failing: 'bad',
  failed: 'bad',
  waiting: 'warn',
  degraded: 'warn',
  deploying: 'busy',
  starting: 'busy',
  stopping: 'busy',
  running: 'good',
  healthy: 'good',
  ready: 'good',
  scheduled: 'good',
};

/** Returns the label and severity color with which the web UI shows a job's health state. */
export const jobState = (state: string): StatusDisplay => ({
  tone: jobTones[state] ?? 'off',
  label: jobStateStrings[state] ?? state,
});

/**
 * Returns the segments of a job's status bar in the web UI: its allocation counts by status, or its child job counts if
 * it is periodic or parameterized.
 */
export function jobSegments(job: JobOverview): readonly BarSegment[] {
  const words = strings.counts;
  if (job.Launches) {
    const { Running, Pending, Dead } = job.Launches;
    return [
      { tone: 'good', label: strings.launches.running, count: Running },
      { tone: 'busy', label: strings.launches.pending, count: Pending },
      { tone: 'off', label: strings.launches.dead, count: Dead },
    ];
  }
  return [
    { tone: 'good', label: words.running, count: job.Running },
    { tone: 'busy', label: words.starting, count: job.Starting },
    { tone: 'bad', label: words.crashing, count: job.Crashing },
    { tone: 'bad', label: words.unhealthy, count: job.Unhealthy },
    { tone: 'warn', label: words.waiting, count: job.Waiting },
    { tone: 'bad', label: words.failed, count: job.Failed },
  ];
}

const allocationTones: Readonly<Record<string, Tone>> = {
  running: 'good',
  pending: 'busy',
  failed: 'bad',
  lost: 'bad',
  unknown: 'warn',
};

/**
 * Returns the label and severity color with which the web UI shows an allocation, including the derived states
 * stopping, crashing and unhealthy.
 */
export function allocationState(
  alloc: Pick<AllocListStub, 'ClientStatus' | 'DesiredStatus' | 'TaskStates' | 'DeploymentStatus'>,
): StatusDisplay {
  const { ClientStatus: status, DesiredStatus: desired } = alloc;
  const label = strings.allocations[status] ?? status;
  if (desired !== 'run' && (status === 'running' || status === 'pending'))
    return { tone: 'busy', label: strings.stopping };
  const tasks = Object.values(alloc.TaskStates ?? {});
  if (status === 'pending' && tasks.some((task) => crashRestarts(task) > 0))
    return { tone: 'bad', label: strings.crashing };
  if (status === 'running' && alloc.DeploymentStatus?.Healthy === false)
    return { tone: 'warn', label: strings.unhealthy };
  return { tone: allocationTones[status] ?? 'off', label };
}

/** Describes the most recent failed task exit, such as "exit code 3". Returns '' if there is none. */
export function lastFailedExit(tasks: AllocListStub['TaskStates']): string {
  const ends = Object.values(tasks ?? {}).flatMap(({ Events }) =>
    (Events ?? []).filter(
      ({ Type, ExitCode, Signal }) => Type === 'Terminated' && (ExitCode !== 0 || Signal !== 0),
    ),
  );
  const last = ends.toSorted((a, b) => a.Time - b.Time).at(-1);
  if (!last) return '';
  if (last.Details?.['oom_killed'] === 'true') return allocationStrings.outOfMemory;
  return last.Signal !== 0 ? allocationStrings.signal(last.Signal) : allocationStrings.exit(last.ExitCode);
}

/** Returns the label and severity color with which the web UI shows a node, from its status, drain and eligibility. */
export function nodeState(
  node: Pick<NodeListStub, 'Status' | 'SchedulingEligibility' | 'Drain'>,
): StatusDisplay {
  const words = strings.nodes;
  if (node.Status === 'down') return { tone: 'bad', label: words.down };
  if (node.Status === 'disconnected') return { tone: 'warn', label: words.disconnected };
  if (node.Drain) return { tone: 'busy', label: words.draining };
  if (node.Status !== 'ready') return { tone: 'busy', label: words.initializing };
  if (node.SchedulingEligibility === 'ineligible') return { tone: 'off', label: words.ineligible };
  return { tone: 'good', label: words.ready };
}

const deploymentTones: Readonly<Record<string, Tone>> = {
  successful: 'good',
  failed: 'bad',
  cancelled: 'off',
  paused: 'warn',
  blocked: 'warn',
};

/** Returns the label and severity color with which the web UI shows a deployment status. */
export const deploymentState = (status: string): StatusDisplay => ({
  tone: deploymentTones[status] ?? 'busy',
  label: strings.deployments[status] ?? status,
});

/** Returns a task's label and color. A lost or disconnected node can't update its tasks, so their last state is stale. */
export function taskState(
  { State, Failed }: Pick<TaskState, 'State' | 'Failed'>,
  allocationStatus: string,
): StatusDisplay {
  const isStale = State !== 'dead' && ['lost', 'unknown'].includes(allocationStatus);
  const label = isStale ? allocationStatus : State;
  return { tone: Failed ? 'bad' : (allocationTones[label] ?? 'off'), label };
}

/** Returns the color of an entry in the change history. None is green, because a change says nothing about health. */
export function changeTone({ Kind, Operation }: Pick<Change, 'Kind' | 'Operation'>): Tone {
  if (Operation.endsWith('.fail')) return 'bad';
  if (Kind === 'variable') return 'warn';
  return ['app', 'job', 'scaling'].includes(Kind) && Operation !== 'job.deregister' ? 'busy' : 'off';
}
