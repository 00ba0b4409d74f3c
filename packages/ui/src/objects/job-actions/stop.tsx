// SPDX-License-Identifier: MPL-2.0
// Stopping a job.

import { routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useActor } from '../../app/index.ts';
import { Check, Confirm } from '../../design/index.ts';
import { actionTexts as texts } from '../../strings/objects.ts';
import { StopImpact } from './impact.tsx';
import { type JobTarget, ofJob } from './target.ts';

/** Confirmation dialog that shows the impact of stopping a job, then stops or purges it. */
export function StopJob({
  job,
  onClose,
}: {
  readonly job: JobTarget;
  readonly onClose: () => void;
}): JSX.Element {
  const [purge, setPurge] = useState(false);
  const { change } = useActor();
  const stop = (): Promise<unknown> =>
    change(
      () => client().value(routes.jobs.deregister, { ...ofJob(job), query: { purge } }),
      texts.stopped(job.ID),
    );
  return (
    <Confirm
      title={texts.stopTitle(job.ID)}
      action={purge ? texts.purgeJob : texts.stopJob}
      danger
      typed={purge ? { text: job.ID, label: texts.purgeTyped(job.ID) } : undefined}
      run={stop}
      onClose={onClose}
    >
      <StopImpact job={job} />
      {!purge && <p class="muted">{texts.stopBack}</p>}
      <Check label={texts.purge} checked={purge} onChange={setPurge} />
    </Confirm>
  );
}
