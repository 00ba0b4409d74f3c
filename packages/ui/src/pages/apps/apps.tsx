// SPDX-License-Identifier: MPL-2.0
// The app list.

import { type AttentionItem, type ProjectStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { IfPermitted, linkTo, type PageProps, to } from '../../app/index.ts';
import { Badge, type Column, EmptyState, LinkButton, PageHeader, Table } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, NamespaceFilter } from '../../objects/index.ts';
import { appStrings as strings } from '../../strings/apps.ts';
import { pageTitles } from '../../strings/pages.ts';
import { badgeWithProblems, issuesOf } from './problems.tsx';
import { shownStatus } from './view.ts';

const columnsWith = (items: readonly AttentionItem[]): readonly Column<ProjectStub>[] => [
  { key: 'name', title: strings.name, cell: ({ ID }) => ID },
  {
    key: 'status',
    title: strings.status,
    cell: (app) => <Badge plain {...badgeWithProblems(shownStatus(app), issuesOf(app, items))} />,
  },
  { key: 'url', title: strings.url, cell: ({ URLs }) => <span class="long">{URLs?.[0]}</span> },
  {
    key: 'services',
    title: strings.services,
    wide: true,
    cell: ({ Services }) => Services?.map(({ Name }) => Name).join(', '),
  },
  { key: 'release', title: strings.release, wide: true, end: true, cell: ({ Release }) => Release || '' },
];

/** The page that lists the Compose projects. */
export function Page({ query }: PageProps): JSX.Element {
  const namespace = query.get('namespace') ?? '';
  const result = useLive(routes.project.list, { options: { namespace: namespace || '*' } });
  const attention = useLive(routes.overview.attention, {});
  return (
    <>
      <PageHeader
        title={pageTitles.apps}
        actions={
          <IfPermitted anyOf={['submit-job on any namespace', 'register-job on any namespace']}>
            <LinkButton href={to('jobs/run')}>{strings.paste}</LinkButton>
            <LinkButton icon="plus" href={to('deploy')}>
              {pageTitles.newApp}
            </LinkButton>
          </IfPermitted>
        }
      />
      <div class="filters">
        <NamespaceFilter value={namespace} />
      </div>
      <Loaded result={result}>
        {(apps) => (
          <Table
            label={pageTitles.apps}
            columns={columnsWith(attention.value?.Items ?? [])}
            rows={apps ?? []}
            list={namespace}
            keyOf={({ ID, Namespace }) => `${Namespace} ${ID}`}
            href={(app) => linkTo.app(app)}
            namespaceOf={({ Namespace }) => Namespace}
            empty={<EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
          />
        )}
      </Loaded>
    </>
  );
}
