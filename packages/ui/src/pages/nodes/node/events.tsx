// SPDX-License-Identifier: MPL-2.0
// The Events tab of a node.

import type { NodeEvent } from '@serai/api';
import type { JSX } from 'preact';
import { EmptyState, parseTimestamp, Table, Time } from '../../../design/index.ts';
import { nodePageStrings as strings } from '../../../strings/nodes.ts';

/** Lists a node's events, newest first. */
export function Events({ events }: { readonly events: readonly NodeEvent[] | null }): JSX.Element {
  return (
    <Table
      label={strings.views.events}
      rows={(events ?? []).toReversed()}
      keyOf={({ Timestamp, Message }) => `${Timestamp} ${Message}`}
      columns={[
        { key: 'message', title: strings.views.events, cell: ({ Message }) => Message },
        {
          key: 'part',
          title: '',
          cell: ({ Subsystem }) => <span class="muted">{Subsystem}</span>,
          wide: true,
        },
        {
          key: 'time',
          title: '',
          cell: ({ Timestamp }) => <Time at={parseTimestamp(Timestamp)} />,
          end: true,
        },
      ]}
      empty={<EmptyState title={strings.noEvents} />}
    />
  );
}
