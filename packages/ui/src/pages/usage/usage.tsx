// SPDX-License-Identifier: MPL-2.0
// The Usage page.

import { routes, type UsageRow } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps, ProblemNotice, setQuery, to } from '../../app/index.ts';
import {
  Button,
  type Column,
  EmptyState,
  formatBytes,
  formatCount,
  formatPercent,
  Loading,
  Notice,
  PageHeader,
  Table,
  Tabs,
} from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { usageStrings as strings } from '../../strings/usage.ts';
import { usagePollMs } from '../../widgets/usage/index.ts';

const kinds = ['jobs', 'allocations', 'nodes'] as const;
const rowsPerPage = 100;
/** The most rows that the server returns. */
const maxRows = 1_000;

const links = {
  jobs: (row: UsageRow) => linkTo.job(row),
  allocations: ({ ID }: UsageRow) => linkTo.allocation(ID),
  nodes: ({ ID }: UsageRow) => linkTo.node(ID),
};

const share = (used: number, all: number): string => (all > 0 ? formatPercent(used / all) : '');
const numeric = (sort: string, title: string, cell: (row: UsageRow) => string): Column<UsageRow> => ({
  key: sort,
  sort,
  title,
  cell,
  end: true,
  wide: sort !== 'memory' && sort !== 'cpu',
});

const columns: readonly Column<UsageRow>[] = [
  { key: 'name', title: strings.name, cell: ({ Name }) => Name },
  numeric('memory', strings.memory, (row) =>
    strings.of(formatBytes(row.MemoryBytes), formatBytes(row.ReservedMemoryBytes)),
  ),
  numeric('memory-percent', strings.memoryShare, (row) => share(row.MemoryBytes, row.ReservedMemoryBytes)),
  numeric('cpu', strings.cpu, (row) => strings.of(formatCount(row.CPU), strings.megahertz(row.ReservedCPU))),
  numeric('cpu-percent', strings.cpuShare, (row) => share(row.CPU, row.ReservedCPU)),
  numeric('restarts', strings.restartsToday, (row) => formatCount(row.Restarts)),
];

/** The page that lists jobs, allocations or nodes by their latest CPU usage, memory usage or restarts. */
export function Page({ query }: PageProps): JSX.Element {
  const kind = kinds.find((each) => each === query.get('by')) ?? 'jobs';
  const by = query.get('sort') || 'memory';
  const isAscending = query.get('order') === 'up';
  const limit = Math.min(Number(query.get('rows')) || rowsPerPage, maxRows);
  const { value, error, retry } = useLive(
    routes.usage[kind],
    { query: { sort: by, limit }, options: { namespace: '*', reverse: isAscending } },
    { everyMs: usagePollMs },
  );
  const rows = value?.Rows ?? [];
  const tabs = kinds.map((key) => ({ key, text: strings.lists[key], href: to('usage', { by: key }) }));
  return (
    <>
      <PageHeader title={strings.title} />
      <Tabs label={strings.listsLabel} current={kind} tabs={tabs} />
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value && value.MissingNodes > 0 && <Notice tone="warn" title={strings.missing(value.MissingNodes)} />}
      {value && (
        <Table
          label={strings.title}
          columns={columns}
          rows={rows}
          keyOf={({ Namespace, ID }) => `${Namespace} ${ID}`}
          href={links[kind]}
          namespaceOf={kind === 'nodes' ? undefined : ({ Namespace }) => Namespace}
          sort={{ by, reverse: !isAscending }}
          // A column starts with its highest values.
          onSort={(next) => setQuery({ sort: next.by, order: next.by === by && !isAscending ? 'up' : '' })}
          list={`${kind} ${by} ${isAscending}`}
          empty={value.MissingNodes === 0 && <EmptyState title={strings.nothingRuns} />}
        />
      )}
      {value && value.Total > rows.length && (
        <p class="muted">
          {strings.firstRows(rows.length, value.Total)}{' '}
          {limit < maxRows ? (
            <Button small onClick={() => setQuery({ rows: String(limit + rowsPerPage) })}>
              {strings.more}
            </Button>
          ) : (
            strings.sortForRest
          )}
        </p>
      )}
    </>
  );
}
