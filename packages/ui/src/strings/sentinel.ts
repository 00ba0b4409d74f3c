// SPDX-License-Identifier: MPL-2.0
// UI strings of the Sentinel pages.

import { pageTitles } from './pages.ts';

/** UI strings of the pages that list, edit and test Sentinel policies. */
export const sentinelStrings = {
  title: pageTitles.sentinel,
  noun: 'Sentinel policy',
  create: 'New policy',
  none: 'No Sentinel policies yet',
  noneHint: 'A Sentinel policy checks every submitted job, for example to allow only certain images.',
  level: 'Enforcement',
  levels: {
    advisory: 'advisory (warns)',
    'soft-mandatory': 'soft-mandatory (can be overridden)',
    'hard-mandatory': 'hard-mandatory (rejects)',
  },
  appliesTo: 'Applies to',
  everywhere: 'all namespaces',
  source: 'Policy',
  example: `# Every task must use the Docker driver.
main = rule {
  all job.task_groups as group {
    all group.tasks as task {
      task.driver is "docker"
    }
  }
}
`,
  deleteHint: 'Submitted jobs are no longer checked against it.',
  test: 'Test against a job',
  testHint: 'Runs the text in the editor against a job of this cluster. Nothing is saved.',
  job: 'Job',
  run: 'Test',
  findJob: 'Find a job',
  moreJobs: (shown: number): string => `Only the first ${shown} jobs are listed. Search for the others.`,
  noJobs: 'There is no job to test against.',
  passes: (job: string): string => `Job ${job} passes`,
  fails: (job: string): string => `Job ${job} fails`,
} as const;
