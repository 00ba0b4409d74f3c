// SPDX-License-Identifier: MPL-2.0
// What the tabs of the job page share.

import type { Job, JobOverview } from '@serai/api';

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
