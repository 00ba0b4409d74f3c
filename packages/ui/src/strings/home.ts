// SPDX-License-Identifier: MPL-2.0
// The first page.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const homeTexts = {
  title: pageTitles.home,
  well: 'All is well',
  wellSince: 'No trouble since',
  /** `soon`: none of it hurts yet */
  needs: (count: number, soon: boolean): string =>
    soon
      ? `All runs, and ${counted(count, 'thing needs', 'things need')} you some time`
      : `Not all is well: ${counted(count, 'thing needs', 'things need')} you`,
  changed: 'Changed in the last hour',
  unchanged: 'Nothing was changed in the last hour',
  allChanges: 'All changes',
  jobs: 'Jobs',
  jobCount: (count: number): string => counted(count, 'job'),
  noJobs: 'Nothing runs yet',
  noJobsHint: 'A job says what should run and how often.',
  run: 'Run a job',
  since: 'since',
  ends: 'ends',
  next: 'Next:',
  open: 'Look',
  logs: 'Logs',
  command: 'Copy the command for this',
  more: (count: number): string => `${counted(count, 'more is', 'more are')} not shown. Mend these first.`,
  hidden: (parts: string): string => `Your token may not see ${parts}, so trouble there is not told here.`,
  hiddenPart: (part: string, needed: string): string => `${part} (needs ${needed})`,
  severities: { high: 'now', medium: 'soon', low: 'some time' } as Readonly<Record<string, string>>,
} as const;
