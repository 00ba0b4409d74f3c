// SPDX-License-Identifier: MPL-2.0
// The Deployments tab of a job.

import { type Deployment, routes } from '@serai/api';
import type { JSX } from 'preact';
import { ProblemNotice } from '../../../app/index.ts';
import { Badge, type Column, Empty, Loading, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { deploymentState, shortId } from '../../../objects/index.ts';
import { jobTexts, overviewTexts, deploymentTexts as texts } from '../../../strings/jobs.ts';
import { DeploymentPanel } from './deployment-panel.tsx';
import { ofJob, type ViewProps } from './view.ts';

const columns: readonly Column<Deployment>[] = [
  { key: 'version', title: texts.version, cell: ({ JobVersion }) => <b>{jobTexts.version(JobVersion)}</b> },
  {
    key: 'state',
    title: texts.state,
    cell: ({ Status }) => <Badge plain {...deploymentState(Status)} />,
  },
  { key: 'progress', title: texts.progress, cell: progressOf },
  { key: 'detail', title: texts.detail, cell: ({ StatusDescription }) => StatusDescription, wide: true },
  { key: 'id', title: texts.id, cell: ({ ID }) => <code>{shortId(ID)}</code>, end: true, wide: true },
];

function progressOf({ TaskGroups }: Deployment): string {
  const groups = Object.values(TaskGroups ?? {});
  const healthy = groups.reduce((sum, { HealthyAllocs }) => sum + HealthyAllocs, 0);
  const desired = groups.reduce((sum, { DesiredTotal }) => sum + DesiredTotal, 0);
  return overviewTexts.healthy(healthy, desired);
}

/** Lists a job's stored deployments, newest first. */
export function Deployments({ job }: ViewProps): JSX.Element {
  const { value, error, again } = useLive(routes.jobs.deployments, ofJob(job));
  if (error !== undefined && !value) return <ProblemNotice error={error} again={again} whole />;
  if (value === undefined) return <Loading lines={6} />;
  return (
    <>
      <DeploymentPanel job={job} />
      <Table
        label={jobTexts.tabs.deployments}
        columns={columns}
        rows={(value ?? []).toSorted((a, b) => b.CreateIndex - a.CreateIndex)}
        keyOf={({ ID }) => ID}
        empty={<Empty title={texts.none}>{texts.noneHint}</Empty>}
      />
    </>
  );
}
