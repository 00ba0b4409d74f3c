// SPDX-License-Identifier: MPL-2.0
// UI strings of the overview page.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the overview page. */
export const homeStrings = {
  title: pageTitles.home,
  healthy: 'Everything is healthy',
  unready: (count: number): string => `${pluralize(count, 'job is', 'jobs are')} not fully healthy yet`,
  /** `soon`: none of the issues is urgent. */
  issuesNeedAttention: (count: number, soon: boolean): string =>
    soon
      ? `Everything is running, but ${pluralize(count, 'issue needs', 'issues need')} attention soon`
      : `${pluralize(count, 'issue needs', 'issues need')} attention`,
  changed: 'Changed in the last hour',
  unchanged: 'No changes in the last hour',
  allChanges: 'All changes',
  jobs: 'Jobs',
  jobCount: (count: number): string => pluralize(count, 'job'),
  noJobs: 'No jobs yet',
  noJobsHint: 'Deploy a container image with a short form, or run a job file or Compose file.',
  deploy: pageTitles.newApp,
  run: 'Run a job',
  duration: 'for',
  expires: 'expires',
  next: 'Next:',
  details: 'Details',
  logs: 'Logs',
  command: 'Copy the command',
  more: (count: number): string => `${pluralize(count, 'more is', 'more are')} not shown.`,
  showMore: 'Show more',
  dismiss: 'Dismiss',
  dismissed: 'Dismissed the issue',
  hidden: (parts: string): string => `Your token can’t read ${parts}, so issues there are not shown.`,
  hiddenPart: (part: string, needed: string): string => `${part} (requires ${needed})`,
  severities: { high: 'high', medium: 'medium', low: 'low' } as Readonly<Record<string, string>>,
} as const;
