// SPDX-License-Identifier: MPL-2.0
// The Overview tab of a job.

import { type AllocListStub, rootCauseEvent, routes } from '@serai/api';
import type { JSX } from 'preact';
import { IfPermitted, linkTo } from '../../../app/index.ts';
import { LinkButton, Notice, Section, StackedBar } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import {
  AllocationTable,
  allocationState,
  type JobTarget,
  jobSegments,
  Loaded,
} from '../../../objects/index.ts';
import { jobOverviewStrings as strings } from '../../../strings/jobs.ts';
import { LastLines } from '../../../widgets/logs/index.ts';
import { UsageCharts } from '../../../widgets/usage/index.ts';
import { DeploymentPanel } from './deployment-panel.tsx';
import { JobDetails } from './details.tsx';
import { Groups } from './groups.tsx';
import { JobIssues, useFailingAllocs } from './issues.tsx';
import { PlacementFailures } from './placement-failures.tsx';
import { TaskActions } from './task-actions.tsx';
import { Timeline } from './timeline.tsx';
import { JobUrls } from './urls.tsx';
import type { JobTabProps } from './view.ts';

const newest = 5;

/** Shows a job's URLs, issues, placement failures, active deployment, groups, recent allocations and changes. */
export function Overview({ job, overview }: JobTabProps): JSX.Element {
  const hasLaunches = overview?.Launches != null;
  const isParent = job.Periodic !== null || (job.ParameterizedJob !== null && !job.Dispatched);
  const failing = useFailingAllocs(job);
  return (
    <>
      <JobUrls job={job} />
      {overview && <StackedBar parts={jobSegments(overview)} />}
      <JobIssues job={job} failing={failing} />
      {overview && overview.Waiting > 0 && <PlacementFailures job={job} />}
      {job.Type === 'system' && overview?.State === 'waiting' && overview.Waiting === 0 && (
        <Notice tone="warn" title={strings.noNodes}>
          {strings.noNodesHint}
        </Notice>
      )}
      {!hasLaunches && <DeploymentPanel job={job} />}
      <Groups job={job} />
      <TaskActions job={job} />
      {hasLaunches ? (
        <LatestLaunch job={job} />
      ) : (
        <Newest
          job={job}
          title={strings.recentAllocations}
          stableVersion={job.Stable ? job.Version : 0}
          isHeld={(group) => job.Release?.Groups?.[group]?.HeldVersion === job.Version}
          explained={failing}
        />
      )}
      {!isParent && <UsageCharts of="job" id={job.ID} namespace={job.Namespace} />}
      <JobDetails job={job} />
      <Timeline job={job} />
    </>
  );
}

function LatestLaunch({ job }: { readonly job: JobTarget }): JSX.Element | null {
  const { value } = useLive(routes.overview.jobs, {
    query: { parent: job.ID, sort: 'changed' },
    options: { namespace: job.Namespace, perPage: 1 },
  });
  const launch = value?.Jobs?.[0];
  return launch ? <Newest job={launch} title={strings.lastLaunch} /> : null;
}

function Newest(props: {
  readonly job: JobTarget;
  readonly title: string;
  readonly stableVersion?: number;
  readonly isHeld?: (group: string) => boolean;
  /** The allocations whose output is shown above. */
  readonly explained?: readonly AllocListStub[];
}): JSX.Element | null {
  const { job, title, stableVersion = 0, isHeld, explained = [] } = props;
  const result = useLive(
    routes.allocations.list,
    {
      options: {
        namespace: job.Namespace,
        filter: `JobID == ${JSON.stringify(job.ID)}`,
        perPage: newest,
        reverse: true,
      },
    },
    { about: job.ID },
  );
  const { value } = result;
  if (!value) return <Loaded result={result}>{() => null}</Loaded>;
  if (value.length === 0) return null;
  const running = value.find(({ ClientStatus }) => ClientStatus === 'running');
  const pending = value.find(({ ClientStatus }) => ClientStatus === 'pending');
  // Failures of earlier versions are history once a later one has been healthy, unless that has left their group out.
  const healthy = value.filter(({ DeploymentStatus }) => DeploymentStatus?.Healthy === true);
  const since = Math.max(stableVersion, ...healthy.map(({ JobVersion }) => JobVersion));
  const current = value.filter(
    ({ JobVersion, TaskGroup, DesiredStatus }) =>
      JobVersion >= since || (DesiredStatus === 'run' && isHeld?.(TaskGroup)),
  );
  const failed = current.find(({ ClientStatus }) => ClientStatus === 'failed');
  const troubled = failed ?? current.find((alloc) => allocationState(alloc).tone === 'bad');
  const isBatch = value[0]?.JobType?.endsWith('batch') === true;
  const completed =
    isBatch && !troubled ? value.find(({ ClientStatus }) => ClientStatus === 'complete') : undefined;
  return (
    <Section
      title={title}
      actions={
        <>
          {running && (
            <IfPermitted anyOf={[`alloc-exec on namespace ${job.Namespace}`]}>
              <LinkButton small kind="quiet" icon="terminal" href={linkTo.allocation(running.ID, 'terminal')}>
                {strings.terminal}
              </LinkButton>
            </IfPermitted>
          )}
          <LinkButton small kind="quiet" href={linkTo.job(job, 'allocations')}>
            {strings.all}
          </LinkButton>
        </>
      }
    >
      <AllocationTable rows={value} without={['job']} />
      {pending && <TemplateWait alloc={pending} />}
      {failed && <FailureCause alloc={failed} />}
      {troubled && !explained.some(({ ID }) => ID === troubled.ID) && <LastLines alloc={troubled} />}
      {completed && <LastLines key={completed.ID} alloc={completed} />}
    </Section>
  );
}

/** Shows why the first failed task of an allocation failed. */
function FailureCause({ alloc }: { readonly alloc: AllocListStub }): JSX.Element | null {
  const [task = '', state] = Object.entries(alloc.TaskStates ?? {}).find(([, { Failed }]) => Failed) ?? [];
  const cause = state && rootCauseEvent(state);
  if (!cause) return null;
  return (
    <Notice tone="bad" title={strings.taskFailed(task, alloc.ID.slice(0, 8))}>
      {cause.DisplayMessage || cause.Type}
    </Notice>
  );
}

/** Shows what the template of a task that has not started is waiting for. */
function TemplateWait({ alloc }: { readonly alloc: AllocListStub }): JSX.Element | null {
  for (const [task, { State, Events }] of Object.entries(alloc.TaskStates ?? {})) {
    const last = Events?.at(-1);
    if (State === 'pending' && last?.Type === 'Template')
      return (
        <Notice tone="warn" title={strings.taskWaiting(task, alloc.ID.slice(0, 8))}>
          {last.DisplayMessage}
        </Notice>
      );
  }
  return null;
}
