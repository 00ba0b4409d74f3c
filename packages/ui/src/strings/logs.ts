// SPDX-License-Identifier: MPL-2.0
// UI strings of the log viewer and the terminal.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const logTexts = {
  title: pageTitles.logs,
  last: (allocation: string): string => `Recent output of ${allocation}`,
  of: (job: string): string => `Logs of ${job}`,
  find: 'Find in logs',
  findHint: 'Text, or /pattern/',
  mode: 'Matching lines',
  modes: { mark: 'Highlight', with: 'Show only', without: 'Exclude' },
  next: 'Next match',
  previous: 'Previous match',
  nothingFound: 'No matches',
  wrap: 'Wrap lines',
  times: 'Timestamps',
  timesHint: 'The timestamp in the line, or else the time it arrived. Earlier lines may have none.',
  sources: 'Logs',
  back: 'Range',
  backs: { '65536': 'Last 64 KiB', '1048576': 'Last MiB', all: 'From the start' } as Readonly<
    Record<string, string>
  >,
  download: 'Download these lines',
  toEnd: (count: number): string => (count > 0 ? counted(count, 'new line') : 'Jump to the end'),
  lines: (shown: number, all: number): string =>
    shown === all ? counted(all, 'line') : `${shown.toLocaleString('en')} of ${counted(all, 'line')}`,
  dropped: (count: number): string => `${counted(count, 'older line was', 'older lines were')} dropped`,
  empty: 'No output yet',
  emptyHint: 'Connected. New lines will appear here.',
  noMatch: 'No matching lines',
  ended: 'The connection was closed.',
  endedHint: 'The lines received so far are kept.',
  again: 'Reconnect',
  live: 'Live',
  connecting: 'Connecting…',
  stdout: 'stdout',
  stderr: 'stderr',
  unreadable: 'Some logs can’t be read',
} as const;

export const terminalTexts = {
  leave: 'Press Shift-Tab to leave the terminal',
  title: pageTitles.terminal,
  task: 'Task',
  command: 'Command',
  commandHint: 'Default: bash if available, otherwise sh',
  open: 'Open',
  again: 'Open a new terminal',
  connecting: 'Connecting…',
  ended: (code: number): string =>
    code === 0 ? 'The command exited.' : `The command exited with code ${code}.`,
  cut: 'The connection was lost.',
  cutHint:
    'If this happens after a minute without typing, a proxy between you and the agent is closing idle connections. Configure it to allow WebSockets and a longer idle timeout.',
  refused: 'Failed to open the terminal',
  noShell: 'This image may have no shell. Enter the path of a binary in the image as the command.',
  notRunning: 'No task is running.',
  notRunningHint: 'A terminal requires a running task.',
  same: 'Equivalent CLI command',
  label: 'Task terminal',
} as const;
