// SPDX-License-Identifier: MPL-2.0
// The allocation list.

import { type AllocListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type PageProps, pageOf } from '../../app/index.ts';
import { Badge, type Column, nanosecondsOf, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { allocationState, lastEnd } from '../../objects/index.ts';
import { listTexts } from '../../strings/lists.ts';
import { stateTexts, allocationTexts as texts } from '../../strings/objects.ts';
import { chosenOf, ListPage } from '../../widgets/lists/index.ts';

const columns: readonly Column<AllocListStub>[] = [
  { key: 'name', title: texts.columns.id, sort: 'name', cell: ({ Name }) => Name },
  {
    key: 'state',
    title: texts.columns.state,
    sort: 'status',
    cell: (alloc) => <Badge plain {...allocationState(alloc)} />,
  },
  {
    key: 'why',
    title: listTexts.lastEnd,
    cell: (alloc) => <span class="muted">{lastEnd(alloc.TaskStates)}</span>,
    wide: true,
  },
  {
    key: 'node',
    title: texts.columns.node,
    sort: 'node',
    cell: ({ NodeID, NodeName }) => <a href={pageOf.node(NodeID)}>{NodeName || NodeID.slice(0, 8)}</a>,
    wide: true,
  },
  { key: 'namespace', title: listTexts.namespace, cell: ({ Namespace }) => Namespace, wide: true },
  {
    key: 'created',
    title: texts.columns.created,
    sort: 'created',
    end: true,
    cell: ({ CreateTime }) => <Time at={nanosecondsOf(CreateTime)} />,
    wide: true,
  },
  {
    key: 'changed',
    title: texts.columns.changed,
    sort: 'changed',
    end: true,
    cell: ({ ModifyTime }) => <Time at={nanosecondsOf(ModifyTime)} />,
  },
];

/** The page that lists all allocations, most recently modified first. */
export function Page({ query }: PageProps): JSX.Element {
  const chosen = chosenOf(query, 'ClientStatus');
  const answer = useLive(routes.allocations.list, {
    query: { sort: chosen.sort.by },
    options: chosen.options,
  });
  return (
    <ListPage
      title={texts.title}
      chosen={chosen}
      answer={answer}
      states={stateTexts.allocations}
      columns={columns}
      keyOf={({ ID }) => ID}
      href={({ ID }) => pageOf.allocation(ID)}
      none={{ title: texts.none, hint: '' }}
    />
  );
}
