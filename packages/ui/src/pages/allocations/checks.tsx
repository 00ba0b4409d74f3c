// SPDX-License-Identifier: MPL-2.0
// The health checks section of the allocation page.

import { type Allocation, type CheckQueryResult, routes } from '@serai/api';
import type { JSX } from 'preact';
import { Badge, type Column, Section, Table, Time, type Tone } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { listStrings, serviceStrings as strings } from '../../strings/lists.ts';

/** Polling interval for the checks' output, in milliseconds. A change of status is an event. */
const everyMs = 15_000;
const tones: Readonly<Record<string, Tone>> = { success: 'good', failure: 'bad', pending: 'busy' };

const columns: readonly Column<CheckQueryResult>[] = [
  { key: 'service', title: strings.name, cell: ({ Service }) => Service },
  { key: 'check', title: strings.check, cell: ({ Check }) => Check },
  {
    key: 'state',
    title: listStrings.state,
    cell: ({ Status }) => (
      <Badge plain tone={tones[Status] ?? 'off'} label={strings.checkStates[Status] ?? Status} />
    ),
  },
  { key: 'output', title: strings.output, cell: ({ Output }) => Output.slice(0, 300), wide: true },
  {
    key: 'at',
    title: listStrings.modified,
    cell: ({ Timestamp }) => <Time at={Timestamp * 1000} />,
    end: true,
  },
];

/** Shows the latest health check results of a running allocation's services. */
export function Checks({ alloc }: { readonly alloc: Allocation }): JSX.Element | null {
  const isRunning = alloc.ClientStatus === 'running';
  const input = { params: { id: alloc.ID }, options: { namespace: alloc.Namespace } };
  const rows = Object.values(
    useLive(routes.services.checks, isRunning ? input : undefined, { everyMs }).value ?? {},
  );
  if (rows.length === 0) return null;
  return (
    <Section title={strings.checks}>
      <Table label={strings.checks} columns={columns} rows={rows} keyOf={({ ID }) => ID} />
    </Section>
  );
}
