// SPDX-License-Identifier: MPL-2.0
// The app page.

import {
  ApiError,
  type AttentionItem,
  type GitSource,
  isOperationOpen,
  type Operation,
  type Project,
  routes,
} from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { linkTo, type PageProps, ProblemNotice, to, useTitle, useUsableTabs } from '../../app/index.ts';
import {
  Badge,
  LinkButton,
  Notice,
  nowMs,
  PageHeader,
  parseTimestamp,
  Section,
  Tabs,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { CancelOperation, Loaded, operationActivity, operationBadge } from '../../objects/index.ts';
import { releaseStrings, appStrings as strings } from '../../strings/apps.ts';
import { readableErrors } from '../../strings/error-list.ts';
import { operationStrings } from '../../strings/operations.ts';
import { pageTitles } from '../../strings/pages.ts';
import { AppCharts } from './charts.tsx';
import { Commits, useGitSource } from './commits.tsx';
import { Environment } from './environment.tsx';
import { ReleaseLogs } from './logs.tsx';
import { badgeWithProblems, ProblemList, useProblems } from './problems.tsx';
import { Releases } from './releases.tsx';
import { Start } from './service-actions.tsx';
import { Services } from './services.tsx';
import { appRouteInput, shownStatus } from './view.ts';
import { Volumes } from './volumes.tsx';

/** How long before the page was opened an operation may have failed to be shown on it, in milliseconds. */
const justFailedMs = 10_000;

/** The page of a Compose project. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { id: ID = '', namespace: Namespace = 'default', view: wanted = '' } = params;
  const name = { ID, Namespace };
  const view = Object.hasOwn(strings.tabs, wanted) ? wanted : 'overview';
  const result = useLive(routes.project.get, appRouteInput(name));
  const work = useLive(
    routes.operation.list,
    { query: { project: ID }, options: { namespace: Namespace } },
    { about: ID },
  );
  const operations = work.value ?? [];
  const problems = useProblems(result.value);
  // An app exists only once its first release has stored the job.
  const isMissing = result.error instanceof ApiError && result.error.status === 404;
  const shown = useShownOperations(operations, isMissing);
  const source = useGitSource(name);
  const isAwaited = isMissing && (work.first || shown.length > 0 || source !== undefined);
  // "Healthy" waits for the problems, which may contradict it.
  const status =
    result.value?.Status === 'healthy' && problems.first
      ? undefined
      : result.value && shownStatus(result.value);
  const tabs = useUsableTabs(strings.tabs, Namespace).map(([key, text]) => ({
    key,
    text,
    href: linkTo.app(name, key === 'overview' ? '' : key),
  }));
  useTitle(ID, pageTitles.apps);
  return (
    <>
      <PageHeader
        title={ID}
        crumbs={[{ text: pageTitles.apps, href: to('apps') }]}
        marks={
          <>
            {status && <Badge {...badgeWithProblems(status, problems.issues)} />}
            <span class="tag">{Namespace}</span>
          </>
        }
        actions={
          result.value && (
            <>
              {result.value.Status === 'stopped' && <Start app={result.value} />}
              <LinkButton icon="jobs" href={linkTo.job(name)}>
                {strings.job}
              </LinkButton>
            </>
          )
        }
      >
        {result.value?.URLs?.map(siteLink)}
      </PageHeader>
      {work.error !== undefined && result.error === undefined && (
        <ProblemNotice error={work.error} retry={work.retry} />
      )}
      {shown.toReversed().map((each) => (
        <OperationNotice key={each.ID} operation={each} />
      ))}
      {isAwaited && source && <Commits source={source} />}
      {!isAwaited && (
        <Loaded key={`${Namespace} ${ID}`} result={result}>
          {(app) => (
            <>
              <Tabs label={strings.tabsLabel} current={view} tabs={tabs} />
              {view === 'overview' && <ProblemList app={app} problems={problems} />}
              <View {...{ app, view, query, operations, source }} issues={problems.issues} />
            </>
          )}
        </Loaded>
      )}
    </>
  );
}

const siteLink = (url: string): JSX.Element => (
  <div key={url} class="long">
    <a href={url} target="_blank" rel="noopener noreferrer">
      {url}
    </a>
  </div>
);

/** Returns the open operations, and the latest one if its failure is news, left something behind, or left no app. */
function useShownOperations(operations: readonly Operation[], isMissing: boolean): Operation[] {
  const [openedMs] = useState(nowMs);
  const hasFailed = ({ Status, Ended, UndoError }: Operation): boolean =>
    UndoError !== '' ||
    (Status === 'failed' && (isMissing || (parseTimestamp(Ended) ?? 0) > openedMs - justFailedMs));
  return operations.filter((each, at) => isOperationOpen(each) || (at === 0 && hasFailed(each)));
}

interface ViewProps extends Pick<PageProps, 'query'> {
  readonly app: Project;
  readonly view: string;
  readonly source: GitSource | undefined;
  readonly operations: readonly Operation[];
  readonly issues: readonly AttentionItem[];
}

/** Returns the release that a link names by its number, or as the last `failed` one. The default is the current one. */
function selectedRelease({ Release, Releases: all }: Project, wanted: string | null): number {
  return (
    (wanted === 'failed' ? all?.find(({ Status }) => Status === 'failed')?.Number : Number(wanted)) || Release
  );
}

function View({ app, view, query, operations, issues, source }: ViewProps): JSX.Element {
  const releases = { app, operations };
  if (view === 'releases') return <Releases {...releases} />;
  if (view === 'environment') return <Environment app={app} />;
  if (view === 'logs')
    return (
      <ReleaseLogs
        app={app}
        number={selectedRelease(app, query.get('release'))}
        service={query.get('service') ?? ''}
      />
    );
  return (
    <>
      <Services app={app} issues={issues} />
      {source && <Commits source={source} />}
      <AppCharts app={app} />
      <Volumes app={app} />
      <Section title={releaseStrings.latest}>
        <Releases {...releases} count={3} />
      </Section>
    </>
  );
}

function OperationNotice({ operation }: { readonly operation: Operation }): JSX.Element {
  const { tone, label } = operationBadge(operation);
  // Reading a failure tells the servers that its starter has seen it, so that it does not become an issue.
  useLive(routes.operation.get, operation.Status === 'failed' ? appRouteInput(operation) : undefined);
  return (
    <Notice
      tone={operation.UndoError ? 'bad' : operation.Status === 'failed' ? 'warn' : tone}
      title={`${label}: ${operation.Description}${releaseStrings.by(operation.StartedBy || operationStrings.servers)}`}
      actions={
        <>
          <LinkButton href={linkTo.operation(operation)}>
            {isOperationOpen(operation) ? operationStrings.follow : operationStrings.steps}
          </LinkButton>
          <CancelOperation operation={operation} />
        </>
      }
    >
      {[
        readableErrors(operation.Error),
        operation.UndoError && `${operationStrings.notUndone}: ${operation.UndoError}`,
        operationActivity(operation),
      ]
        .filter(Boolean)
        .join('. ')}
    </Notice>
  );
}
