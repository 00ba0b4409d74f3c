// SPDX-License-Identifier: MPL-2.0
// The deployment list.

import { type Deployment, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, type PageProps } from '../../app/index.ts';
import { Badge, type Column } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { deploymentState } from '../../objects/index.ts';
import { listStrings, deploymentStrings as strings } from '../../strings/lists.ts';
import { stateStrings } from '../../strings/objects.ts';
import { ListPage, parseListQuery } from '../../widgets/lists/index.ts';
import { ActivityHeader } from './tabs.tsx';

function healthOf({ TaskGroups }: Deployment): string {
  const groups = Object.values(TaskGroups ?? {});
  const sum = (key: 'HealthyAllocs' | 'DesiredTotal'): number =>
    groups.reduce((all, group) => all + (group?.[key] ?? 0), 0);
  return `${sum('HealthyAllocs')} / ${sum('DesiredTotal')}`;
}

const columns: readonly Column<Deployment>[] = [
  { key: 'job', title: listStrings.job, cell: ({ JobID }) => JobID },
  {
    key: 'state',
    title: listStrings.state,
    cell: ({ Status }) => <Badge plain {...deploymentState(Status)} />,
  },
  { key: 'version', title: strings.version, cell: ({ JobVersion }) => `v${JobVersion}` },
  { key: 'healthy', title: strings.healthy, cell: healthOf, end: true },
  {
    key: 'description',
    title: strings.description,
    cell: ({ StatusDescription }) => StatusDescription,
    wide: true,
  },
  { key: 'id', title: strings.id, cell: ({ ID }) => <code>{ID.slice(0, 8)}</code>, wide: true },
];

/** The page that lists the deployments of all jobs. Each links to its job, where it can be promoted or failed. */
export function Page({ query }: PageProps): JSX.Element {
  const chosen = parseListQuery(query, 'Status');
  const id = query.get('id') ?? '';
  const options = id === '' ? chosen.options : { ...chosen.options, filter: `ID == ${JSON.stringify(id)}` };
  return (
    <ListPage
      title={strings.title}
      header={<ActivityHeader current="deployments" />}
      chosen={chosen}
      answer={useLive(routes.deployments.list, { options })}
      states={stateStrings.deployments}
      columns={columns}
      keyOf={({ ID }) => ID}
      href={({ JobID, Namespace }) => linkTo.job({ ID: JobID, Namespace }, 'deployments')}
      sortable={false}
      none={{ title: strings.none, hint: strings.noneHint }}
    />
  );
}
