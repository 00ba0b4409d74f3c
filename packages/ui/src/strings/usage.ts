// SPDX-License-Identifier: MPL-2.0
// UI strings of the usage charts and lists.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the CPU, memory and restart charts, the suggested task sizes and the Usage page. */
export const usageStrings = {
  title: pageTitles.usage,
  period: 'Period',
  ranges: [
    { value: 'hour', text: 'Last hour' },
    { value: 'day', text: 'Last day' },
  ],
  memory: 'Memory',
  cpu: 'CPU',
  restarts: 'Task restarts',
  reserved: 'reserved',
  limit: 'limit',
  capacity: 'total',
  megahertz: (value: number): string => `${Math.round(value).toLocaleString('en')} MHz`,
  none: 'No usage was recorded in this period.',
  missing: (count: number): string =>
    `Usage from ${pluralize(count, 'node')} is missing. A node reports it only while it is reachable and runs Serai.`,
  sizes: 'Task sizes',
  sizesHint:
    'The most that one instance used in the last day. Suggestions add 30 % to memory and 20 % to CPU, rounded up to a multiple of 16 MiB and 25 MHz.',
  task: 'Task',
  peakMemory: 'Peak memory',
  busiestHour: 'CPU, busiest hour',
  suggested: 'Suggested size',
  suggestion: (memory: number, cpu: number): string => `memory = ${memory}${cpu > 0 ? `, cpu = ${cpu}` : ''}`,
  tooEarly: 'After 10 minutes of running',
  of: (used: string, all: string): string => `${used} of ${all}`,
  lists: { jobs: pageTitles.jobs, allocations: pageTitles.allocations, nodes: pageTitles.nodes },
  listsLabel: 'Usage by',
  name: 'Name',
  memoryShare: 'Memory %',
  cpuShare: 'CPU %',
  restartsToday: 'Restarts, last day',
  nothingRuns: 'Nothing is running',
  more: 'Show more',
  sortForRest: 'Sort by another column, or in the other direction, to see others.',
  firstRows: (shown: number, total: number): string => `Showing the first ${shown} of ${total}.`,
} as const;
