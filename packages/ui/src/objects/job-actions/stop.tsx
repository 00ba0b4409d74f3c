// SPDX-License-Identifier: MPL-2.0
// Stopping a job.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { client, useClusterActions } from '../../app/index.ts';
import { Checkbox, ConfirmDialog } from '../../design/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { actionStrings as strings } from '../../strings/objects.ts';
import { ActiveLaunches, StopImpact } from './impact.tsx';
import { jobRouteInput } from './target.ts';

/** Confirmation dialog that shows the impact of stopping a job, then stops or purges it. */
export function StopJob({ job, onClose }: { readonly job: Job; readonly onClose: () => void }): JSX.Element {
  const [purge, setPurge] = useState(false);
  const { change } = useClusterActions();
  const stop = (): Promise<unknown> =>
    change(
      () => client().value(routes.jobs.deregister, { ...jobRouteInput(job), query: { purge } }),
      strings.stopped(job.ID),
    );
  return (
    <ConfirmDialog
      title={strings.stopTitle(inNamespace(job.ID, job.Namespace))}
      action={purge ? strings.purgeJob : strings.stopJob}
      danger
      revision={job.JobModifyIndex}
      typed={purge ? { text: job.ID, label: strings.purgeConfirmation(job.ID) } : undefined}
      run={stop}
      onClose={onClose}
    >
      {job.Periodic || (job.ParameterizedJob && !job.Dispatched) ? (
        <ActiveLaunches job={job} />
      ) : (
        <StopImpact job={job} />
      )}
      {!purge && <p class="muted">{strings.stopHint}</p>}
      <Checkbox label={strings.purge} checked={purge} onChange={setPurge} />
    </ConfirmDialog>
  );
}
