// SPDX-License-Identifier: MPL-2.0
// The list view of the nodes page.

import { type NodeListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, ProblemNotice, setQuery } from '../../../app/index.ts';
import {
  Badge,
  Button,
  type Column,
  EmptyState,
  formatCount,
  formatMebibytes,
  formatPercent,
  Loading,
  Pager,
  SearchField,
  Select,
  Table,
} from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { nodeState } from '../../../objects/index.ts';
import { nodeStrings as strings } from '../../../strings/nodes.ts';
import { stateStrings } from '../../../strings/objects.ts';

const rowsPerPage = 50;

const columns: readonly Column<NodeListStub>[] = [
  { key: 'name', title: strings.columns.name, cell: ({ Name }) => Name, sort: 'name' },
  {
    key: 'state',
    title: strings.columns.state,
    cell: (node) => <Badge plain {...nodeState(node)} />,
    sort: 'status',
  },
  {
    key: 'datacenter',
    title: strings.columns.datacenter,
    cell: ({ Datacenter }) => Datacenter,
    sort: 'datacenter',
    wide: true,
  },
  { key: 'pool', title: strings.columns.pool, cell: ({ NodePool }) => NodePool, sort: 'pool', wide: true },
  { key: 'memory', title: strings.columns.memory, cell: memoryText, sort: 'memory', end: true },
  { key: 'cpu', title: strings.columns.cpu, cell: cpuText, sort: 'cpu', end: true, wide: true },
  {
    key: 'allocations',
    title: strings.columns.allocations,
    cell: ({ Allocated }) => formatCount(Allocated?.Allocations ?? 0),
    end: true,
    wide: true,
  },
  {
    key: 'version',
    title: strings.columns.version,
    cell: ({ Attributes, Version }) => Attributes?.['serai.version'] ?? `Nomad ${Version}`,
    sort: 'version',
    wide: true,
  },
];

function memoryText({ Allocated, NodeResources, ReservedResources }: NodeListStub): string {
  const all = (NodeResources?.Memory.MemoryMB ?? 0) - (ReservedResources?.Memory.MemoryMB ?? 0);
  return all > 0 ? `${formatPercent((Allocated?.MemoryMB ?? 0) / all)} of ${formatMebibytes(all)}` : '';
}

function cpuText({ Allocated, NodeResources, ReservedResources }: NodeListStub): string {
  const all = (NodeResources?.Cpu.CpuShares ?? 0) - (ReservedResources?.Cpu.CpuShares ?? 0);
  return all > 0 ? formatPercent((Allocated?.CPU ?? 0) / all) : '';
}

/** The API filter expression for each state. */
const filters: Readonly<Record<string, string>> = {
  ready: 'Status == ready and SchedulingEligibility == eligible',
  ineligible: 'Status == ready and SchedulingEligibility == ineligible and DrainStrategy is empty',
  draining: 'Status == ready and DrainStrategy is not empty',
  initializing: 'Status == initializing',
  disconnected: 'Status == disconnected',
  down: 'Status == down',
};

/** A table of nodes that the server sorts, filters and paginates. */
export function NodeList({ query }: { readonly query: URLSearchParams }): JSX.Element {
  const [name, state, after] = ['name', 'state', 'after'].map((key) => query.get(key) ?? '') as [
    string,
    string,
    string,
  ];
  const sort = { by: query.get('sort') || 'name', reverse: query.get('order') === 'down' };
  const filter = [name === '' ? '' : `Name contains ${JSON.stringify(name)}`, filters[state] ?? '']
    .filter((part) => part !== '')
    .join(' and ');
  const { value, error, retry, nextToken } = useLive(routes.nodes.list, {
    query: { os: true, resources: true, allocated: true, sort: sort.by },
    options: { perPage: rowsPerPage, nextToken: after, filter, reverse: sort.reverse },
  });
  const isFiltered = filter !== '';
  return (
    <>
      <div class="filters">
        <SearchField
          label={strings.find}
          value={name}
          onChange={(text) => setQuery({ name: text, after: '' })}
        />
        <Select
          bare
          label={strings.state}
          value={state}
          options={[
            { value: '', text: strings.anyState },
            ...Object.entries(stateStrings.nodes).map(([key, text]) => ({ value: key, text })),
          ]}
          onChange={(next) => setQuery({ state: next, after: '' })}
        />
      </div>
      {error !== undefined && <ProblemNotice error={error} retry={retry} whole={value === undefined} />}
      {value === undefined && error === undefined && <Loading lines={8} />}
      {value !== undefined && (
        <Table
          label={strings.title}
          columns={columns}
          rows={value ?? []}
          keyOf={({ ID }) => ID}
          href={({ ID }) => linkTo.node(ID)}
          sort={sort}
          onSort={({ by, reverse }) => setQuery({ sort: by, order: reverse ? 'down' : '', after: '' })}
          list={`${filter} ${after} ${sort.by} ${sort.reverse}`}
          empty={
            <EmptyState
              title={strings.noMatch}
              actions={
                isFiltered && (
                  <Button onClick={() => setQuery({ name: '', state: '', after: '' })}>
                    {strings.clear}
                  </Button>
                )
              }
            />
          }
        />
      )}
      <Pager
        first={after === '' ? undefined : () => setQuery({ after: '' }, { replace: false })}
        next={nextToken ? () => setQuery({ after: nextToken }, { replace: false }) : undefined}
      />
    </>
  );
}
