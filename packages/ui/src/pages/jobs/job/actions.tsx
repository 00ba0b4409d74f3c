// SPDX-License-Identifier: MPL-2.0
// The action buttons of the job page.

import { type Job, type JobOverview, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, IfPermitted, linkTo, to, useClusterActions, usePermissions } from '../../../app/index.ts';
import { Button, LinkButton } from '../../../design/index.ts';
import { RestartJob, RevertJob, rescheduleJob, StartJobButton, StopJob } from '../../../objects/index.ts';
import { jobRouteInput } from '../../../objects/job-actions/target.ts';
import { jobStrings as strings } from '../../../strings/jobs.ts';
import { actionStrings } from '../../../strings/objects.ts';

type Open = 'stop' | 'restart' | 'revert' | undefined;

/** The buttons in a job's header, such as roll back, restart, edit and stop, with the most relevant first. */
export function JobActions({
  job,
  overview,
}: {
  readonly job: Job;
  readonly overview: JobOverview | undefined;
}): JSX.Element {
  const [open, setOpen] = useState<Open>();
  const { act } = useClusterActions();
  const close = (): void => setOpen(undefined);
  const isUnhealthy = ['failing', 'failed', 'degraded'].includes(overview?.State ?? '');
  const [submitJob, restart] = ['submit-job', 'alloc-lifecycle'].map(
    (permission) => `${permission} on namespace ${job.Namespace}`,
  ) as [string, string];
  const permissions = usePermissions([submitJob, restart]);
  const submit = permissions.deniedReason(submitJob);
  const runs = (overview?.Running ?? 0) + (overview?.Crashing ?? 0) + (overview?.Unhealthy ?? 0) > 0;
  return (
    <>
      {(isUnhealthy || overview?.State === 'deploying') && job.Version > 0 && (
        <Button
          kind={isUnhealthy ? 'main' : 'plain'}
          icon="revert"
          disabledReason={submit}
          onClick={() => setOpen('revert')}
        >
          {actionStrings.revert}
        </Button>
      )}
      {isUnhealthy && (overview?.Failed ?? 0) > 0 && (
        <Button
          icon="restart"
          disabledReason={submit}
          onClick={() => void act(() => rescheduleJob(job), actionStrings.rescheduling)}
        >
          {actionStrings.reschedule}
        </Button>
      )}
      <Launch job={job} />
      {runs && (
        <Button
          icon="restart"
          disabledReason={permissions.deniedReason(restart)}
          onClick={() => setOpen('restart')}
        >
          {actionStrings.restart}
        </Button>
      )}
      {runs || isUnhealthy ? (
        <IfPermitted
          anyOf={[`read-logs on namespace ${job.Namespace}`, `read-fs on namespace ${job.Namespace}`]}
        >
          <LinkButton icon="logs" href={to('logs', { job: job.ID, namespace: job.Namespace })}>
            {strings.logs}
          </LinkButton>
        </IfPermitted>
      ) : null}
      <IfPermitted anyOf={[`job.register on namespace ${job.Namespace}`]}>
        <LinkButton icon="edit" href={linkTo.job(job, 'edit')}>
          {strings.edit}
        </LinkButton>
      </IfPermitted>
      {job.Stop ? (
        <StartJobButton job={job} disabledReason={submit} />
      ) : (
        <Button kind="danger" icon="stop" disabledReason={submit} onClick={() => setOpen('stop')}>
          {actionStrings.stop}
        </Button>
      )}
      {open === 'stop' && <StopJob job={job} onClose={close} />}
      {open === 'restart' && <RestartJob job={job} onClose={close} />}
      {open === 'revert' && <RevertJob job={job} onClose={close} />}
    </>
  );
}

function Launch({ job }: { readonly job: Job }): JSX.Element | null {
  const { act } = useClusterActions();
  const submitJob = `submit-job on namespace ${job.Namespace}`;
  const submit = usePermissions([submitJob]).deniedReason(submitJob);
  if (job.Stop) return null;
  if (job.ParameterizedJob && !job.Dispatched)
    return (
      <IfPermitted anyOf={[`dispatch-job on namespace ${job.Namespace}`]}>
        <LinkButton kind="main" icon="play" href={linkTo.job(job, 'dispatch')}>
          {strings.dispatch}
        </LinkButton>
      </IfPermitted>
    );
  if (!job.Periodic) return null;
  return (
    <Button
      kind="main"
      icon="play"
      disabledReason={submit}
      onClick={() =>
        void act(() => client().value(routes.jobs.periodicForce, jobRouteInput(job)), strings.launched)
      }
    >
      {strings.launch}
    </Button>
  );
}
