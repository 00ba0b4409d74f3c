// SPDX-License-Identifier: MPL-2.0
// The Deployments tab of a job.

import { type Deployment, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../../app/index.ts';
import { Badge, type Column, EmptyState, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { deploymentState, shortId } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobOverviewStrings, jobStrings, deploymentStrings as strings } from '../../../strings/jobs.ts';
import { DeploymentPanel } from './deployment-panel.tsx';
import type { JobTabProps } from './view.ts';

const columns: readonly Column<Deployment>[] = [
  {
    key: 'version',
    title: strings.version,
    cell: ({ JobVersion }) => <b>{jobStrings.version(JobVersion)}</b>,
  },
  {
    key: 'state',
    title: strings.state,
    cell: ({ Status }) => <Badge plain {...deploymentState(Status)} />,
  },
  { key: 'progress', title: strings.progress, cell: progressOf },
  { key: 'detail', title: strings.detail, cell: ({ StatusDescription }) => StatusDescription, wide: true },
  { key: 'id', title: strings.id, cell: ({ ID }) => <code>{shortId(ID)}</code>, end: true, wide: true },
];

function progressOf({ TaskGroups }: Deployment): string {
  const groups = Object.values(TaskGroups ?? {});
  const healthy = groups.reduce((sum, { HealthyAllocs }) => sum + HealthyAllocs, 0);
  const desired = groups.reduce((sum, { DesiredTotal }) => sum + DesiredTotal, 0);
  return jobOverviewStrings.healthy(healthy, desired);
}

/** Lists a job's stored deployments, newest first. */
export function Deployments({ job }: JobTabProps): JSX.Element {
  const { value, error, retry } = useLive(routes.jobs.deployments, jobRouteInput(job));
  if (error !== undefined && !value) return <ProblemNotice error={error} retry={retry} whole />;
  if (value === undefined) return <Loading lines={6} />;
  return (
    <>
      <DeploymentPanel job={job} />
      <Table
        label={jobStrings.tabs.deployments}
        columns={columns}
        rows={(value ?? []).toSorted((a, b) => b.CreateIndex - a.CreateIndex)}
        keyOf={({ ID }) => ID}
        empty={<EmptyState title={strings.none}>{strings.noneHint}</EmptyState>}
      />
    </>
  );
}
