// SPDX-License-Identifier: MPL-2.0
// Rolling restart of a job.

import { type AllocListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { client, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { actionStrings as strings } from '../../strings/objects.ts';
import { type JobTarget, jobRouteInput } from './target.ts';

/** Interval for polling a restarted allocation, in milliseconds. */
const pollMs = 700;
/** The restart is aborted if an allocation isn't running again after this many milliseconds. */
const restartTimeoutMs = 120_000;

/** Confirmation dialog that restarts a job's allocations in place, one at a time. */
export function RestartJob({
  job,
  onClose,
}: {
  readonly job: JobTarget;
  readonly onClose: () => void;
}): JSX.Element {
  const { change } = useClusterActions();
  const [step, setStep] = useState<{ readonly done: number; readonly all: number }>();
  const unmounted = useRef(false);
  useEffect(
    () => () => {
      unmounted.current = true;
    },
    [],
  );
  const allocs = useLive(routes.jobs.allocations, jobRouteInput(job)).value ?? [];
  const running = allocs.filter(
    ({ ClientStatus, DesiredStatus }) => ClientStatus === 'running' && DesiredStatus === 'run',
  );
  const run = async (): Promise<void> => {
    const all = running;
    for (const [i, alloc] of all.entries()) {
      if (unmounted.current) return;
      setStep({ done: i, all: all.length });
      await restartOne(alloc);
    }
  };
  return (
    <ConfirmDialog
      title={strings.restartTitle(job.ID)}
      action={strings.restart}
      run={() => change(run, strings.restarted(job.ID))}
      onClose={onClose}
    >
      <p>{running.length === 0 ? strings.noneRunning : strings.restartImpact(running.length)}</p>
      {running.length > 1 && <p class="muted">{strings.keepOpen}</p>}
      {step && <p role="status">{strings.restartProgress(step.done, step.all)}</p>}
    </ConfirmDialog>
  );
}

async function restartOne({ ID }: AllocListStub): Promise<void> {
  const api = client();
  const requested = Date.now();
  await api.value(routes.client.allocRestart, { params: { id: ID } });
  while (Date.now() - requested < restartTimeoutMs) {
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    const { ClientStatus, TaskStates } = await api.value(routes.allocations.get, { params: { id: ID } });
    const tasks = Object.values(TaskStates ?? {});
    const isBack = tasks.every(({ State, FinishedAt }) => State === 'running' || Date.parse(FinishedAt) > 0);
    if (ClientStatus === 'running' && isBack) return;
  }
  throw new Error(strings.restartTimeout(ID.slice(0, 8)));
}
