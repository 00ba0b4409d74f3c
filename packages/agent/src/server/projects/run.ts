// SPDX-License-Identifier: MPL-2.0
// Project.Run: runs a Compose service once, as its release or the caller's files define it.

import {
  allocAddressKeyword,
  type Job,
  make,
  type Node,
  nodeSupports,
  Project_Run,
  ServiceRun,
} from '@serai/api';
import { AppError } from '#base';
import {
  admittedSpans,
  bindingsOf,
  findServiceTask,
  isNomadNode,
  isTerminal,
  oneOffJob,
  withCounts,
  withKeys,
  withRelease,
} from '#model';
import {
  knownServices,
  type StateReader,
  scheduledAllocs,
  type Tx,
  updateProject,
  upsertJob,
  withServicesOf,
} from '#state';
import { checkRegistrationAllowed, withServerFields } from '../admission/requests.ts';
import type { AccessGuard } from '../authz/guard.ts';
import type { Args, Reply } from '../core/endpoint.ts';
import { namespaceOf } from '../core/query.ts';
import { stampNow } from '../core/stamp.ts';
import { oneOffId } from '../jobs/launch/child-job.ts';
import { startOneOff } from '../jobs/launch/run-task.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import { concealedRunEnv, withConcealedRoutes } from './conceal.ts';
import type { ProjectContext } from './context.ts';
import { admitConvertedFiles, checkJobBelongsToProject } from './converted-files.ts';
import { mergeValues, type ValueSources } from './merge-values.ts';
import { isOwnCommand } from './own-command.ts';
import { projectJob } from './rollout.ts';
import { volumeAccessAdvice, volumeSharing, volumeSharingOf, withVolumeAccess } from './run-volumes.ts';

type Request = Args<typeof Project_Run>;

/** Starts a one-off run of a service. */
export async function runService(
  context: ProjectContext,
  request: Request,
  guard: AccessGuard,
): Promise<Reply<typeof Project_Run>> {
  const { JobID: ID, Run } = request;
  if (request.Job && request.Job.ID !== ID) throw new AppError('invalid', 'Job ID does not match');
  const given = request.Job && (await admitConvertedFiles(context, request, guard));
  const state = context.store.snapshot();
  const Namespace = namespaceOf(request);
  checkRegistrationAllowed(state);
  const source = given ?? projectJob(state, { Namespace, ID });
  checkNoScheduledRun(state, source, Run);

  const pulled = Run.Pull ? [Run.Service] : [];
  const parent = given || Run.Pull ? withRelease(source, state.job(Namespace, ID), pulled) : source;
  const isRunning = state
    .activeAllocsIncludingPurged(Namespace, ID)
    .some((alloc) => alloc.TaskGroup === Run.Service && !isTerminal(alloc));
  const mode = supportedMode(state, parent, {
    SharesVolumes: volumeSharingOf(parent, Run, isRunning),
    IsAttached: Run.Attach && guard.has('alloc-exec'),
  });
  const IsAttached = mode?.IsAttached === true;
  if (Run.MustAttach && !IsAttached) return make(Project_Run.reply, { Index: state.index });

  const env = concealedRunEnv(parent, Run.Env);
  const run = oneOffJob(withVolumeAccess(parent, Run), oneOffId(parent, stampNow(context)), {
    ...Run,
    Group: '',
    Task: Run.Service,
    mode,
    config: driverOverrides(parent, Run, IsAttached),
    isRunning,
    envProject: env.size > 0 ? ID : undefined,
  });
  const advice = run.warnings.length > 0 ? volumeAccessAdvice(parent, Run, mode) : [];
  const items = new Map(Object.entries(request.Items ?? {}));
  const files = { job: source, source: '', items };
  // The run has no routes, but it stores the job of a project that does not exist yet.
  const converted = state.job(Namespace, ID) ? files : withConcealedRoutes(files);

  const reply = await startOneOff(context, guard, {
    run: { ...run, warnings: [...run.warnings, ...advice] },
    args: { PolicyOverride: false, VaultToken: '' },
    around: (tx, unbound, store) => {
      if (!given && env.size === 0) return store(unbound);

      const values = new ProjectValues(context, tx, source);
      const envKeys = new Map([...env].map(([name, value]) => [name, values.add(name, value)]));
      const job = withKeys(unbound, envKeys);
      const { Spans = null, ClusterValues = null } = request;
      const options = { ...admittedSpans({ Spans }, converted.items), ClusterValues };
      const sources = { files: converted.items, values, options };
      if (given) storeRunFromFiles(context, tx, { ...sources, given: converted.job, job, store });
      else store(job);
      if (env.size > 0 || converted.items.size > 0) values.save(tx);
    },
  });
  return { ...reply, IsAttached };
}

/** Returns the one-off job for one run of a scheduled service, as the current release defines that service. */
export function scheduledRunJob(
  state: StateReader,
  parent: Job,
  { id, service }: Record<'id' | 'service', string>,
): Job {
  const run = make(ServiceRun, { Service: service });
  const mode = supportedMode(state, parent, {
    SharesVolumes: volumeSharing.notBesideService,
    IsAttached: false,
  });
  const config = driverOverrides(parent, run, false);
  return oneOffJob(parent, id, { ...run, Group: '', Task: service, mode, config }).job;
}

/** Limits the mode of `compose run` to what the project's nodes support. Undefined for Nomad's, which can't share volumes. */
function supportedMode(
  state: StateReader,
  { Namespace, ID }: Job,
  wanted: NonNullable<Job['OneOffMode']>,
): Job['OneOffMode'] {
  const ready = [...state.nodes()].filter(({ Status }) => Status === 'ready');
  const used = new Set(state.allocsByJob(Namespace, ID).map(({ NodeID }) => NodeID));
  const isSupported = (by: (node: Node) => boolean): boolean =>
    ready.some(by) && ready.every((node) => !used.has(node.ID) || by(node));
  if (!isSupported((node) => !isNomadNode(node))) return undefined;
  return { ...wanted, IsAttached: wanted.IsAttached && isSupported((node) => nodeSupports(node, 'attach')) };
}

function driverOverrides(
  parent: Job,
  { Service, WorkDir, Tty, Pull }: Request['Run'],
  isAttached: boolean,
): Record<string, unknown> {
  const hosts = findServiceTask(parent, Service)?.Config?.['extra_hosts'];
  return {
    // The service's name leads to its instances, and not to the run.
    ...(Array.isArray(hosts) && {
      extra_hosts: hosts.filter((each) => each !== `${Service}:${allocAddressKeyword}`),
    }),
    ...(WorkDir !== '' && { work_dir: WorkDir }),
    ...(Pull && { force_pull: true }),
    ...(isAttached && { interactive: true, tty: Tty }),
  };
}

interface RunOfFiles extends ValueSources {
  /** The project's job as the files define it. */
  readonly given: Job;
  readonly job: Job;
  readonly store: (job: Job) => void;
}

/**
 * Stores a one-off run that comes from the caller's files. Its values and volumes become the project's, so that a purge
 * deletes them. A project that does not exist is created as stopped.
 */
function storeRunFromFiles(
  context: ProjectContext,
  tx: Tx,
  { given, files, options, values, job, store }: RunOfFiles,
): void {
  const current = tx.job(given.Namespace, given.ID);
  if (current) checkJobBelongsToProject(current, given);
  // The user has stored these, and they must outlast the run.
  const supplied = [...bindingsOf(given).keys()].filter(
    (name) => !values.owns(name) && values.stored.has(name),
  );
  const { keys } = mergeValues(tx, given, { files, values, options });

  if (!current) {
    const empty = withCounts(withKeys(given, keys), () => 0);
    const first = withServerFields(empty, undefined);
    const trackedVersions = context.options.jobTrackedVersions;
    upsertJob(tx, { job: { ...first, Stop: true, SubmitTime: job.SubmitTime }, trackedVersions });
  }
  store(withKeys(job, keys));

  updateProject(tx, given, (project) => {
    const known = knownServices(project, current);
    const Services = withServicesOf(known, given).map((row) => ({
      ...(known.find(({ Service }) => Service === row.Service) ?? row),
      OwnVolumes: row.OwnVolumes,
    }));
    const unread = new Map(project.Unread);
    for (const name of supplied) unread.set(name, name);
    return { ...project, Services, Unread: [...unread] };
  });
}

/** @throws AppError `conflict` if a run would repeat the work of a scheduled run that has not ended */
function checkNoScheduledRun(state: StateReader, job: Job, run: Request['Run']): void {
  const live = scheduledAllocs(state, job).find(({ TaskGroup }) => TaskGroup === run.Service);
  if (live && isOwnCommand(job, run))
    throw new AppError(
      'conflict',
      `the scheduled run of ${run.Service} has not ended: try again when it has`,
    );
}
