// SPDX-License-Identifier: MPL-2.0
// Rollback of a job to an earlier version.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, ProblemNotice, useActor } from '../../app/index.ts';
import { Confirm, Loading } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { actionTexts as texts } from '../../strings/objects.ts';
import { JobDiffView } from '../job-diff.tsx';
import { type JobTarget, ofJob } from './target.ts';

interface RevertProps {
  readonly job: JobTarget;
  /** Defaults to the last stable version. */
  readonly version?: number | undefined;
  readonly onClose: () => void;
}

/** Confirmation dialog that shows the diff to an earlier job version and rolls back to it. */
export function RevertJob({ job, version, onClose }: RevertProps): JSX.Element {
  const { change } = useActor();
  const known = useLive(routes.jobs.versions, ofJob(job));
  const versions = known.value?.Versions ?? [];
  const [newest] = versions;
  const target =
    version === undefined ? lastGood(versions) : versions.find(({ Version }) => Version === version);
  const diffs = useLive(
    routes.jobs.versions,
    newest && { ...ofJob(job), query: { diffs: true, diff_version: newest.Version } },
  );
  if (known.value && !target)
    return (
      <Confirm title={texts.noGood} action={texts.revert} run={() => Promise.resolve()} onClose={onClose}>
        <p>{texts.noGood}.</p>
      </Confirm>
    );
  const to = target?.Version ?? 0;
  const at = (diffs.value?.Versions ?? []).findIndex(({ Version }) => Version === to);
  const diff = diffs.value?.Diffs?.[at];
  const error = known.error ?? diffs.error;
  const revert = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.jobs.revert, {
          ...ofJob(job),
          body: {
            JobID: job.ID,
            JobVersion: to,
            EnforcePriorVersion: newest?.Version ?? null,
            ConsulToken: '',
            VaultToken: '',
          },
        }),
      texts.reverted(job.ID, to),
    );
  return (
    <Confirm
      title={target ? texts.revertTitle(job.ID, to) : texts.revert}
      action={target ? texts.revertTo(to) : texts.revert}
      looking={!target}
      run={revert}
      onClose={onClose}
    >
      {newest && <p>{texts.revertHint(newest.Version + 1)}</p>}
      {error !== undefined && <ProblemNotice error={error} />}
      {diff ? <JobDiffView diff={diff} /> : error === undefined && diffs.first && <Loading />}
    </Confirm>
  );
}

/** Returns the newest stable version before the current one. */
const lastGood = (versions: readonly Job[]): Job | undefined =>
  versions.slice(1).find(({ Stable, Stop }) => Stable && !Stop);
