// SPDX-License-Identifier: MPL-2.0
// Rolling restart of a job.

import { type AllocListStub, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { client, useActor } from '../../app/index.ts';
import { Confirm } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { actionTexts as texts } from '../../strings/objects.ts';
import { type JobTarget, ofJob } from './target.ts';

/** Interval for polling a restarted allocation, in milliseconds. */
const lookMs = 700;
/** The restart is aborted if an allocation isn't running again after this many milliseconds. */
const patienceMs = 120_000;

/** Confirmation dialog that restarts a job's allocations in place, one at a time. */
export function RestartJob({
  job,
  onClose,
}: {
  readonly job: JobTarget;
  readonly onClose: () => void;
}): JSX.Element {
  const { change } = useActor();
  const [step, setStep] = useState<{ readonly done: number; readonly all: number }>();
  const gone = useRef(false);
  useEffect(
    () => () => {
      gone.current = true;
    },
    [],
  );
  const allocs = useLive(routes.jobs.allocations, ofJob(job)).value ?? [];
  const running = allocs.filter(
    ({ ClientStatus, DesiredStatus }) => ClientStatus === 'running' && DesiredStatus === 'run',
  );
  const run = async (): Promise<void> => {
    const all = running;
    for (const [i, alloc] of all.entries()) {
      if (gone.current) return;
      setStep({ done: i, all: all.length });
      await restartOne(alloc);
    }
  };
  return (
    <Confirm
      title={texts.restartTitle(job.ID)}
      action={texts.restart}
      run={() => change(run, texts.restarted(job.ID))}
      onClose={onClose}
    >
      <p>{running.length === 0 ? texts.nothingRuns : texts.restartHits(running.length)}</p>
      {running.length > 1 && <p class="muted">{texts.restartStay}</p>}
      {step && <p role="status">{texts.restartStep(step.done, step.all)}</p>}
    </Confirm>
  );
}

async function restartOne({ ID }: AllocListStub): Promise<void> {
  const api = client();
  const asked = Date.now();
  await api.value(routes.client.allocRestart, { params: { id: ID } });
  while (Date.now() - asked < patienceMs) {
    await new Promise((resolve) => setTimeout(resolve, lookMs));
    const { ClientStatus, TaskStates } = await api.value(routes.allocations.get, { params: { id: ID } });
    const tasks = Object.values(TaskStates ?? {});
    const isBack = tasks.every(({ State, FinishedAt }) => State === 'running' || Date.parse(FinishedAt) > 0);
    if (ClientStatus === 'running' && isBack) return;
  }
  throw new Error(texts.restartSlow(ID.slice(0, 8)));
}
