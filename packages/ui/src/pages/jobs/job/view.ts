// SPDX-License-Identifier: MPL-2.0
// What the tabs of the job page share.

import type { AttentionItem, Job, JobOverview } from '@serai/api';

/** The props of every tab of the web UI's job page: the job, its health summary and the URL's query parameters. */
export interface JobTabProps {
  readonly job: Job;
  /** Undefined while loading. */
  readonly overview: JobOverview | undefined;
  readonly query: URLSearchParams;
}

/** Whether a job is that of a Compose project, which has an app page. */
export const isAppJob = ({ Meta, ParentID }: Job): boolean =>
  Meta?.['compose_project'] !== undefined && ParentID === '';

/** The kinds of issues that no other section of the job's page explains. */
const kinds = [
  'deployment-failed',
  'deployment-rolled-back',
  'task-crashing',
  'check-failing',
  'check-flapping',
  'name-down',
  'route-down',
  'route-degraded',
  'requests-failing',
  'ingress-route-closed',
  'ingress-route-unreachable',
  'service-address-unreachable',
];

/** Returns the issues that a job's page lists. For a project, these are the same as on its app page. */
export const shownIssues = (job: Job, items: readonly AttentionItem[]): AttentionItem[] =>
  items.filter(
    ({ Kind, Object: object, ID, Namespace }) =>
      ID === job.ID &&
      Namespace === job.Namespace &&
      (kinds.includes(Kind) || (object === 'job' && isAppJob(job))),
  );
