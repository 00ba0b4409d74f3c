// SPDX-License-Identifier: MPL-2.0
// The links to a job's app, on its page.

import { type Job, routes, routeUrls } from '@serai/api';
import type { JSX } from 'preact';
import { useLive } from '../../../live/index.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';

/** Shows the URLs under which the ingress serves a job. Only a job with an `ingress.*` or `traefik.*` tag makes a request. */
export function JobUrls({ job }: { readonly job: Job }): JSX.Element | null {
  const isPublished = (job.TaskGroups ?? [])
    .flatMap((group) => [group, ...(group.Tasks ?? [])])
    .some(({ Services }) =>
      Services?.some(({ Tags }) => Tags?.some((tag) => /^(ingress|traefik)\./i.test(tag))),
    );
  const { value } = useLive(
    routes.ingress.status,
    isPublished && !job.Stop ? { options: { namespace: job.Namespace } } : undefined,
    { about: job.ID },
  );
  const urls = routeUrls(value?.Routes ?? [], job);
  if (urls.length === 0) return null;
  return (
    <p class="long">
      {strings.servedAt}{' '}
      {urls.map((url, at) => (
        <span key={url}>
          {at > 0 && ' · '}
          <a href={url} target="_blank" rel="noopener noreferrer">
            {url}
          </a>
        </span>
      ))}
    </p>
  );
}
