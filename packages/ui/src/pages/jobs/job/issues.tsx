// SPDX-License-Identifier: MPL-2.0
// The issues of one job, on its page.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { capitalize, Notice } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';

/** The kinds of issues that no other section of the job's page explains. */
const kinds = ['deployment-failed', 'deployment-rolled-back', 'check-failing'];

/** Shows a job's failed deployment and failing health checks, as the cluster overview reports them. */
export function JobIssues({ job }: { readonly job: Job }): JSX.Element {
  const { value } = useLive(
    routes.overview.attention,
    { options: { namespace: job.Namespace } },
    { about: job.ID },
  );
  const issues = (value?.Items ?? []).filter(
    ({ Kind, ID, Namespace }) => kinds.includes(Kind) && ID === job.ID && Namespace === job.Namespace,
  );
  return (
    <>
      {issues.map(({ What, Why }) => (
        <Notice key={What} tone="bad" title={What}>
          {capitalize(Why)}
        </Notice>
      ))}
    </>
  );
}
