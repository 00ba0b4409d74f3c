// SPDX-License-Identifier: MPL-2.0
// The impact of stopping a job.

import { type Impact, routes } from '@serai/api';
import type { JSX } from 'preact';
import { linkTo, ProblemNotice } from '../../app/index.ts';
import { Loading, Notice, useClipped } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { actionStrings as strings } from '../../strings/objects.ts';
import type { JobTarget } from './target.ts';

/** Shows how many allocations stop with a job, and which services lose instances. */
export function StopImpact({ job }: { readonly job: JobTarget }): JSX.Element {
  const { value, error } = useLive(
    routes.overview.impact,
    { query: { action: 'stop', job: job.ID }, options: { namespace: job.Namespace } },
    { about: job.ID },
  );
  if (error !== undefined) return <ProblemNotice error={error} />;
  return value ? <Hits impact={value} /> : <Loading lines={2} />;
}

/** Maximum number of active launches that are listed at first. */
const maxNamed = 8;

/** Lists the launches of a periodic or parameterized job that keep running when it is stopped. */
export function ActiveLaunches({ job }: { readonly job: JobTarget }): JSX.Element {
  const filter = `ParentID == ${JSON.stringify(job.ID)} and Status != "dead"`;
  const { value, error, first } = useLive(routes.jobs.list, {
    options: { namespace: job.Namespace, filter },
  });
  const launches = value ?? [];
  const { shown, more } = useClipped(launches, maxNamed);
  if (error !== undefined) return <ProblemNotice error={error} />;
  if (first) return <Loading lines={2} />;
  return (
    <>
      <p>{strings.stopLaunches}</p>
      {launches.length > 0 && (
        <Notice tone="warn" title={strings.launchesContinue(launches.length)}>
          {shown.map((launch) => (
            <p key={launch.ID}>
              <a href={linkTo.job(launch)}>{launch.ID}</a>
            </p>
          ))}
          {more}
        </Notice>
      )}
    </>
  );
}

function Hits({ impact }: { readonly impact: Impact }): JSX.Element {
  const allocations = impact.Allocations ?? [];
  const services = impact.Services ?? [];
  const silent = services.filter(({ Left }) => Left === 0);
  const fewer = services.filter(({ Left }) => Left > 0);
  return (
    <>
      <p>{strings.stopImpact(allocations.length, new Set(allocations.map(({ NodeID }) => NodeID)).size)}</p>
      {silent.length > 0 && (
        <Notice tone="warn" title={strings.stopServices(silent.map(({ Name }) => Name).join(', '))} />
      )}
      {impact.ClosedRoutes && (
        <Notice tone="warn" title={strings.stopClosesRoutes(impact.ClosedRoutes.join(', '))} />
      )}
      {fewer.map(({ Name, Instances, Left }) => (
        <p key={Name}>{strings.fewerInstances(Name, Instances, Left)}</p>
      ))}
    </>
  );
}
