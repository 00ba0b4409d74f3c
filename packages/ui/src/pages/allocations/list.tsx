// SPDX-License-Identifier: MPL-2.0
// The allocation list.

import { type AllocListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps } from '../../app/index.ts';
import { Badge, type Column, nanosecondsToMs, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationState, lastFailedExit } from '../../objects/index.ts';
import { listStrings } from '../../strings/lists.ts';
import { stateStrings, allocationStrings as strings } from '../../strings/objects.ts';
import { ListPage, parseListQuery } from '../../widgets/lists/index.ts';

const columns: readonly Column<AllocListStub>[] = [
  { key: 'name', title: strings.columns.id, sort: 'name', cell: ({ Name }) => Name },
  {
    key: 'state',
    title: strings.columns.state,
    sort: 'status',
    cell: (alloc) => <Badge plain {...allocationState(alloc)} />,
  },
  {
    key: 'why',
    title: listStrings.lastExit,
    cell: (alloc) => <span class="muted">{lastFailedExit(alloc.TaskStates)}</span>,
    wide: true,
  },
  {
    key: 'node',
    title: strings.columns.node,
    sort: 'node',
    cell: ({ NodeID, NodeName }) => <a href={linkTo.node(NodeID)}>{NodeName || NodeID.slice(0, 8)}</a>,
    wide: true,
  },
  { key: 'namespace', title: listStrings.namespace, cell: ({ Namespace }) => Namespace, wide: true },
  {
    key: 'created',
    title: strings.columns.created,
    sort: 'created',
    end: true,
    cell: ({ CreateTime }) => <Time at={nanosecondsToMs(CreateTime)} />,
    wide: true,
  },
  {
    key: 'changed',
    title: strings.columns.modified,
    sort: 'changed',
    end: true,
    cell: ({ ModifyTime }) => <Time at={nanosecondsToMs(ModifyTime)} />,
  },
];

/** The page that lists all allocations, most recently modified first. */
export function Page({ query }: PageProps): JSX.Element {
  const chosen = parseListQuery(query, 'ClientStatus');
  const answer = useLive(routes.allocations.list, {
    query: { sort: chosen.sort.by },
    options: chosen.options,
  });
  return (
    <ListPage
      title={strings.title}
      chosen={chosen}
      answer={answer}
      states={stateStrings.allocations}
      columns={columns}
      keyOf={({ ID }) => ID}
      href={({ ID }) => linkTo.allocation(ID)}
      none={{ title: strings.none, hint: '' }}
    />
  );
}
