// SPDX-License-Identifier: MPL-2.0
// The Services and Evaluations tabs of a job.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo } from '../../../app/index.ts';
import { EmptyState, Table } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { evaluationColumns, Loaded, ServiceInstances } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { evaluationStrings } from '../../../strings/lists.ts';
import type { JobTabProps } from './view.ts';

/** Lists the service instances of a job with their health checks. */
export function JobServices({ job }: JobTabProps): JSX.Element {
  const result = useLive(routes.services.ofJob, {
    ...jobRouteInput(job),
    query: { provider: 'all', health: true },
  });
  return (
    <Loaded result={result}>{(instances) => <ServiceInstances instances={instances ?? []} named />}</Loaded>
  );
}

/** Lists the evaluations of a job, newest first. */
export function JobEvaluations({ job }: JobTabProps): JSX.Element {
  return (
    <Loaded result={useLive(routes.jobs.evaluations, jobRouteInput(job))}>
      {(evaluations) => (
        <Table
          label={evaluationStrings.title}
          columns={evaluationColumns.filter(({ key }) => key !== 'job')}
          rows={(evaluations ?? []).toSorted((a, b) => b.CreateIndex - a.CreateIndex)}
          keyOf={({ ID }) => ID}
          href={({ ID }) => linkTo.evaluation(ID)}
          empty={<EmptyState title={evaluationStrings.none}>{evaluationStrings.noneHint}</EmptyState>}
        />
      )}
    </Loaded>
  );
}
