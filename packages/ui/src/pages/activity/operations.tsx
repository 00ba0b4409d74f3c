// SPDX-License-Identifier: MPL-2.0
// The list of operations.

import { isOperationOpen, type Operation, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, setQuery } from '../../app/index.ts';
import {
  Badge,
  Button,
  type Column,
  capitalize,
  EmptyState,
  parseTimestamp,
  Table,
  Time,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { Loaded, NamespaceFilter, operationActivity, operationBadge } from '../../objects/index.ts';
import { operationStrings as strings } from '../../strings/operations.ts';
import { pageTitles } from '../../strings/pages.ts';
import { ActivityHeader } from './tabs.tsx';

const rowsPerPage = 50;

const columns: readonly Column<Operation>[] = [
  { key: 'operation', title: strings.operation, cell: ({ Description }) => capitalize(Description) },
  {
    key: 'status',
    title: strings.status,
    cell: (row) => (
      <>
        <Badge plain {...operationBadge(row)} />
        <div class="muted long">{operationActivity(row)}</div>
      </>
    ),
  },
  { key: 'by', title: strings.startedBy, wide: true, cell: ({ StartedBy }) => StartedBy || strings.servers },
  { key: 'started', title: strings.started, cell: ({ Created }) => <Time at={parseTimestamp(Created)} /> },
];

/** The page that lists the operations, the open ones first. */
export function Page({ query }: PageProps): JSX.Element {
  const namespace = query.get('namespace') ?? '';
  const shown = Number(query.get('rows')) || rowsPerPage;
  const result = useLive(
    routes.operation.list,
    { options: { namespace: namespace || '*' } },
    // Only the operations of apps have events.
    { everyMs: 5_000 },
  );
  const rows = (result.value ?? []).toSorted(
    (a, b) => Number(isOperationOpen(b)) - Number(isOperationOpen(a)),
  );
  return (
    <>
      <ActivityHeader current="operations" />
      <div class="filters">
        <NamespaceFilter value={namespace} />
      </div>
      <Loaded result={result}>
        {() => (
          <Table
            label={pageTitles.operations}
            columns={columns}
            rows={rows.slice(0, shown)}
            list={namespace}
            keyOf={({ ID }) => ID}
            href={linkTo.operation}
            namespaceOf={({ Namespace }) => Namespace}
            empty={<EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
          />
        )}
      </Loaded>
      {rows.length > shown && (
        <p>
          <Button onClick={() => setQuery({ rows: String(shown + rowsPerPage) })}>{strings.more}</Button>
        </p>
      )}
    </>
  );
}
