// SPDX-License-Identifier: MPL-2.0
// Merges the traces that one action leaves, such as a request, a job version and a scaling event, into one entry. The
// entries of a Compose project name its releases and services. Pure.

import { type AuditEvent, type Change, isOperationOpen, type Job } from '@serai/api';
import { findTaskGroup, isProjectJob, releaseChanges } from '#model';
import { findProject, jobKey, type OperationRow, type ReleaseRow, type StateReader } from '#state';

/** What the operations on a Compose project store, as far as the history reads it. */
export type ProjectOperation = OperationRow<
  {
    readonly ID: string;
    readonly Services?: readonly string[];
    readonly Counts?: readonly (readonly [service: string, count: number])[];
  },
  { readonly Written: number }
>;

/** A job version with its entry, and the request that created it if that is known. */
interface Version {
  readonly change: Change;
  readonly job: Job;
  readonly call: AuditEvent | undefined;
}

interface Traces {
  readonly versions: readonly Version[];
  readonly operations: readonly ProjectOperation[];
  /** The entries from scaling events, node events and requests. */
  readonly others: readonly Change[];
}

/** The requests that only start an operation on a project, or push what a later job version runs. */
const preparations = /^(project\.(?!run$|env$)|image\.(upload|commit)$)/;
/** Maximum time between a write to a project's variable and the operation that rolls it out, in milliseconds. */
const rolloutDelayMs = 2_000;

/** Returns one entry for each action that has changed something. */
export function mergeActions(state: StateReader, { versions, operations, others }: Traces): Change[] {
  const effective = operations.filter(hasChangedProject);
  const byJob = Map.groupBy(effective, ({ Namespace, Args }) => jobKey(Namespace, Args.ID));
  const operationsOn = (namespace: string, id: string): ProjectOperation[] =>
    byJob.get(jobKey(namespace, id)) ?? [];

  const ofVersions = versions.flatMap((version) => {
    const { change, job } = version;
    if (isScaling(state, job)) return [];
    if (!isProjectJob(job)) return [change];
    if (operationsOn(job.Namespace, job.ID).some((row) => hasWritten(row, version))) return [];
    return [{ ...change, Kind: 'app', What: projectVersionText(state, job) }];
  });
  const isRepeated = ({ Kind, Operation, Namespace, Object: name, Time }: Change): boolean => {
    if (Kind === 'scaling')
      return operationsOn(Namespace, name).some(
        (row) => row.Kind === 'project-scale' && wasOpenAt(row, Time),
      );
    if (Operation !== 'variable.put' && Operation !== 'project.env') return preparations.test(Operation);
    const id = Operation === 'project.env' ? name : (/^nomad\/jobs\/(.+)/.exec(name)?.[1] ?? '');
    return operationsOn(Namespace, id).some(
      (row) =>
        row.Kind === 'project-environment' &&
        Math.abs(Date.parse(row.Created) - Date.parse(Time)) < rolloutDelayMs,
    );
  };
  return [
    ...effective.map((row) => operationChange(state, row)),
    ...ofVersions,
    ...others.filter((change) => !isRepeated(change)),
  ];
}

/** Whether an operation made a call in its starter's name, as a purge does to delete volumes. Such a call has no address. */
export const isStepOf = (row: ProjectOperation, call: AuditEvent): boolean =>
  call.Address === '' &&
  call.Namespace === row.Namespace &&
  call.TokenName === row.StartedBy &&
  wasOpenAt(row, call.Time);

const wasOpenAt = (row: ProjectOperation, time: string): boolean =>
  Date.parse(time) >= Date.parse(row.Created) &&
  (isOperationOpen(row) || Date.parse(time) <= Date.parse(row.Ended));

/** An operation that is queued, was refused or found nothing to do has stored no job. A shutdown saves no such data. */
const hasChangedProject = ({ Kind, Position, Data }: ProjectOperation): boolean =>
  Kind === 'project-down' ? Position > 0 : Data.Written !== undefined;

/** Whether a job version is from the time of an operation, like the one that undoes a failure, and no other request created it. */
const hasWritten = (row: ProjectOperation, { job, call }: Version): boolean =>
  job.JobModifyIndex >= row.CreateIndex &&
  (!call?.Address || job.Version === row.Data.Written) &&
  (isOperationOpen(row) ||
    (job.JobModifyIndex <= row.ModifyIndex && job.SubmitTime / 1e6 < Date.parse(row.Ended) + 1));

/** Whether a scaling event, which has an entry of its own, has created a job version. */
function isScaling(state: StateReader, job: Job): boolean {
  const byGroup = state.get('scalingEvents', jobKey(job.Namespace, job.ID))?.ScalingEvents ?? {};
  const before = state.jobVersion(job.Namespace, job.ID, job.Version - 1);
  // The writes of one batch share an index.
  return Object.entries(byGroup).some(([group, events]) =>
    events.some(
      ({ CreateIndex, Count }) =>
        CreateIndex === job.JobModifyIndex &&
        Count === findTaskGroup(job, group)?.Count &&
        Count !== findTaskGroup(before, group)?.Count,
    ),
  );
}

const scaledText = (counts: readonly (readonly [string, number])[]): string =>
  counts.map(([service, count]) => `${service} to ${count}`).join(', ');

/** Such as `release 5 failed: web: new image`. */
function actionText(
  action: string,
  release: ReleaseRow | undefined,
  outcome: string,
  details: string,
): string {
  const numbered =
    action === 'release' ? `release ${release?.Number}` : `${action} (release ${release?.Number})`;
  const what = details || release?.Changes?.join('; ');
  return `${release ? numbered : action}${outcome && ` ${outcome}`}${what ? `: ${what}` : ''}`;
}

function operationChange(state: StateReader, row: ProjectOperation): Change {
  const { ID, Namespace, Args, Starter } = row;
  const release = findProject(state, Namespace, Args.ID)?.Releases.find((each) => each.OperationID === ID);
  // The trouble of other services does not undo a release.
  const hasFailed = row.Error !== '' && row.Data.Cause !== 'others-unhealthy';
  const outcome = row.IsCanceled ? 'canceled' : hasFailed ? 'failed' : '';
  const action = row.Description.replace(/ of project .*/s, '');
  const details = Args.Counts ? scaledText(Args.Counts) : (Args.Services ?? []).join(', ');
  return {
    Time: new Date(row.Created).toISOString(),
    Kind: 'app',
    Operation: outcome === 'failed' ? 'project.fail' : row.Kind.replace('-', '.'),
    Namespace,
    Object: Args.ID,
    What: actionText(action, release, outcome, details),
    Why: hasFailed ? row.Error : '',
    Who: row.StartedBy,
    AccessorID: Starter?.Kind === 'token' ? Starter.ID : '',
  };
}

/** Describes a version that was registered directly, or whose operation is no longer stored. */
function projectVersionText(state: StateReader, job: Job): string {
  const { Namespace, ID, Version } = job;
  const release = findProject(state, Namespace, ID)?.Releases.find((each) => each.JobVersion === Version);
  if (release) return actionText(release.Kind, release, release.Status === 'failed' ? 'failed' : '', '');
  const before = state.jobVersion(Namespace, ID, Version - 1);
  if (job.Stop || before?.Stop) return job.Stop ? 'shutdown' : 'start';
  if (!before) return 'change';
  return actionText(
    job.Release?.IsRollback ? 'rollback' : 'change',
    undefined,
    '',
    releaseChanges(before, job).join('; '),
  );
}
