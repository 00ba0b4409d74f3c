// SPDX-License-Identifier: MPL-2.0
// Rollback of a job to an earlier version.

import { type Job, routes } from '@serai/api';
import type { JSX } from 'preact';
import { client, linkTo, navigate, ProblemNotice, useClusterActions } from '../../app/index.ts';
import { ConfirmDialog, Loading, Notice } from '../../design/index.ts';
import { useLive, usePinned } from '../../live/index.ts';
import { inNamespace } from '../../strings/design.ts';
import { actionStrings as strings } from '../../strings/objects.ts';
import { JobDiffView } from '../diff/job-diff.tsx';
import { usePolicyOverride } from './policy-override.tsx';
import { type JobTarget, jobRouteInput } from './target.ts';

interface RevertProps {
  readonly job: JobTarget;
  /** Defaults to the last stable version. */
  readonly version?: number | undefined;
  readonly onClose: () => void;
}

/** Confirmation dialog that shows the diff to an earlier job version and rolls back to it. */
export function RevertJob({ job, version, onClose }: RevertProps): JSX.Element {
  const { change } = useClusterActions();
  const override = usePolicyOverride(job.Namespace);
  const known = useLive(routes.jobs.versions, jobRouteInput(job));
  // If the job changes while the dialog is open, EnforcePriorVersion makes the rollback fail.
  const versions = usePinned(known.value)?.Versions ?? [];
  const [newest] = versions;
  const target =
    version === undefined ? lastStableVersion(versions) : versions.find(({ Version }) => Version === version);
  const diffs = useLive(
    routes.jobs.versions,
    newest && { ...jobRouteInput(job), query: { diffs: true, diff_version: newest.Version } },
  );
  if (known.value && !target)
    return (
      <ConfirmDialog
        title={strings.noStableVersion}
        action={strings.revert}
        disabledReason={strings.noStableVersion}
        run={() => Promise.resolve()}
        onClose={onClose}
      >
        <p>{strings.noStableVersion}.</p>
      </ConfirmDialog>
    );
  const to = target?.Version ?? 0;
  const at = (diffs.value?.Versions ?? []).findIndex(({ Version }) => Version === to);
  const diff = diffs.value?.Diffs?.[at];
  const error = known.error ?? diffs.error;
  const hasCanaries = target?.TaskGroups?.some(({ Update }) => Update?.Canary && !Update.AutoPromote);
  const revert = (): Promise<unknown> =>
    change(
      () =>
        client().value(routes.jobs.revert, {
          ...jobRouteInput(job),
          body: {
            JobID: job.ID,
            JobVersion: to,
            EnforcePriorVersion: newest?.Version ?? null,
            PolicyOverride: override.isChecked,
            ConsulToken: '',
            VaultToken: '',
          },
        }),
      strings.reverted(job.ID, to),
    ).then(() => hasCanaries && navigate(linkTo.job(job)), override.offer);
  return (
    <ConfirmDialog
      title={target ? strings.revertTitle(inNamespace(job.ID, job.Namespace), to) : strings.revert}
      action={target ? strings.revertTo(to) : strings.revert}
      loading={!target}
      revision={known.value?.Versions?.[0]?.Version}
      run={revert}
      onClose={onClose}
    >
      {hasCanaries && (
        <Notice tone="warn" title={strings.revertHasCanaries}>
          {strings.revertHasCanariesHint}
        </Notice>
      )}
      {newest && <p>{strings.revertHint(newest.Version + 1)}</p>}
      {error !== undefined && <ProblemNotice error={error} />}
      {diff ? <JobDiffView diff={diff} /> : error === undefined && diffs.first && <Loading />}
      {override.checkbox}
    </ConfirmDialog>
  );
}

/** Returns the newest stable version before the current one. */
const lastStableVersion = (versions: readonly Job[]): Job | undefined =>
  versions.slice(1).find(({ Stable, Stop }) => Stable && !Stop);
