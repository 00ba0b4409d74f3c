// SPDX-License-Identifier: MPL-2.0
// The placement failures section of the job page.

import { type GroupPlacement, type Job, type PlacementObstacle, routes } from '@serai/api';
import type { JSX } from 'preact';
import { type Column, capitalize, Notice, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';

/** Explains why a job's allocations can't be placed, and which changes would allow placement. */
export function PlacementFailures({ job }: { readonly job: Job }): JSX.Element {
  const groups = useLive(routes.overview.placement, jobRouteInput(job)).value ?? [];
  return (
    <>
      {groups
        .filter(({ Placed, Count, Why }) => Placed < Count && Why !== '')
        .map((group) => (
          <WaitingGroup key={group.Group} group={group} />
        ))}
    </>
  );
}

const columns: readonly Column<PlacementObstacle>[] = [
  { key: 'text', title: strings.reason, cell: ({ Text }) => <code>{Text}</code> },
  { key: 'kind', title: '', cell: ({ Kind }) => <span class="muted">{strings.kinds[Kind] ?? Kind}</span> },
  { key: 'nodes', title: strings.nodes, cell: ({ Nodes }) => Nodes, end: true },
  {
    key: 'only',
    title: strings.only,
    cell: ({ Only }) => <span title={strings.onlyHint}>{Only}</span>,
    end: true,
  },
];

function WaitingGroup({ group }: { readonly group: GroupPlacement }): JSX.Element {
  const changes = group.Changes ?? [];
  const obstacles = group.Obstacles ?? [];
  return (
    <Notice tone="warn" title={strings.unplaced(group.Group, group.Count - group.Placed)}>
      <p>{capitalize(group.Why)}.</p>
      {changes.length > 0 && (
        <>
          <p>{strings.changes}</p>
          <ul class="bullets">
            {changes.map((change) => (
              <li key={change}>{change}</li>
            ))}
          </ul>
        </>
      )}
      {obstacles.length > 0 && (
        <details>
          <summary>{strings.exclusionReasons}</summary>
          <Table
            label={strings.exclusionReasons}
            columns={columns}
            rows={obstacles}
            keyOf={({ Kind, Text }) => `${Kind} ${Text}`}
          />
        </details>
      )}
    </Notice>
  );
}
