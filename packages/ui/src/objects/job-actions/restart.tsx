// SPDX-License-Identifier: MPL-2.0
// Rolling restart of a job.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ProblemNotice, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog, showToast } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { actionStrings as strings } from '../../strings/objects.ts';
import { restartAllocation } from './restart-allocation.ts';
import { jobRouteInput } from './target.ts';

/** Confirmation dialog that restarts a job's allocations in place, one at a time. */
export function RestartJob({
  job,
  onClose,
}: {
  readonly job: Job;
  readonly onClose: () => void;
}): JSX.Element {
  const { change } = useClusterActions();
  const [step, setStep] = useState<{ readonly done: number; readonly all: number }>();
  const restarted = useRef(new Set<string>()).current;
  const unmounted = useRef(false);
  useEffect(
    () => () => {
      unmounted.current = true;
    },
    [],
  );
  const allocs = useLive(routes.jobs.allocations, jobRouteInput(job));
  const running = (allocs.value ?? []).filter(
    ({ ClientStatus, DesiredStatus }) => ClientStatus === 'running' && DesiredStatus === 'run',
  );
  const name = inNamespace(job.ID, job.Namespace);
  // An allocation that is restarting is briefly not running.
  const count = step?.all ?? running.length;
  const run = async (): Promise<void> => {
    // A second attempt continues with the allocations that the first one did not reach.
    const all = running.filter(({ ID }) => !restarted.has(ID));
    let skipped = all.length;
    try {
      for (const [i, alloc] of all.entries()) {
        setStep({ done: i, all: all.length });
        if (!unmounted.current) skipped -= 1;
        await restartAllocation(alloc, () => unmounted.current);
        restarted.add(alloc.ID);
      }
    } finally {
      // The closed dialog can't report anything.
      if (unmounted.current && skipped > 0) showToast('warn', strings.restartIncomplete(name, skipped));
    }
  };
  return (
    <ConfirmDialog
      title={strings.restartTitle(name)}
      action={strings.restart}
      loading={allocs.first || allocs.error !== undefined}
      revision={job.JobModifyIndex}
      run={() => change(run, strings.restarted(job.ID))}
      onClose={onClose}
    >
      {allocs.error !== undefined && <ProblemNotice error={allocs.error} retry={allocs.retry} />}
      {allocs.value !== undefined && (
        <p>{count === 0 ? strings.noneRunning : strings.restartImpact(count)}</p>
      )}
      {count > 1 && <p class="muted">{strings.keepOpen}</p>}
      {step && <p role="status">{strings.restartProgress(step.done, step.all)}</p>}
    </ConfirmDialog>
  );
}
