// SPDX-License-Identifier: MPL-2.0
// The action buttons of the job page.

import { type Job, type JobOverview, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, pageOf, to, useActor, useMay } from '../../../app/index.ts';
import { Button, LinkButton } from '../../../design/index.ts';
import { placeAgain, RestartJob, RevertJob, StopJob, startJob } from '../../../objects/index.ts';
import { jobTexts as texts } from '../../../strings/jobs.ts';
import { actionTexts } from '../../../strings/objects.ts';
import { ofJob } from './view.ts';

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
  const { act } = useActor();
  const close = (): void => setOpen(undefined);
  const isIll = ['failing', 'failed', 'degraded'].includes(overview?.State ?? '');
  const [submitJob, restart] = ['submit-job', 'alloc-lifecycle'].map(
    (right) => `${right} on namespace ${job.Namespace}`,
  ) as [string, string];
  const may = useMay([submitJob, restart]);
  const submit = may.refused(submitJob);
  const runs = (overview?.Running ?? 0) + (overview?.Crashing ?? 0) > 0;
  return (
    <>
      {isIll && job.Version > 0 && (
        <Button kind="main" icon="revert" refused={submit} onClick={() => setOpen('revert')}>
          {actionTexts.revert}
        </Button>
      )}
      {isIll && (overview?.Failed ?? 0) > 0 && (
        <Button
          icon="restart"
          refused={submit}
          onClick={() => void act(() => placeAgain(job), actionTexts.againDone)}
        >
          {actionTexts.again}
        </Button>
      )}
      <Launch job={job} />
      {runs && (
        <Button icon="restart" refused={may.refused(restart)} onClick={() => setOpen('restart')}>
          {actionTexts.restart}
        </Button>
      )}
      {runs || isIll ? (
        <LinkButton icon="logs" href={to('logs', { job: job.ID, namespace: job.Namespace })}>
          {texts.logs}
        </LinkButton>
      ) : null}
      <LinkButton icon="edit" href={pageOf.job(job, 'edit')}>
        {texts.edit}
      </LinkButton>
      {job.Stop ? (
        <Button
          kind="main"
          icon="play"
          refused={submit}
          onClick={() => void act(() => startJob(job), actionTexts.started(job.ID))}
        >
          {actionTexts.start}
        </Button>
      ) : (
        <Button kind="danger" icon="stop" refused={submit} onClick={() => setOpen('stop')}>
          {actionTexts.stop}
        </Button>
      )}
      {open === 'stop' && <StopJob job={job} onClose={close} />}
      {open === 'restart' && <RestartJob job={job} onClose={close} />}
      {open === 'revert' && <RevertJob job={job} onClose={close} />}
    </>
  );
}

function Launch({ job }: { readonly job: Job }): JSX.Element | null {
  const { act } = useActor();
  const submitJob = `submit-job on namespace ${job.Namespace}`;
  const submit = useMay([submitJob]).refused(submitJob);
  if (job.Stop) return null;
  if (job.ParameterizedJob && !job.Dispatched)
    return (
      <LinkButton kind="main" icon="play" href={pageOf.job(job, 'dispatch')}>
        {texts.dispatch}
      </LinkButton>
    );
  if (!job.Periodic) return null;
  return (
    <Button
      kind="main"
      icon="play"
      refused={submit}
      onClick={() => void act(() => client().value(routes.jobs.periodicForce, ofJob(job)), texts.launched)}
    >
      {texts.launch}
    </Button>
  );
}
