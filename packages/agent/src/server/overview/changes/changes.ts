// SPDX-License-Identifier: MPL-2.0
// The change timeline. Job versions, scaling events and node events come from the tables. Everything else, and who made
// each change, comes from the servers' recent calls.

import { type AuditEvent, type Change, isOperationOpen, type Job, type JobDiff } from '@serai/api';
import { objectText } from '#audit';
import { diffJobs, isProjectJob, isSameJob, jobBytes } from '#model';
import { isProjectOperation, type StateReader } from '#state';
import { isStepOf, mergeActions, type ProjectOperation } from './actions.ts';

/** Maximum number of entries on one page of the timeline of recent changes. */
export const maxChanges = 300;
/** Maximum time between a job version and the call that is credited with it, in milliseconds. */
const sameMomentMs = 5_000;
/** Maximum number of changed fields listed for a job version. */
const maxFields = 3;
/** Versions of more bytes are listed without their changed fields. */
const describedBytes = 256 * 1024;

/** The filters for the change timeline, and the recent calls to include. */
interface ChangesQuery {
  readonly sinceMs: number;
  /** Empty for all changes. */
  readonly jobId: string;
  readonly namespace: string;
  readonly calls: readonly AuditEvent[];
  /** Selects the changes that the caller may see and has asked for. */
  readonly shows?: (of: Pick<Change, 'Kind' | 'Namespace' | 'Object'>) => boolean;
  /** The number of entries to return. */
  readonly count?: number;
}

/** Returns the cluster overview's timeline of recent changes, newest first. Each action is one entry. */
export function changeTimeline(state: StateReader, wanted: ChangesQuery): readonly Change[] {
  const ofTables = wanted.jobId === '' ? nodeEvents(state, wanted) : [];
  const ofVersions = versions(state, wanted);
  const listed = new Set(ofVersions.map(({ call }) => call));
  const operations = projectOperations(state, wanted);
  const unlisted = wanted.calls.filter(
    (call) => !listed.has(call) && !operations.some((row) => isStepOf(row, call)),
  );
  const ofCalls = calls(state, { ...wanted, calls: unlisted });
  const others = [...scalings(state, wanted), ...ofCalls, ...ofTables];
  const all = mergeActions(state, { versions: ofVersions, others, operations });
  return all
    .filter(wanted.shows ?? (() => true))
    .sort((a, b) => (a.Time < b.Time ? 1 : a.Time > b.Time ? -1 : 0))
    .slice(0, wanted.count ?? maxChanges);
}

/** Returns the operations on Compose projects that were open in the period. */
function projectOperations(state: StateReader, wanted: ChangesQuery): ProjectOperation[] {
  return [...state.list('operations')]
    .filter((row): row is ProjectOperation => isProjectOperation(row))
    .filter((row) => isWanted(wanted, { Namespace: row.Namespace, JobID: row.Args.ID }))
    .filter((row) => isOperationOpen(row) || Date.parse(row.Ended) >= wanted.sinceMs);
}

const iso = (ms: number): string => new Date(ms).toISOString();

function isWanted({ jobId, namespace }: ChangesQuery, of: { Namespace: string; JobID: string }): boolean {
  return (jobId === '' || of.JobID === jobId) && (namespace === '*' || of.Namespace === namespace);
}

function who({ TokenName, AccessorID }: Pick<AuditEvent, 'TokenName' | 'AccessorID'>): string {
  return TokenName || (AccessorID === 'anonymous' ? '' : AccessorID.slice(0, 8));
}

/** The operation that records a request to scale a job. */
const scaleOperation = 'scaling.scale-job';
/** The operations that can create a job version. */
const versionOperations = ['job.register', 'job.revert', 'job.update', 'job.deregister', scaleOperation];

function successfulCalls({ calls }: ChangesQuery, operations: readonly string[]): AuditEvent[] {
  return calls.filter(({ Operation, Error: error }) => error === '' && operations.includes(Operation));
}

/**
 * Returns the call that made a change to a job: the closest in time by the token that the version records. Without a
 * recorded token, all nearby calls must have the same one, because time alone can't tell overlapping calls apart.
 */
function closestCall(
  calls: readonly AuditEvent[],
  job: Pick<Job, 'Namespace' | 'ID' | 'NomadTokenID'>,
  atMs: number,
): AuditEvent | undefined {
  const distanceMs = ({ Time }: AuditEvent): number => Math.abs(Date.parse(Time) - atMs);
  const nearby = calls
    .filter(
      (call) => call.Object === job.ID && call.Namespace === job.Namespace && distanceMs(call) < sameMomentMs,
    )
    .sort((a, b) => distanceMs(a) - distanceMs(b));
  if (job.NomadTokenID) return nearby.find(({ AccessorID }) => AccessorID === job.NomadTokenID);
  return new Set(nearby.map(({ AccessorID }) => AccessorID)).size === 1 ? nearby[0] : undefined;
}

function author(call: AuditEvent | undefined): Pick<Change, 'Who' | 'AccessorID'> {
  return { Who: call ? who(call) : '', AccessorID: call?.AccessorID ?? '' };
}

/** Returns a change for each job version, with the call that created it if that is known. */
function versions(
  state: StateReader,
  wanted: ChangesQuery,
): { change: Change; job: Job; call: AuditEvent | undefined }[] {
  const candidates = successfulCalls(wanted, versionOperations).filter(({ Purge }) => !Purge);
  const anonymous = candidates.filter(({ AccessorID }) => ['', 'anonymous'].includes(AccessorID));
  const found: { readonly job: Job; readonly atMs: number }[] = [];
  for (const { view: job } of state.list('jobVersions')) {
    const atMs = job.SubmitTime / 1e6;
    // Child jobs from periodic launches and dispatches don't count as changes.
    const isOwn = job.ParentID === '' && isWanted(wanted, { Namespace: job.Namespace, JobID: job.ID });
    if (!isOwn || atMs < wanted.sinceMs) continue;
    // A version's entry gets one of these kinds.
    const kinds = [isProjectJob(job) ? 'app' : 'job', 'scaling', 'deployment'];
    if (!kinds.some((Kind) => wanted.shows?.({ Kind, Namespace: job.Namespace, Object: job.ID }) ?? true))
      continue;
    // Versions of a purged job stay in the table while allocations refer to them.
    if (isSameJob(state.job(job.Namespace, job.ID), job)) found.push({ job, atMs });
  }
  return found
    .sort((a, b) => b.atMs - a.atMs)
    .slice(0, wanted.count ?? maxChanges)
    .map(({ job, atMs }) => {
      // A version without a token, such as an automatic rollback, was not created by a nearby token's call.
      const by = closestCall(job.NomadTokenID ? candidates : anonymous, job, atMs);
      const change = {
        Time: iso(atMs),
        Kind: 'job',
        Operation: by?.Operation ?? 'job.register',
        Namespace: job.Namespace,
        Object: job.ID,
        // A project is described by its releases, which needs no costly diff.
        What: isProjectJob(job) ? '' : versionText(state, job),
        Why: job.VersionTag?.Description ?? '',
        ...author(by),
      };
      return { change, job, call: by };
    });
}

function versionText(state: StateReader, job: Job): string {
  const name = `version ${job.Version}`;
  if (job.Version === 0) return `${name}: new`;
  const before = state.jobVersion(job.Namespace, job.ID, job.Version - 1);
  if (!before) return name;
  if (Math.max(jobBytes(before), jobBytes(job)) > describedBytes) return name;
  const fields = changedFields(diffJobs(before, job));
  const more = fields.length > maxFields ? ` and ${fields.length - maxFields} more` : '';
  return fields.length === 0 ? name : `${name}: ${fields.slice(0, maxFields).join(', ')}${more}`;
}

interface Changed {
  readonly Name?: string;
  readonly Type?: string;
  readonly Fields?:
    | readonly { readonly Type: string; readonly Name: string; readonly Old: string; readonly New: string }[]
    | null;
}

/** Describes changed fields, as in `image web:1.4 → web:1.5`. Values that may be secret are omitted. */
function changedFields(diff: JobDiff): string[] {
  const groups = diff.TaskGroups ?? [];
  const tasks = groups.flatMap(({ Tasks }) => Tasks ?? []);
  const objects = [...tasks.flatMap(({ Objects }) => Objects ?? []), ...(diff.Objects ?? [])];
  const parts: readonly Changed[] = [...objects, ...tasks, ...groups, diff];
  return parts.flatMap(({ Name: part = '', Fields }) =>
    (Fields ?? [])
      .filter(({ Type }) => Type !== 'None')
      .map(({ Name, Old, New }) => {
        if (Name === 'Stop') return New === 'true' ? 'stopped' : 'started';
        const isShown = /^(Config|Resources)$/.test(part) || /^(Count|Driver|Priority|User)$/.test(Name);
        return isShown ? `${Name} ${short(Old) || 'none'} → ${short(New) || 'none'}` : Name;
      }),
  );
}

const short = (text: string): string => (text.length > 60 ? `${text.slice(0, 59)}…` : text);

/** Returns the job version that a scaling event created, or the job's name without a token if that is not known. */
function scaledVersion(
  state: StateReader,
  job: Pick<Job, 'Namespace' | 'ID'>,
  event: { readonly group: string; readonly Count: number | null; readonly CreateIndex: number },
): Pick<Job, 'Namespace' | 'ID' | 'NomadTokenID'> {
  // The writes of one batch share an index.
  const [version, other] = state
    .jobVersions(job.Namespace, job.ID)
    .filter(
      ({ JobModifyIndex, TaskGroups }) =>
        JobModifyIndex === event.CreateIndex &&
        TaskGroups?.some(({ Name, Count }) => Name === event.group && Count === event.Count),
    );
  return version && !other ? version : { ...job, NomadTokenID: '' };
}

function scalings(state: StateReader, wanted: ChangesQuery): Change[] {
  const candidates = successfulCalls(wanted, [scaleOperation]);
  const nounOf = (namespace: string, id: string): string =>
    isProjectJob(state.job(namespace, id)) ? 'service' : 'group';
  return [...state.list('scalingEvents')]
    .filter((events) => isWanted(wanted, events))
    .flatMap(({ Namespace, JobID, ScalingEvents }) =>
      Object.entries(ScalingEvents).flatMap(([group, events]) =>
        events
          .filter(({ Time }) => Time / 1e6 >= wanted.sinceMs)
          .map(({ Time, Count, PreviousCount, Message, Error: failed, CreateIndex }) => ({
            Time: iso(Time / 1e6),
            Kind: 'scaling',
            Operation: 'job.scale',
            Namespace,
            Object: JobID,
            What:
              Count === null
                ? `${nounOf(Namespace, JobID)} ${group}${failed ? ': failed' : ''}`
                : `${nounOf(Namespace, JobID)} ${group}: ${PreviousCount} → ${Count}`,
            Why: Message,
            ...author(
              closestCall(
                candidates,
                scaledVersion(state, { Namespace, ID: JobID }, { group, Count, CreateIndex }),
                Time / 1e6,
              ),
            ),
          })),
      ),
    );
}

function nodeEvents(state: StateReader, { sinceMs }: ChangesQuery): Change[] {
  const found: Change[] = [];
  for (const { Name, Events, LastDrain } of state.nodes())
    for (const { Timestamp, Message, Subsystem, Details } of Events ?? []) {
      if (!(Date.parse(Timestamp) >= sinceMs)) continue;
      const isDrain = Subsystem === 'Drain';
      found.push({
        Time: iso(Date.parse(Timestamp)),
        Kind: 'node',
        Operation: isDrain ? 'node.drain' : 'node',
        Namespace: '',
        Object: Name,
        What: Details?.['driver'] ? `driver ${Details['driver']}: ${Message}` : Message,
        Why: isDrain ? (LastDrain?.Meta?.['message'] ?? '') : '',
        Who: '',
        AccessorID: isDrain ? (LastDrain?.AccessorID ?? '') : '',
      });
    }
  return found;
}

/** Operations that the tables already cover, or that change nothing. */
const notChanges =
  /^(job\.(register|revert|update|evaluate)|scaling\.scale-job|project\.environment|node\.(drain|eligibility)|token\.one-time|acl-sessions\.|service\.delete-by|(consul\.)?session\.|consul\.agent\.|pki\.renew|server-join\.)/;

const singular: Readonly<Record<string, string>> = {
  volumes: 'volume',
  quotas: 'quota',
  services: 'service',
};
const verbs: Readonly<Record<string, string>> = {
  put: 'saved',
  create: 'created',
  delete: 'deleted',
  exec: 'shell opened',
  'create-host': 'created',
  'register-host': 'registered',
  'delete-host': 'deleted',
  'put-intention': 'intention saved',
  'delete-intention': 'intention deleted',
  register: 'registered',
  deregister: 'stopped',
  purge: 'purged',
  restart: 'restarted',
  stop: 'stopped',
  dispatch: 'dispatched',
  promote: 'promoted',
  fail: 'marked as failed',
  signal: 'signaled',
  claim: 'token used by a machine',
  'periodic-force': 'launched manually',
  'create-join-token': 'join token created',
  'delete-join-token': 'join token deleted',
  cli: 'CLI certificate issued',
};

/** Splits an operation into the kind of object and the action. The Consul API's are `consul.<kind>.<path>.<method>`. */
function partsOf(operation: string): readonly [kind: string, action: string] {
  const [first = '', second = '', ...rest] = operation.split('.');
  if (first !== 'consul') return [singular[first] ?? first, second];
  const isPlain = second === 'kv' || rest.length < 2;
  return [second, (isPlain ? rest.at(-1) : rest[0]) ?? ''];
}

/** Returns the changes that only the recent calls record. */
function calls(state: StateReader, wanted: ChangesQuery): Change[] {
  return wanted.calls
    .filter(
      ({ Time, Error: error, Operation, Object: JobID, Namespace }) =>
        error === '' &&
        Date.parse(Time) >= wanted.sinceMs &&
        !notChanges.test(Operation) &&
        // A node removes the registrations of its stopped tasks without naming a service.
        (JobID !== '' || partsOf(Operation)[0] !== 'service') &&
        (wanted.jobId === '' ? true : Operation.startsWith('job.') && isWanted(wanted, { Namespace, JobID })),
    )
    .map((call) => {
      const [kind, deed] = partsOf(call.Purge ? 'job.purge' : call.Operation);
      return {
        Time: call.Time,
        Kind: kind,
        Operation: call.Operation,
        Namespace: call.Namespace,
        Object: call.Operation === 'alloc.exec' ? objectText(call) : nameOf(state, kind, call),
        What:
          (deed === 'deregister' && kind !== 'job' ? 'deregistered' : verbs[deed]) ??
          deed.replaceAll('-', ' '),
        Why: '',
        Who: who(call),
        AccessorID: call.AccessorID,
      };
    });
}

/** Returns the name of a call's object if the call or the state has it, and otherwise the ID. */
function nameOf(state: StateReader, kind: string, call: AuditEvent): string {
  const { Object: id, Namespace: namespace } = call;
  if (call.ObjectName) return call.ObjectName;
  const deployment = kind === 'deployment' ? state.get('deployments', id) : undefined;
  if (deployment?.Namespace === namespace) return `${deployment.JobID} version ${deployment.JobVersion}`;
  if (kind === 'volume') return state.get('hostVolumes', id)?.Name || id;
  const found =
    kind === 'token' ? state.get('aclTokens', id) : kind === 'role' ? state.get('aclRoles', id) : undefined;
  return found?.Name || id;
}
