// SPDX-License-Identifier: MPL-2.0
// Logs and terminals.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const logTexts = {
  title: pageTitles.logs,
  last: (allocation: string): string => `What ${allocation} wrote last`,
  of: (job: string): string => `Logs of ${job}`,
  find: 'Find in logs',
  findHint: 'Text, or /pattern/',
  mode: 'What to do with lines that have it',
  modes: { mark: 'Mark', with: 'Only these', without: 'All others' },
  next: 'Next line with it',
  previous: 'Previous line with it',
  nothingFound: 'No line has it',
  wrap: 'Wrap lines',
  times: 'Times',
  timesHint: 'The time that a line names, else when it came. Lines from before you looked may have none.',
  sources: 'Logs',
  back: 'How far back',
  backs: { '65536': 'Last 64 KiB', '1048576': 'Last MiB', all: 'From the start' } as Readonly<
    Record<string, string>
  >,
  download: 'Save these lines',
  toEnd: (count: number): string => (count > 0 ? counted(count, 'new line') : 'To the end'),
  lines: (shown: number, all: number): string =>
    shown === all ? counted(all, 'line') : `${shown.toLocaleString('en')} of ${counted(all, 'line')}`,
  dropped: (count: number): string => `${counted(count, 'older line was', 'older lines were')} let go`,
  empty: 'Nothing was written yet',
  emptyHint: 'You are connected: new lines appear here.',
  noMatch: 'No line fits',
  ended: 'The connection has ended.',
  endedHint: 'What was read stays here.',
  again: 'Connect again',
  live: 'Live',
  connecting: 'Connecting…',
  stdout: 'output',
  stderr: 'errors',
  unreadable: 'Some logs can’t be read',
} as const;

export const terminalTexts = {
  leave: 'Shift Tab leaves the terminal',
  title: pageTitles.terminal,
  task: 'Task',
  command: 'Command',
  commandHint: 'Empty: bash where there is one, else sh',
  open: 'Open',
  again: 'Open a new one',
  connecting: 'Connecting…',
  ended: (code: number): string =>
    code === 0 ? 'The program has ended.' : `The program ended with ${code}.`,
  cut: 'The connection was cut.',
  cutHint:
    'If this happens after a minute without typing, a proxy between you and the agent ends quiet connections: let it allow WebSockets and a longer idle time.',
  refused: 'The terminal did not open',
  noShell: 'This image may have no shell. Type the path of a program that is in it as the command.',
  notRunning: 'No task runs here now.',
  notRunningHint: 'A terminal opens beside a running task.',
  same: 'The same from a command line',
  label: 'Terminal of the task',
} as const;
