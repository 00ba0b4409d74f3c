// SPDX-License-Identifier: MPL-2.0
// UI strings of the log viewer and the terminal.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the task log viewer. */
export const logStrings = {
  title: pageTitles.logs,
  last: (allocation: string, task: string): string =>
    `Recent output of ${task === '' ? '' : `task ${task} of `}${allocation}`,
  of: (job: string): string => `Logs of ${job}`,
  find: 'Find in logs',
  findHint: 'Text, or /pattern/ for loaded lines',
  mode: 'Matching lines',
  modes: {
    all: 'Search all retained logs',
    mark: 'Highlight in loaded lines',
    with: 'Filter loaded lines',
    without: 'Exclude from loaded lines',
  },
  next: 'Next match',
  previous: 'Previous match',
  noMatches: 'No matches in the loaded lines',
  cut: 'Older lines are not loaded.',
  startsHere: (stream: string): string => `earlier ${stream} is not loaded`,
  loadAll: 'Load all',
  wrap: 'Wrap lines',
  timestamps: 'Timestamps',
  sources: 'Logs',
  range: 'Range',
  ranges: { '65536': 'Last 64 KiB', '1048576': 'Last MiB', all: 'From the start' } as Readonly<
    Record<string, string>
  >,
  download: 'Download these lines',
  toEnd: (count: number): string => (count > 0 ? pluralize(count, 'new line') : 'Jump to the end'),
  lines: (shown: number, all: number): string =>
    shown === all ? pluralize(all, 'line') : `${shown.toLocaleString('en')} of ${pluralize(all, 'line')}`,
  dropped: (count: number): string => `${pluralize(count, 'older line was', 'older lines were')} dropped`,
  empty: 'No output yet',
  emptyHint: 'Connected. New lines will appear here.',
  noMatch: 'No matching lines',
  closed: 'The connection was closed.',
  closedHint: 'The lines received so far are kept.',
  reconnect: 'Reconnect',
  live: 'Live',
  connecting: 'Connecting…',
  stdout: 'stdout',
  stderr: 'stderr',
  unreadable: 'Some logs can’t be read',
} as const;

/** UI strings of the page that searches a job's logs. */
export const logSearchStrings = {
  title: pageTitles.logSearch,
  open: 'Search older logs',
  fields: {
    job: 'Job',
    namespace: 'Namespace',
    alloc: 'Allocation',
    task: 'Task',
    text: 'Text',
    since: 'Since',
    until: 'Until',
  },
  timeHint: '2h, 7d, or 2026-01-31T08:00:00Z',
  search: 'Search',
  noMatch: logStrings.noMatch,
  truncated: 'Older lines match too.',
  unfinished: 'The search ran out of time before it reached older lines.',
  older: 'Show older lines',
  olderPage: 'These are older lines.',
  newest: 'Show the newest',
  missing: (count: number): string =>
    `Lines may be missing: ${pluralize(count, 'node')} could not be fully searched`,
} as const;

/** UI strings of the browser terminal that runs a command in a task. */
export const terminalStrings = {
  leave: 'Press Shift-Tab to leave the terminal',
  title: pageTitles.terminal,
  task: 'Task',
  command: 'Command',
  commandHint: 'Default: bash if available, otherwise sh',
  open: 'Open',
  reopen: 'Open a new terminal',
  connecting: 'Connecting…',
  exited: (code: number): string =>
    code === 0 ? 'The command exited.' : `The command exited with code ${code}.`,
  connectionLost: 'The connection was lost.',
  connectionLostHint:
    'If this happens after a minute without typing, a proxy between you and the agent is closing idle connections. Configure it to allow WebSockets and a longer idle timeout.',
  interrupted: (reason: string): string => `The connection was lost: ${reason}`,
  mayHaveRun: 'The command may have run, and may still be running.',
  runAction: (name: string): string => `Run ${name}`,
  stopAction: (name: string, task: string): string =>
    `Action ${name} is still running in task ${task}. Stop it and continue?`,
  stopCommand: (task: string): string =>
    `The terminal in task ${task} is still open. Close it and stop what runs in it?`,
  openFailed: 'Failed to open the terminal',
  noShell: 'This image may have no shell. Enter the path of a binary in the image as the command.',
  notRunning: 'No task is running.',
  taskNotRunning: (task: string): string => `Task ${task} is not running.`,
  otherTask: (open: string, chosen: string): string =>
    `This terminal is in task ${open}. Click Open to switch to ${chosen}.`,
  runAgain: 'Run the command again',
  notRunningHint: 'A terminal requires a running task.',
  cliEquivalent: 'Equivalent CLI command',
  label: 'Task terminal',
} as const;
