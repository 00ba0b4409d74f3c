// SPDX-License-Identifier: MPL-2.0
// UI strings of the allocation pages.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of an allocation's detail page and its tabs. */
export const allocationPageStrings = {
  title: pageTitles.allocation,
  views: {
    overview: 'Overview',
    logs: pageTitles.logs,
    files: pageTitles.files,
    terminal: pageTitles.terminal,
  },
  jobs: 'Jobs',
  job: 'Job',
  group: 'Group',
  node: 'Node',
  version: 'Job version',
  created: 'Created',
  modified: 'Modified',
  namespace: 'Namespace',
  id: 'ID',
  evaluation: 'Placed by evaluation',
  previous: 'Replaces',
  next: 'Replaced by',
  preempted: 'Preempted by',
  tasks: 'Tasks',
  usage: 'Resource usage',
  cpu: 'CPU',
  memory: 'Memory',
  volumes: 'Volumes',
  ports: 'Ports',
  port: { label: 'Name', address: 'Address', to: 'Mapped port' },
  events: 'Events',
  noEvents: 'No events yet.',
  task: {
    name: 'Task',
    state: 'State',
    restarts: 'Restarts',
    started: 'Started',
    lastEvent: 'Last event',
    memory: 'Memory',
    cpu: 'CPU',
    actions: 'Actions',
  },
  exit: (code: number): string => `exit code ${code}`,
  signal: (signal: number): string => `signal ${signal}`,
  outOfMemory: 'out of memory',
  restart: 'Restart',
  restartTask: (name: string): string => `Restart ${name}`,
  restartTaskTitle: (task: string, allocation: string): string => `Restart task ${task} of ${allocation}?`,
  restartHint: 'All tasks of this allocation restart in place. Their data is kept.',
  restartTaskHint: 'The task restarts in place. Its data is kept.',
  restarted: 'Restarting.',
  stop: 'Stop and replace',
  stopHint: (count: number): string =>
    count === 1
      ? 'Its task stops, and a new allocation replaces it, possibly on another node.'
      : `Its ${pluralize(count, 'task')} stop, and a new allocation replaces them, possibly on another node.`,
  stopped: 'Stopping. The scheduler will place a replacement.',
  alreadyStopped: 'This allocation has stopped.',
  rescheduled: 'Rescheduled after failures',
  files: {
    name: 'Name',
    size: 'Size',
    modified: 'Modified',
    mode: 'Mode',
    up: 'Parent directory',
    empty: 'This directory is empty',
    root: 'Allocation',
    download: 'Download',
    truncated: (size: string): string => `Only the first ${size} are shown.`,
    binary: 'This is a binary file. Download it to view it.',
  },
} as const;
