// SPDX-License-Identifier: MPL-2.0
// Job.Overview and Job.LaunchTimes.

import { Job_LaunchTimes, Job_Overview } from '@serai/api';
import { isPeriodicActive } from '#model';
import { jobKey } from '#state';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import type { OverviewContext } from '../context.ts';
import { PerJobCache } from '../per-job-cache.ts';
import { jobsWithFailures, requestFailures } from '../status/requests.ts';
import { type JobHealth, jobHealth, jobOverviewAt } from './job-health.ts';
import { pageOfJobs } from './job-page.ts';
import { launchTimes, parseLaunchPeriod } from './launch-times.ts';

const tables = [
  'jobs',
  'allocs',
  'evals',
  'deployments',
  'jobSummaries',
  'services',
  'serviceChecks',
] as const;

/** Returns the RPC endpoints for the job health list and upcoming periodic launches. */
export function jobOverviewEndpoints(context: OverviewContext): readonly Endpoint[] {
  const board = new PerJobCache<JobHealth>(jobHealth, context);
  return [
    endpoint(Job_Overview, async (args, rpc) => {
      await board.catchUp();
      return query(context, { args, rpc }, (state, watch) => {
        watch.table(...tables);
        const isVisible = rpc.guard.listFilter();
        const isWanted = ({ overview }: JobHealth): boolean =>
          overview.ParentID === args.Parent && overview.ID.startsWith(args.Prefix) && isVisible(overview);
        return {
          index: state.tableIndex(...tables),
          get value() {
            const nowMs = context.clock.nowMs();
            const failing = jobsWithFailures(state, requestFailures(context, state));
            const keys = new Set(failing.values().map(({ Namespace, ID }) => jobKey(Namespace, ID)));
            const jobs = [...board.all()]
              .filter(isWanted)
              .map((facts) =>
                jobOverviewAt(facts, nowMs, keys.has(jobKey(facts.overview.Namespace, facts.overview.ID))),
              );
            return pageOfJobs(jobs, args);
          },
        };
      });
    }),
    endpoint(Job_LaunchTimes, (args, rpc) =>
      query(context, { args, rpc }, (state, watch) => {
        watch.table('jobs');
        const span = parseLaunchPeriod(args, context.clock.nowMs());
        const isVisible = rpc.guard.listFilter();
        const jobs = [...state.jobs()].filter(
          (job) => (args.JobID === '' || job.ID === args.JobID) && isPeriodicActive(job) && isVisible(job),
        );
        return {
          index: state.tableIndex('jobs'),
          value: { Jobs: jobs.flatMap((job) => launchTimes(job, span) ?? []) },
        };
      }),
    ),
  ];
}
