// SPDX-License-Identifier: MPL-2.0
// States, changes and actions of Nomad's objects, the same on every page.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const jobStateTexts: Readonly<Record<string, string>> = {
  failing: 'failing',
  failed: 'failed',
  waiting: 'waiting',
  degraded: 'degraded',
  deploying: 'deploying',
  starting: 'starting',
  stopping: 'stopping',
  running: 'running',
  healthy: 'healthy',
  ready: 'ready',
  scheduled: 'scheduled',
  complete: 'complete',
  'scaled-down': 'scaled to 0',
  stopped: 'stopped',
};

export const stateTexts = {
  allocations: {
    running: 'running',
    pending: 'starting',
    failed: 'failed',
    lost: 'lost',
    complete: 'complete',
    unknown: 'out of reach',
  } as Readonly<Record<string, string>>,
  stopping: 'stopping',
  unhealthy: 'not healthy',
  crashing: 'crashing',
  nodes: {
    ready: 'ready',
    down: 'down',
    initializing: 'starting',
    disconnected: 'disconnected',
    draining: 'draining',
    ineligible: 'not eligible',
  },
  deployments: {
    running: 'under way',
    paused: 'paused',
    successful: 'successful',
    failed: 'failed',
    cancelled: 'cancelled',
    pending: 'pending',
    blocked: 'blocked',
    initializing: 'starting',
    unblocking: 'going on',
  } as Readonly<Record<string, string>>,
  counts: {
    running: 'running',
    starting: 'starting',
    crashing: 'crashing',
    waiting: 'without room',
    failed: 'failed',
  },
  launches: { running: 'running', pending: 'waiting', dead: 'ended' },
} as const;

export const allocationTexts = {
  title: pageTitles.allocations,
  columns: {
    id: 'Allocation',
    state: 'State',
    group: 'Group',
    node: 'Node',
    version: 'Version',
    restarts: 'Restarts',
    created: 'Created',
    changed: 'Changed',
    job: 'Job',
  },
  version: (version: number): string => `v${version}`,
  none: 'No allocations',
  canary: 'canary',
  exit: (code: number): string => `exit code ${code}`,
  signal: (signal: number): string => `ended by signal ${signal}`,
  outOfMemory: 'killed: out of memory',
} as const;

export const diffTexts = {
  none: 'Nothing changes.',
  added: 'added',
  deleted: 'deleted',
  edited: 'changed',
  group: 'group',
  task: 'task',
  nothing: '(nothing)',
} as const;

export const actionTexts = {
  stop: 'Stop',
  stopTitle: (name: string): string => `Stop ${name}?`,
  stopJob: 'Stop job',
  stopHits: (allocations: number, nodes: number): string =>
    allocations === 0
      ? 'Nothing of it runs now.'
      : `${counted(allocations, 'allocation')} on ${counted(nodes, 'node')} ${allocations === 1 ? 'ends' : 'end'}.`,
  stopServices: (names: string): string => `Nobody answers any more at: ${names}.`,
  fewer: (name: string, from: number, to: number): string =>
    `${name} goes from ${from} to ${counted(to, 'instance')}.`,
  stopBack: 'You can start it again from here.',
  purge: 'Also forget the job, its versions and history',
  purgeTyped: (id: string): string => `Type “${id}” to confirm: this can’t be undone`,
  purgeJob: 'Stop and forget',
  stopped: (name: string): string => `${name} stops`,
  start: 'Start',
  started: (name: string): string => `${name} starts`,
  startFailed: 'No version is left that was not stopped. Run the job file again.',
  restart: 'Restart',
  restartTitle: (name: string): string => `Restart ${name}?`,
  restartHits: (count: number): string =>
    count === 1
      ? 'Its allocation is restarted in place.'
      : `${counted(count, 'allocation')} are restarted in place, one after another. The next one waits until the one before runs again.`,
  restartStay: 'Keep this window open until it is done.',
  restartStep: (done: number, all: number): string => `${done} of ${all} restarted`,
  restartSlow: (id: string): string =>
    `Allocation ${id} does not come back. The others were left alone: look at its log first.`,
  restarted: (name: string): string => `${name} was restarted`,
  nothingRuns: 'Nothing of it runs',
  revert: 'Go back',
  lastGood: 'Back to the last good version',
  revertTo: (version: number): string => `Go back to v${version}`,
  revertTitle: (name: string, version: number): string => `Run version ${version} of ${name} again?`,
  revertHint: (next: number): string => `It becomes version ${next}. Compared with what is there now:`,
  reverted: (name: string, version: number): string => `${name} goes back to version ${version}`,
  noGood: 'No earlier version ran well',
  promote: 'Promote',
  promoteTitle: (name: string): string => `Promote the canaries of ${name}?`,
  promoteHits: (canaries: number, rest: number): string =>
    `${counted(canaries, 'canary is', 'canaries are')} healthy. ${counted(rest, 'older allocation is', 'older allocations are')} replaced next.`,
  promoted: 'The deployment goes on',
  fail: 'Fail deployment',
  failTitle: (name: string): string => `Give up this deployment of ${name}?`,
  failHits: (autoRevert: boolean): string =>
    autoRevert
      ? 'The job goes back to its last stable version by itself.'
      : 'What runs by now stays as it is. Go back to an earlier version afterwards if you want to.',
  failed: 'The deployment has ended',
  pause: 'Pause',
  resume: 'Resume',
  paused: 'The deployment waits',
  resumed: 'The deployment goes on',
  again: 'Place again',
  againDone: 'The scheduler looks at the job again',
} as const;

/** A line of what was done. */
export const changeTexts = { by: 'by' } as const;
