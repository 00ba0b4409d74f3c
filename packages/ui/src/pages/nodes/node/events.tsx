// SPDX-License-Identifier: MPL-2.0
// The Events tab of a node.

import type { NodeEvent } from '@serai/api';
import type { JSX } from 'preact';
import { Empty, Table, Time, timeOf } from '../../../design/index.ts';
import { oneNodeTexts as texts } from '../../../strings/nodes.ts';

/** Lists a node's events, newest first. */
export function Events({ events }: { readonly events: readonly NodeEvent[] | null }): JSX.Element {
  return (
    <Table
      label={texts.views.events}
      rows={(events ?? []).toReversed()}
      keyOf={({ Timestamp, Message }) => `${Timestamp} ${Message}`}
      columns={[
        { key: 'message', title: texts.views.events, cell: ({ Message }) => Message },
        {
          key: 'part',
          title: '',
          cell: ({ Subsystem }) => <span class="muted">{Subsystem}</span>,
          wide: true,
        },
        { key: 'time', title: '', cell: ({ Timestamp }) => <Time at={timeOf(Timestamp)} />, end: true },
      ]}
      empty={<Empty title={texts.noEvents} />}
    />
  );
}
