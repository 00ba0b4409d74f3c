// SPDX-License-Identifier: MPL-2.0
// Nomad's states as people read them: one word and how urgent it is. The same on every page.

import type { AllocListStub, JobOverview, NodeListStub } from '@serai/api';
import type { Part, Tone } from '../design/index.ts';
import { allocationTexts, jobStateTexts, stateTexts as texts } from '../strings/objects.ts';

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

export const jobState = (state: string): State => ({
  tone: jobTones[state] ?? 'off',
  word: jobStateTexts[state] ?? state,
});

/** Allocations of a job by what they do; of its launches where it has some. */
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

/** How the last task that ended did so, when it was no good end. */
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

export const deploymentState = (status: string): State => ({
  tone: deploymentTones[status] ?? 'busy',
  word: texts.deployments[status] ?? status,
});
