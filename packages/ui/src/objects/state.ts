// SPDX-License-Identifier: MPL-2.0
// Maps Nomad's statuses to a label and a tone, consistently for all pages.

import type { AllocListStub, JobOverview, NodeListStub } from '@serai/api';
import type { Part, Tone } from '../design/index.ts';
import { allocationTexts, jobStateTexts, stateTexts as texts } from '../strings/objects.ts';

/** The label and tone with which an object's status is displayed. */
export interface State {
  readonly tone: Tone;
  readonly word: string;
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

/** Returns the label and tone of a job's overview state. */
export const jobState = (state: string): State => ({
  tone: jobTones[state] ?? 'off',
  word: jobStateTexts[state] ?? state,
});

/** Returns a job's allocation counts by status, or its child job counts if it is periodic or parameterized. */
export function jobParts(job: JobOverview): readonly Part[] {
  const words = texts.counts;
  if (job.Launches) {
    const { Running, Pending, Dead } = job.Launches;
    return [
      { tone: 'good', word: texts.launches.running, count: Running },
      { tone: 'busy', word: texts.launches.pending, count: Pending },
      { tone: 'off', word: texts.launches.dead, count: Dead },
    ];
  }
  return [
    { tone: 'good', word: words.running, count: job.Running },
    { tone: 'busy', word: words.starting, count: job.Starting },
    { tone: 'bad', word: words.crashing, count: job.Crashing },
    { tone: 'warn', word: words.waiting, count: job.Waiting },
    { tone: 'bad', word: words.failed, count: job.Failed },
  ];
}

const allocationTones: Readonly<Record<string, Tone>> = {
  running: 'good',
  pending: 'busy',
  failed: 'bad',
  lost: 'bad',
  unknown: 'warn',
};

/** Returns the label and tone of an allocation, including the derived states stopping, crashing and unhealthy. */
export function allocationState(
  alloc: Pick<AllocListStub, 'ClientStatus' | 'DesiredStatus' | 'TaskStates' | 'DeploymentStatus'>,
): State {
  const { ClientStatus: status, DesiredStatus: desired } = alloc;
  const word = texts.allocations[status] ?? status;
  if (desired !== 'run' && (status === 'running' || status === 'pending'))
    return { tone: 'busy', word: texts.stopping };
  const tasks = Object.values(alloc.TaskStates ?? {});
  if (status === 'pending' && tasks.some(({ Restarts }) => Restarts > 0))
    return { tone: 'bad', word: texts.crashing };
  if (status === 'running' && alloc.DeploymentStatus?.Healthy === false)
    return { tone: 'warn', word: texts.unhealthy };
  return { tone: allocationTones[status] ?? 'off', word };
}

/** Describes the most recent failed task exit, such as "exit code 3". Returns '' if there is none. */
export function lastEnd(tasks: AllocListStub['TaskStates']): string {
  const ends = Object.values(tasks ?? {}).flatMap(({ Events }) =>
    (Events ?? []).filter(
      ({ Type, ExitCode, Signal }) => Type === 'Terminated' && (ExitCode !== 0 || Signal !== 0),
    ),
  );
  const last = ends.toSorted((a, b) => a.Time - b.Time).at(-1);
  if (!last) return '';
  if (last.Details?.['oom_killed'] === 'true') return allocationTexts.outOfMemory;
  return last.Signal !== 0 ? allocationTexts.signal(last.Signal) : allocationTexts.exit(last.ExitCode);
}

/** Returns the label and tone of a node, from its status, drain and eligibility. */
export function nodeState(node: Pick<NodeListStub, 'Status' | 'SchedulingEligibility' | 'Drain'>): State {
  const words = texts.nodes;
  if (node.Status === 'down') return { tone: 'bad', word: words.down };
  if (node.Status === 'disconnected') return { tone: 'warn', word: words.disconnected };
  if (node.Drain) return { tone: 'busy', word: words.draining };
  if (node.Status !== 'ready') return { tone: 'busy', word: words.initializing };
  if (node.SchedulingEligibility === 'ineligible') return { tone: 'off', word: words.ineligible };
  return { tone: 'good', word: words.ready };
}

const deploymentTones: Readonly<Record<string, Tone>> = {
  successful: 'good',
  failed: 'bad',
  cancelled: 'off',
  paused: 'warn',
  blocked: 'warn',
};

/** Returns the label and tone of a deployment status. */
export const deploymentState = (status: string): State => ({
  tone: deploymentTones[status] ?? 'busy',
  word: texts.deployments[status] ?? status,
});
