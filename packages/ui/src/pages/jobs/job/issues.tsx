// SPDX-License-Identifier: MPL-2.0
// The issues of one job, on its page.

import { type AllocListStub, failingAllocs, type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { Notice } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { issueTone } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { LastLines } from '../../../widgets/logs/index.ts';
import { shownIssues } from './view.ts';

/** Returns the allocations that made the deployment of a job's current version fail, or of the one it rolled back. */
export function useFailingAllocs(job: Job): readonly AllocListStub[] {
  const deployments = useLive(routes.jobs.deployments, jobRouteInput(job));
  const failed = deployments.value?.find(
    ({ Status, StatusDescription, JobCreateIndex, JobVersion }) =>
      Status === 'failed' &&
      JobCreateIndex === job.CreateIndex &&
      JobVersion === job.Version - Number(/ - rolling back to job version \d+$/.test(StatusDescription)),
  );
  const { value } = useLive(
    routes.deployments.allocations,
    failed && { params: { id: failed.ID }, options: { namespace: job.Namespace } },
  );
  return failingAllocs(value ?? []).slice(0, 3);
}

interface IssuesProps {
  readonly job: Job;
  readonly failing: readonly AllocListStub[];
}

/** Shows a job's failed deployment, with the output of its failing tasks, its crashes, failing health checks and its outages. */
export function JobIssues({ job, failing }: IssuesProps): JSX.Element {
  const { value } = useLive(
    routes.overview.attention,
    { query: { job: job.ID }, options: { namespace: job.Namespace } },
    { about: job.ID },
  );
  const issues = shownIssues(job, value?.Items ?? []);
  return (
    <>
      {issues.map((item) => (
        <Notice key={item.What} tone={issueTone(item)} title={item.What}>
          {item.Why}
        </Notice>
      ))}
      {issues.some(({ Kind }) => Kind.startsWith('deployment-')) &&
        failing.map((alloc) => <LastLines key={alloc.ID} alloc={alloc} />)}
    </>
  );
}
