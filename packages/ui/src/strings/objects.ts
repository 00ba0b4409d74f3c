// SPDX-License-Identifier: MPL-2.0
// UI strings for the statuses, diffs and actions of Nomad's objects, shared by all pages.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** The web UI's label for each health state of a job, such as `degraded` or `scaled-down`. */
export const jobStateStrings: Readonly<Record<string, string>> = {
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

/** The web UI's labels for the statuses of allocations, nodes, deployments and job launches. */
export const stateStrings = {
  allocations: {
    running: 'running',
    pending: 'starting',
    failed: 'failed',
    lost: 'lost',
    complete: 'complete',
    unknown: 'unknown',
  } as Readonly<Record<string, string>>,
  stopping: 'stopping',
  unhealthy: 'unhealthy',
  crashing: 'crashing',
  nodes: {
    ready: 'ready',
    down: 'down',
    initializing: 'starting',
    disconnected: 'disconnected',
    draining: 'draining',
    ineligible: 'ineligible',
  },
  deployments: {
    running: 'running',
    paused: 'paused',
    successful: 'successful',
    failed: 'failed',
    cancelled: 'cancelled',
    pending: 'pending',
    blocked: 'blocked',
    initializing: 'starting',
    unblocking: 'unblocking',
  } as Readonly<Record<string, string>>,
  counts: {
    running: 'running',
    starting: 'starting',
    crashing: 'crashing',
    unhealthy: 'unhealthy',
    waiting: 'unplaced',
    failed: 'failed',
  },
  launches: { running: 'running', pending: 'pending', dead: 'finished' },
} as const;

/** UI strings of allocation tables: column headings, and descriptions of how a task exited. */
export const allocationStrings = {
  title: pageTitles.allocations,
  columns: {
    id: 'Allocation',
    state: 'State',
    group: 'Group',
    node: 'Node',
    version: 'Version',
    restarts: 'Restarts',
    created: 'Created',
    modified: 'Modified',
    job: 'Job',
  },
  version: (version: number): string => `v${version}`,
  none: 'No allocations',
  canary: 'canary',
  exit: (code: number): string => `exit code ${code}`,
  signal: (signal: number): string => `killed by signal ${signal}`,
  outOfMemory: 'killed: out of memory',
} as const;

/** UI strings of the diff between two job versions. */
export const diffStrings = {
  none: 'No changes.',
  added: 'added',
  deleted: 'deleted',
  edited: 'changed',
  group: 'group',
  task: 'task',
  nothing: '(empty)',
} as const;

/** UI strings of the buttons and dialogs that act on a job or deployment, such as stop, restart and roll back. */
export const actionStrings = {
  stop: 'Stop',
  stopTitle: (name: string): string => `Stop ${name}?`,
  stopJob: 'Stop job',
  stopClosesRoutes: (routes: string): string =>
    `These ingress routes need this job and will close: ${routes}`,
  stopImpact: (allocations: number, nodes: number): string =>
    allocations === 0
      ? 'It has no running allocations.'
      : `${pluralize(allocations, 'allocation')} on ${pluralize(nodes, 'node')} will stop.`,
  stopServices: (names: string): string => `These services will have no instances: ${names}.`,
  fewerInstances: (name: string, from: number, to: number): string =>
    `${name} goes from ${from} to ${pluralize(to, 'instance')}.`,
  stopHint: 'You can start it again from here.',
  purge: 'Also purge the job, its versions and its history',
  purgeConfirmation: (id: string): string => `Type “${id}” to confirm: this can’t be undone`,
  purgeJob: 'Stop and purge',
  stopped: (name: string): string => `Stopping ${name}`,
  stopLaunches: 'It will launch no more jobs.',
  launchesContinue: (count: number): string =>
    `${pluralize(count, 'launch is', 'launches are')} still active and will not be stopped:`,
  softPoliciesFailed: (names: readonly string[]): string =>
    `The job fails ${pluralize(names.length, 'soft-mandatory Sentinel policy', 'soft-mandatory Sentinel policies')}: ${names.join(', ')}. To see why, plan it in the editor.`,
  override: 'Override soft-mandatory policies',
  startTitle: (name: string): string => `Start ${name}?`,
  start: 'Start',
  started: (name: string): string => `Starting ${name}`,
  startFailed: 'All stored versions are stopped. Run the job file again.',
  restart: 'Restart',
  restartTitle: (name: string): string => `Restart ${name}?`,
  restartImpact: (count: number): string =>
    count === 1
      ? 'Its allocation will restart in place. With surge, it is replaced instead.'
      : `${pluralize(count, 'allocation')} will restart in place, one at a time. Each waits until the previous one is running and its health checks pass. Groups with surge are replaced instead.`,
  keepOpen: 'Keep this window open until it is done.',
  restartProgress: (done: number, all: number): string => `${done} of ${all} restarted`,
  restartTimeout: (id: string): string =>
    `Allocation ${id} did not become healthy again, so the remaining ones were not restarted. Check its logs.`,
  restartCanceled: 'The restart was canceled.',
  restartIncomplete: (name: string, skipped: number): string =>
    `The restart of ${name} was canceled. ${pluralize(skipped, 'allocation')} ${skipped === 1 ? 'was' : 'were'} not restarted.`,
  restarted: (name: string): string => `${name} was restarted`,
  noneRunning: 'No running allocations',
  revert: 'Roll back',
  revertToStable: 'Roll back to the last stable version',
  revertTo: (version: number): string => `Roll back to v${version}`,
  revertTitle: (name: string, version: number): string => `Roll back ${name} to version ${version}?`,
  revertHint: (next: number): string => `This creates version ${next}. Changes from the current version:`,
  reverted: (name: string, version: number): string => `Rolling back ${name} to version ${version}`,
  noStableVersion: 'No earlier version is stable',
  promote: 'Promote',
  canariesUnhealthy: 'Not all canaries are healthy yet.',
  awaitsPromotion: 'The previous version keeps serving until you promote the canaries.',
  revertHasCanaries: 'This version starts with canaries',
  revertHasCanariesHint:
    'The current version keeps serving until you click Promote on the job’s page, which opens next.',
  promoteTitle: (name: string, version: number): string => `Promote version ${version} of ${name}?`,
  promoteImpact: (canaries: number, rest: number): string =>
    `${pluralize(canaries, 'canary is', 'canaries are')} healthy. ${pluralize(rest, 'older allocation')} will be replaced.`,
  promoted: 'Canaries promoted',
  fail: 'Fail deployment',
  failTitle: (name: string, version: number): string =>
    `Fail the deployment of version ${version} of ${name}?`,
  failImpact: (autoRevert: boolean): string =>
    autoRevert
      ? 'The job will roll back to its last stable version automatically.'
      : 'Unpromoted canaries stop, and other allocations keep running. You can roll back to an earlier version afterward.',
  failed: 'Deployment marked as failed',
  pause: 'Pause',
  resume: 'Resume',
  paused: 'Deployment paused',
  resumed: 'Deployment resumed',
  reschedule: 'Reschedule',
  rescheduling: 'Rescheduling the job',
} as const;

/** UI strings of one entry in the history of cluster changes. */
export const changeStrings = { by: 'by' } as const;

/** The headings of the impact of deleting or saving an object. */
export const changeImpactStrings = {
  inUse: 'Still in use by',
  removed: 'This also deletes',
  kept: 'These remain',
  inherited: 'These name a deleted object of that name, and will apply to the new one',
  weakened: 'Saving lifts restrictions',
  cutOff: 'Saving cuts off connections',
  unknown: 'Could not determine what this deletes',
  save: (name: string): string => `Save ${name}?`,
  saveAnyway: 'Save anyway',
  canceled: 'Canceled: nothing was changed',
} as const;

/** UI strings of a list that is cut off. */
export const clippedStrings = { more: (count: number): string => `Show ${count} more` } as const;
