// SPDX-License-Identifier: MPL-2.0
// The app page.

import { ApiError, isOperationOpen, type Operation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, to, useTitle, useUsableTabs } from '../../app/index.ts';
import { Badge, LinkButton, Notice, PageHeader, Section, Tabs } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { CancelOperation, Loaded, operationActivity, statusBadge } from '../../objects/index.ts';
import { releaseStrings, appStrings as strings } from '../../strings/apps.ts';
import { operationStrings } from '../../strings/operations.ts';
import { pageTitles } from '../../strings/pages.ts';
import { Environment } from './environment.tsx';
import { ReleaseLogs } from './logs.tsx';
import { Releases } from './releases.tsx';
import { Services } from './services.tsx';
import { appRouteInput } from './view.ts';
import { Volumes } from './volumes.tsx';

/** The page of a Compose project. */
export function Page({ params, query }: PageProps): JSX.Element {
  const { id: ID = '', namespace: Namespace = 'default', view: wanted = '' } = params;
  const name = { ID, Namespace };
  const view = Object.hasOwn(strings.tabs, wanted) ? wanted : 'overview';
  const result = useLive(routes.project.get, appRouteInput(name));
  const work = useLive(
    routes.operation.list,
    { query: { project: ID }, options: { namespace: Namespace } },
    { everyMs: 2_000 },
  );
  const operations = work.value ?? [];
  const shown = operations.filter(
    (each, at) => isOperationOpen(each) || (at === 0 && (each.Status === 'failed' || each.UndoError !== '')),
  );
  // An app exists only once its first release has stored the job.
  const isAwaited =
    result.error instanceof ApiError && result.error.status === 404 && (work.first || shown.length > 0);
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
            {result.value && <Badge {...statusBadge(result.value.Status)} />}
            <span class="tag">{Namespace}</span>
          </>
        }
        actions={
          result.value && (
            <LinkButton icon="jobs" href={linkTo.job(name)}>
              {strings.job}
            </LinkButton>
          )
        }
      >
        {result.value?.URLs?.map((url) => (
          <div key={url} class="long">
            <a href={url} target="_blank" rel="noopener noreferrer">
              {url}
            </a>
          </div>
        ))}
      </PageHeader>
      {work.error !== undefined && result.error === undefined && (
        <ProblemNotice error={work.error} retry={work.retry} />
      )}
      {shown.toReversed().map((each) => (
        <OperationNotice key={each.ID} operation={each} />
      ))}
      {!isAwaited && (
        <Loaded key={`${Namespace} ${ID}`} result={result}>
          {(app) => (
            <>
              <Tabs label={strings.tabsLabel} current={view} tabs={tabs} />
              {view === 'overview' && (
                <>
                  <Services app={app} />
                  <Volumes app={app} />
                  <Section title={releaseStrings.latest}>
                    <Releases app={app} operations={operations} count={3} />
                  </Section>
                </>
              )}
              {view === 'releases' && <Releases app={app} operations={operations} />}
              {view === 'environment' && <Environment app={app} />}
              {view === 'logs' && (
                <ReleaseLogs app={app} number={Number(query.get('release')) || app.Release} />
              )}
            </>
          )}
        </Loaded>
      )}
    </>
  );
}

function OperationNotice({ operation }: { readonly operation: Operation }): JSX.Element {
  const { tone, label } = statusBadge(operation.Status);
  return (
    <Notice
      tone={operation.UndoError ? 'bad' : tone}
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
        operation.Error,
        operation.UndoError && `${operationStrings.notUndone}: ${operation.UndoError}`,
        operationActivity(operation),
      ]
        .filter(Boolean)
        .join('. ')}
    </Notice>
  );
}
