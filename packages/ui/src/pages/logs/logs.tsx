// SPDX-License-Identifier: MPL-2.0
// The job logs page.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, to, useTitle } from '../../app/index.ts';
import { PageHeader } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationPageStrings } from '../../strings/allocations.ts';
import { logSearchStrings, logStrings as strings } from '../../strings/logs.ts';
import { LogViewer } from '../../widgets/logs/index.ts';

/** The page that streams the logs of all of a job's allocations in one view. */
export function Page({ query }: PageProps): JSX.Element {
  const job = query.get('job') ?? '';
  const namespace = query.get('namespace') ?? 'default';
  const { value } = useLive(routes.jobs.allocations, { params: { id: job }, options: { namespace } });
  const names = new Map((value ?? []).map(({ ID, Name }) => [ID, /\w*\[\d+\]$/.exec(Name)?.[0] ?? Name]));
  useTitle(job, strings.title);
  return (
    <>
      <PageHeader
        title={strings.of(job)}
        actions={<a href={to('logs/search', { job, namespace })}>{logSearchStrings.open}</a>}
        crumbs={[
          { text: allocationPageStrings.jobs, href: to('jobs') },
          { text: job, href: linkTo.job({ ID: job, Namespace: namespace }) },
        ]}
      />
      <LogViewer
        request={{
          job,
          namespace,
          allocations: [],
          group: query.get('group') ?? '',
          task: query.get('task') ?? '',
        }}
        nameOf={(allocation) => `${names.get(allocation) ?? ''} ${allocation.slice(0, 4)}`.trim()}
      />
    </>
  );
}
