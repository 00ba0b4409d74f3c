// SPDX-License-Identifier: MPL-2.0
// The job page.

import { ApiError, type Job, type JobOverview, routes } from '@serai/api';
import type { ComponentType, JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, to, useTitle } from '../../../app/index.ts';
import {
  Badge,
  type Breadcrumb,
  EmptyState,
  LinkButton,
  Loading,
  Markdown,
  Notice,
  nanosecondsToMs,
  PageHeader,
  Tabs,
  Time,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobState } from '../../../objects/index.ts';
import { appStrings } from '../../../strings/apps.ts';
import { jobStrings as strings } from '../../../strings/jobs.ts';
import { JobActions } from './actions.tsx';
import { Allocations } from './allocations.tsx';
import { Definition } from './definition.tsx';
import { Deployments } from './deployments.tsx';
import { Launches } from './launches.tsx';
import { Overview } from './overview.tsx';
import { JobEvaluations, JobServices } from './related.tsx';
import { Versions } from './versions.tsx';
import { isAppJob, type JobTabProps } from './view.ts';

const views: Readonly<Record<string, ComponentType<JobTabProps>>> = {
  overview: Overview,
  launches: Launches,
  allocations: Allocations,
  versions: Versions,
  deployments: Deployments,
  services: JobServices,
  evaluations: JobEvaluations,
  definition: Definition,
};

/** The job page: a header with actions, and tabs that each have their own URL. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { job: id = '', namespace = 'default', view = 'overview' } = params;
  const target = { params: { id }, options: { namespace } };
  const { value: job, error, retry } = useLive(routes.jobs.get, target);
  const overview = useOverview(job);
  useTitle(id, strings.title);
  if (error instanceof ApiError && error.status === 404)
    return (
      <EmptyState
        title={strings.notFound}
        actions={<LinkButton href={to('jobs')}>{strings.toList}</LinkButton>}
      >
        {strings.notFoundHint}
      </EmptyState>
    );
  if (error !== undefined && !job) return <ProblemNotice error={error} retry={retry} whole />;
  if (!job) return <Loading lines={8} />;
  const name = Object.hasOwn(views, view) ? view : 'overview';
  const View = views[name] ?? Overview;
  return (
    <>
      <Head key={`${job.Namespace} ${job.ID}`} job={job} overview={overview} />
      {isAppJob(job) && (
        <Notice
          tone="off"
          title={appStrings.ofJob}
          actions={
            <LinkButton kind="main" href={linkTo.app(job)}>
              {appStrings.open}
            </LinkButton>
          }
        >
          {appStrings.ofJobHint}
        </Notice>
      )}
      <JobTabs job={job} current={name} />
      <View key={`view ${job.Namespace} ${job.ID}`} job={job} overview={overview} query={query} />
    </>
  );
}

function useOverview(job: Job | undefined): JobOverview | undefined {
  const { value } = useLive(
    routes.overview.jobs,
    job && {
      query: { parent: job.ParentID },
      options: { namespace: job.Namespace, filter: `ID == ${JSON.stringify(job.ID)}` },
    },
    job ? { about: job.ID } : {},
  );
  return value?.Jobs?.[0];
}

function Head({
  job,
  overview,
}: {
  readonly job: Job;
  readonly overview: JobOverview | undefined;
}): JSX.Element {
  const crumbs: Breadcrumb[] = [{ text: strings.title, href: to('jobs') }];
  const parent = { ID: job.ParentID, Namespace: job.Namespace };
  if (job.ParentID !== '') crumbs.push({ text: job.ParentID, href: linkTo.job(parent, 'launches') });
  const links = (job.UI?.Links ?? []).filter(({ URL: url }) => /^https?:\/\//i.test(url));
  return (
    <PageHeader
      title={job.Name || job.ID}
      crumbs={crumbs}
      marks={
        <>
          {overview && <Badge {...jobState(overview.State)} />}
          <span class="tag">{job.Type}</span>
          <span class="tag" title={strings.columns.namespace}>
            {job.Namespace}
          </span>
        </>
      }
      actions={<JobActions job={job} overview={overview} />}
    >
      {isAppJob(job) ? strings.changed : `${strings.version(job.Version)}, ${strings.submitted}`}{' '}
      <Time at={nanosecondsToMs(job.SubmitTime)} />
      {links.map(({ Label, URL: url }) => (
        <span key={url}>
          {' · '}
          <a href={url} target="_blank" rel="noopener noreferrer">
            {Label || url}
          </a>
        </span>
      ))}
      {job.UI?.Description && <Markdown text={job.UI.Description} />}
    </PageHeader>
  );
}

function JobTabs({ job, current }: { readonly job: Job; readonly current: string }): JSX.Element {
  const isParent = job.Periodic !== null || (job.ParameterizedJob !== null && !job.Dispatched);
  const names = isParent
    ? (['overview', 'launches', 'versions', 'definition'] as const)
    : ([
        'overview',
        'allocations',
        'versions',
        'deployments',
        'services',
        'evaluations',
        'definition',
      ] as const);
  return (
    <Tabs
      label={strings.tabs.label}
      current={current}
      tabs={names
        .filter((name) => name !== 'deployments' || job.Type === 'service' || job.Type === 'system')
        .map((name) => ({
          key: name,
          text: strings.tabs[name],
          href: linkTo.job(job, name === 'overview' ? '' : name),
        }))}
    />
  );
}
