// SPDX-License-Identifier: MPL-2.0
// Project.*: reads Compose projects, and authorizes and starts their operations.

import {
  anyOf,
  HostVolume_Delete,
  JobSubmission,
  make,
  type Operation,
  Project_Control,
  Project_Defaults,
  Project_Down,
  Project_Env,
  Project_Get,
  Project_List,
  Project_MarkImages,
  Project_Release,
  Project_RemoveContainers,
  Project_Rollback,
  Project_Run,
  Project_Scale,
} from '@serai/api';
import { AppError } from '#base';
import {
  admittedSpans,
  checkClusterComposeDefaults,
  interpolatedItems,
  isProjectJob,
  maxProjectEnvironmentBytes,
  projectVariablePath,
} from '#model';
import {
  currentRelease,
  findProject,
  knownServices,
  recordGitRelease,
  type StateSnapshot,
  type Tx,
  updateProject,
} from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import { type Args, type Endpoint, endpoint, type Reply } from '../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../core/query.ts';
import { type Stamp, stampFor } from '../core/stamp.ts';
import { ingressRoutes } from '../ingress/routes.ts';
import { submitterOf } from '../jobs/job-permissions.ts';
import { keptSubmission } from '../jobs/job-writes.ts';
import { ProjectValues } from '../jobs/project-values.ts';
import { releaseDraftPurpose } from '../keyring/sealed-fields.ts';
import { startOperation } from '../operations/start.ts';
import { withConcealedRoutes } from './conceal.ts';
import { onProject, type ProjectContext, type ProjectName } from './context.ts';
import { controlActions, controlKind, removeContainers } from './control.ts';
import { admitConvertedFiles } from './converted-files.ts';
import { deletesVolumes, downKind, endFailingRelease } from './down.ts';
import { editNames } from './env-edit.ts';
import { currentObservations } from './observations.ts';
import { pullImages } from './pull.ts';
import { draftValuesKey, releaseKind } from './release.ts';
import { lastSettledRelease, rollbackKind } from './rollback.ts';
import { projectJob, type RolloutKind } from './rollout.ts';
import { runService } from './run.ts';
import { scaleKind } from './scale.ts';
import { projectStub, projectView, type StatusInputs } from './view.ts';

/** Maximum size in bytes of the commit and the names of files and variables that a release records. More is rejected. */
const maxReleaseNoteBytes = 16 * 1024;
/** Maximum size in bytes of a release's options without its source. More is rejected. */
const maxReleaseOptionBytes = 128 * 1024;
/** Maximum number of characters in the name of a project that is stopped. A longer one is rejected. */
const maxProjectNameLength = 512;
/** Number of pulls and builds of single services that a project remembers. The oldest are forgotten. */
const keptNewImages = 400;

type Started = Promise<Reply<typeof Project_Release>>;

const nameOf = (args: { readonly Namespace: string; readonly JobID: string }): ProjectName => ({
  Namespace: namespaceOf(args),
  ID: args.JobID,
});

const statusInputs = (context: ProjectContext, state: StateSnapshot): StatusInputs => ({
  routes: ingressRoutes(state),
  ...currentObservations(context, state),
});

/** Returns the `Project.*` endpoints. */
export function projectEndpoints(context: ProjectContext): readonly Endpoint[] {
  const { store, keyring } = context;
  return [
    endpoint(Project_Defaults, () => ({ ...queryMetaAt(store.index), ComposeDefaults: '' })),
    endpoint(Project_List, (_, { guard }) => {
      const state = store.snapshot();
      const isListed = guard.listFilter();
      const inputs = statusInputs(context, state);
      const jobs = [...state.jobs()].filter((job) => isProjectJob(job) && isListed(job));
      const projects = jobs.flatMap(({ Namespace, ID }) => findProject(state, Namespace, ID) ?? []);
      return {
        ...queryMetaAt(state.index),
        Projects: projects.map((each) => projectStub(state, each, inputs)),
      };
    }),
    endpoint(Project_Get, async (args, { guard }) => {
      const state = store.snapshot();
      const project = findProject(state, namespaceOf(args), args.JobID);
      if (!project) return { ...queryMetaAt(state.index), Project: null };
      await keyring.settled();
      const values = new ProjectValues(context, state, project);
      return {
        ...queryMetaAt(state.index),
        Project: projectView(state, project, { ...statusInputs(context, state), values, guard }),
      };
    }),
    endpoint(Project_Release, (args, { guard }) => startRelease(context, args, guard)),
    endpoint(Project_Rollback, (request, { guard }) => {
      const LastSettled = lastSettledRelease(store.snapshot(), nameOf(request));
      const args = { ...nameOf(request), Release: request.Release, LastSettled };
      return startRollout(context, 'rollback', { kind: rollbackKind, args, by: guard.caller });
    }),
    endpoint(Project_Scale, (request, { guard }) => {
      const args = { ...nameOf(request), Counts: Object.entries(request.Counts ?? {}) };
      if (args.Counts.length === 0 || args.Counts.some(([, count]) => count < 0))
        throw new AppError('invalid', 'Counts must name a service, with a count of 0 or more');
      return startRollout(context, 'scaling', { kind: scaleKind, args, by: guard.caller });
    }),
    endpoint(Project_Env, (args, { guard }) => editNames(context, args, guard)),
    endpoint(Project_Control, (request, { guard }) => {
      const Action = controlActions.find((each) => each === request.Action);
      if (!Action) throw new AppError('invalid', `Action must be one of ${controlActions.join(', ')}`);
      const args = {
        ...nameOf(request),
        Action,
        Services: request.Services ?? [],
        ...(request.NoDeps && { NoDeps: true }),
        ...(request.Resume && { Resume: true }),
      };
      return startRollout(context, Action, { kind: controlKind, args, by: guard.caller });
    }),
    endpoint(Project_RemoveContainers, async (args) => {
      const { index, result } = await context.writes.write('remove project containers', (tx) =>
        removeContainers(tx, nameOf(args), args.Services ?? []),
      );
      return { Services: result, Index: index };
    }),
    endpoint(Project_MarkImages, async (args, call) => {
      if (args.Job) await pullImages(context, args, call);
      return await markImages(context, args);
    }),
    endpoint(Project_Run, (args, { guard }) => runService(context, args, guard)),
    endpoint(Project_Down, (args, { guard }) => startDown(context, args, guard)),
  ];
}

/** Commits the `write` that queues an operation on a project, and returns the RPC response. */
async function commitOperation(context: ProjectContext, write: (tx: Tx, stamp: Stamp) => Operation): Started {
  const stamp = stampFor(context);
  const { index, result } = await context.writes.write('start project operation', (tx) => write(tx, stamp()));
  return { Operation: result, Index: index };
}

/** Queues an operation that changes an existing project. `what` is a noun for its description, such as `rollback`. */
function startRollout<A extends ProjectName>(
  context: ProjectContext,
  what: string,
  request: { readonly kind: RolloutKind<A>; readonly args: NoInfer<A>; readonly by: AccessGuard['caller'] },
): Started {
  return commitOperation(context, (tx, stamp) =>
    startOperation(tx, { ...onProject(tx, projectJob(tx, request.args), what), ...request }, stamp),
  );
}

/** Admits a release and queues its operation. Its job and encrypted values wait in a draft row until that runs. */
async function startRelease(
  context: ProjectContext,
  request: Args<typeof Project_Release>,
  guard: AccessGuard,
): Started {
  const { Options } = request;
  checkClusterComposeDefaults(context.store.snapshot().schedulerConfig());
  const admitted = await admitConvertedFiles(context, request, guard);

  const recorded = JSON.stringify([Options.Commit, Options.Files, Options.OptionalGroups, Options.Variables]);
  if (Buffer.byteLength(recorded) > maxReleaseNoteBytes)
    throw new AppError(
      'invalid',
      `its commit and the names of its files and variables exceed ${maxReleaseNoteBytes} bytes`,
    );
  const { Source = '', Interpolated, Values, ClusterValues, Copies, Spans: _, ...settings } = Options;
  if (Buffer.byteLength(JSON.stringify(settings)) > maxReleaseOptionBytes)
    throw new AppError('invalid', `its options exceed ${maxReleaseOptionBytes} bytes`);

  const given = { job: admitted, source: Source, items: new Map(Object.entries(request.Items ?? {})) };
  const { job: Job, source, items } = withConcealedRoutes(given);
  const submission = keptSubmission(context, make(JobSubmission, { Source: source }));
  const parts = items.size > 0 ? interpolatedItems(Interpolated ?? []) : [];
  const byName = JSON.stringify({ Values, ClusterValues, Copies });
  if (Buffer.byteLength(byName) > maxProjectEnvironmentBytes)
    throw new AppError('invalid', `its variables and env files exceed ${maxProjectEnvironmentBytes} bytes`);
  const values = Object.fromEntries([...items, ...parts, [draftValuesKey, byName]]);

  const args = { Namespace: Job.Namespace, ID: Job.ID };
  return await commitOperation(context, (tx, stamp) => {
    const common = onProject(tx, args, 'release', Job);
    const operation = startOperation(tx, { ...common, kind: releaseKind, args, by: guard.caller }, stamp);
    const accessorId = guard.caller.id;
    if (accessorId !== '')
      recordGitRelease(tx, { ...args, accessorId, commit: Options.Commit ?? '', operationId: operation.ID });
    const Sealed = context.keyring.seal(JSON.stringify(values), releaseDraftPurpose);
    tx.put('releaseDrafts', {
      OperationID: operation.ID,
      Job,
      Options: { ...settings, ...admittedSpans(Options, items), ...(submission.kept && { Source: source }) },
      ConfinesChanges:
        !request.Job?.ConfinedAs && submitterOf(guard).controlsNodes?.(Job.Namespace) === false,
      Warnings: submission.warnings,
      Sealed,
    });
    return operation;
  });
}

/** Records that `compose pull` or `compose build` has run for services, so that their next release or run uses the result. */
async function markImages(
  context: ProjectContext,
  request: Args<typeof Project_MarkImages>,
): Promise<Reply<typeof Project_MarkImages>> {
  const { Source, Services, Checkout } = request;
  if (!/^\w{0,64}$/.test(Checkout))
    throw new AppError('invalid', 'Checkout must be up to 64 letters and digits');
  if (Source !== 'pull' && Source !== 'build') throw new AppError('invalid', 'Source must be pull or build');

  const { index } = await context.writes.write('mark project images', (tx) => {
    // A pull may come before the first release.
    if (request.Job && !tx.job(namespaceOf(request), request.JobID)) return;
    const job = projectJob(tx, nameOf(request));
    updateProject(tx, job, (project) => {
      const others = (project.NewImages ?? []).filter(
        (each) => each.Checkout !== Checkout || !Services?.includes(each.Service),
      );
      const added = knownServices(project, job).flatMap(({ Service }) =>
        Services?.includes(Service) ? { Service, Source, Checkout, Index: tx.index } : [],
      );
      return { ...project, NewImages: [...others, ...added].slice(-keptNewImages) };
    });
  });
  return { Index: index };
}

/** Whether a project's variable has items that somebody has put there, and that no release could store again. */
function hasSuppliedItems(context: ProjectContext, state: StateSnapshot, name: ProjectName): boolean {
  const values = new ProjectValues(context, state, name);
  const external = currentRelease(findProject(state, name.Namespace, name.ID))?.Inputs.External ?? [];
  return external.length > 0 || values.stored.keys().some((key) => !values.owns(key));
}

async function startDown(
  context: ProjectContext,
  request: Args<typeof Project_Down>,
  guard: AccessGuard,
): Started {
  await context.keyring.settled();
  const args = nameOf(request);
  const variable = { namespace: args.Namespace, path: projectVariablePath(args.ID) };
  const state = context.store.snapshot();
  if (!state.namespace(args.Namespace) || args.ID.length > maxProjectNameLength)
    throw new AppError('not-found', 'project not found');

  const kept = new Set(request.KeptVolumes);
  const KeptVolumes = state.hostVolumesOf(args.Namespace).flatMap(({ Name }) => (kept.has(Name) ? Name : []));
  const steps = ['check', 'stop'];
  if (request.Purge) {
    guard.require(anyOf('submit-job', 'purge-job'));
    if (state.job(args.Namespace, args.ID) && hasSuppliedItems(context, state, args))
      guard.demand({ on: 'variable', ...variable, capability: 'destroy' });
    steps.push(...(guard.has('host-volume-read') ? ['volumes'] : []), 'purge');
  } else if (request.Volumes) {
    guard.require('host-volume-read');
    steps.push('volumes');
  }

  const what = request.Purge ? 'purge' : 'shutdown';
  const options = { OnlyVolumes: !request.Purge, KeptVolumes };
  if (steps.includes('volumes') && deletesVolumes(state, { ...args, ...options }))
    guard.require(HostVolume_Delete.access.capability);

  const operation = { kind: downKind, args: { ...args, ...options }, steps, by: guard.caller };
  return await commitOperation(context, (tx, stamp) => {
    const started = startOperation(tx, { ...onProject(tx, args, what), ...operation }, stamp);
    endFailingRelease(tx, args, started.ID);
    return started;
  });
}
