// SPDX-License-Identifier: MPL-2.0
// The last step of `compose up`: submits the release to the servers, and hands over from Docker Compose if it migrates.

import {
  type AllocMetric,
  ApiError,
  hasApiReason,
  isOperationOpen,
  type Operation,
  routes,
  unlessStatus,
} from '@serai/api';
import { AppError, counted } from '#base';
import { isIngressTag, jobServices } from '#ingress';
import { formatHcl } from '#jobspec';
import { findTaskGroup, isPartlyInEffect, isVolumeRefusal, noIngressNodeWarning, tasksOf } from '#model';
import { releaseOptionsOf } from '../convert/stack.ts';
import type { LocalComposeProject } from '../docker/local-docker.ts';
import { checkSameDaemon } from './container-checks.ts';
import { dockerVolumesOf } from './data-mounts.ts';
import type { Inspection } from './inspect.ts';
import { purgeLegacyBatchJob } from './legacy.ts';
import { filesToRecord } from './losses.ts';
import type { planRelease, ReleasePlan } from './plan.ts';
import { recreatedGroups, releasedPart } from './selection.ts';
import type { ComposeSession } from './session.ts';
import { checkNoTaskRuns, stopComposeJob } from './stop.ts';
import { adviceAfterMigration } from './writable-layer.ts';

/** A release's operation, which has ended only with `-migrate`, or the unplaced groups that prevented its submission. */
export type ReleaseOutcome =
  | {
      readonly operation: Operation;
      /** Whether it releases services with routes, and the servers have warned that no ingress will serve some route. */
      readonly hasUnservedRoutes: boolean;
    }
  | { readonly unplaced: Readonly<Record<string, AllocMetric>> };

/**
 * Submits a planned release, or migrates from Docker Compose with it. Returns the unplaced groups instead if a dry run
 * has any, unless they only wait for their volumes.
 */
export async function applyRelease(
  session: ComposeSession,
  inspection: Inspection,
  plan: ReleasePlan,
): Promise<ReleaseOutcome> {
  const { job: previous, local } = inspection;
  const { ID: id } = plan.job;
  await purgeLegacyBatchJob(session, previous);

  const planned = await dryRun(session, inspection, plan);
  const unplaced = withoutKnownShortages(planned.unplaced, inspection, plan);
  const isStopping = previous && Object.keys(unplaced).length > 0 && (await hasStoppingAllocs(session, id));
  // The release waits for a move, a restore or its volume's old writer, and the servers plan again then.
  const isTemporary = (reason: string): boolean =>
    isVolumeRefusal(reason, 'held') || (isStopping === true && isVolumeRefusal(reason, 'has-writer'));
  const waits = ({ ConstraintFiltered }: AllocMetric): boolean =>
    !inspection.isMigration && Object.keys(ConstraintFiltered ?? {}).some(isTemporary);
  if (!Object.values(unplaced).every(waits)) return { unplaced };

  const hasUnservedRoutes =
    isPartlyInEffect(planned.warnings) &&
    jobServices(releasedPart(plan)).some(({ service }) => service.Tags?.some(isIngressTag));
  if (inspection.isMigration && local)
    return { operation: await migrateFromDockerCompose(session, inspection, plan, local), hasUnservedRoutes };
  if (local && plan.stack.usesLocalData) await keepStopped(session, local);
  return { operation: await submitRelease(session, inspection, plan), hasUnservedRoutes };
}

/**
 * Filters placement failures: drops the groups that a release leaves alone or that lack instances already. The servers
 * judge those.
 */
export function withoutKnownShortages(
  unplaced: Readonly<Record<string, AllocMetric>>,
  { job, record }: Pick<Inspection, 'job' | 'record'>,
  { kept = [] }: ReleasePlan,
): Readonly<Record<string, AllocMetric>> {
  const services = (job?.Stop === false && record?.Services) || [];
  const short = services.filter(
    ({ RunsOnce, Running, Completed, Count, IsStopped }) =>
      !RunsOnce && (IsStopped || Running + Completed < Count),
  );
  const known = new Set([...kept, ...short.map(({ Group }) => Group)]);
  return Object.fromEntries(Object.entries(unplaced).filter(([name]) => !known.has(name)));
}

async function hasStoppingAllocs({ client }: ComposeSession, id: string): Promise<boolean> {
  const allocs = (await client.value(routes.jobs.allocations, { params: { id } })) ?? [];
  return allocs.some(
    ({ DesiredStatus, ClientStatus }) =>
      DesiredStatus !== 'run' && ['pending', 'running'].includes(ClientStatus),
  );
}

/**
 * Throws what the servers would reject in a plan, such as a host name of another namespace, before anything is built. Errors
 * of the tasks whose content has yet to be pushed come later.
 */
export async function checkAdmission(
  session: ComposeSession,
  { job: previous }: Pick<Inspection, 'job'>,
  plan: ReleasePlan,
): Promise<void> {
  // An old batch job is purged first, and until then its type would be the error.
  if (previous?.Type === 'batch') return;
  const { builds, uploads } = plan.stack;
  const unpushed = [...builds.keys(), ...uploads.keys()].map((name) => `task ${JSON.stringify(name)}: `);
  const { ValidationErrors } = await session.client.value(routes.jobs.validate, { body: { Job: plan.spec } });
  const errors = (ValidationErrors ?? []).filter((text) => !unpushed.some((start) => text.startsWith(start)));
  if (errors.length === 0) return;
  explainDenial(session, plan, new ApiError(400, errors.join('\n')));
  throw new AppError('invalid', ['the cluster rejects the project:', ...errors].join('\n  * '));
}

/** Prints the node settings that a project needs, if an error says that the nodes deny it a privilege. */
function explainDenial({ warn }: ComposeSession, { job, requirements }: ReleasePlan, error: unknown): void {
  if (!hasApiReason(error, 'privilege-denied')) return;
  if (requirements !== '') warn(requirements);
  const hasHostVolumes = job.Meta?.['compose_volumes'] === 'host';
  if (job.Type === 'service' && !hasHostVolumes && dockerVolumesOf(tasksOf(job)).length > 0)
    warn('With -volumes=host, named volumes need no node setting, but start empty.');
}

/** Has the servers plan a release's job, prints their warnings, and returns those and the groups that can't be placed. */
async function dryRun(
  session: ComposeSession,
  { request }: Inspection,
  plan: ReleasePlan,
): Promise<{ readonly unplaced: Readonly<Record<string, AllocMetric>>; readonly warnings: string }> {
  const input = { params: { id: plan.job.ID }, body: { Job: plan.spec, Diff: false } };
  // A conflict is a running schema migration. The release waits for it, and the servers plan again then.
  const planning = unlessStatus([409], session.client.value(routes.jobs.plan, input));
  const planned = await planning.catch((error: unknown) => {
    explainDenial(session, plan, error);
    throw error;
  });
  if (request.migrate && planned?.Warnings.includes(noIngressNodeWarning))
    throw new AppError(
      'conflict',
      `the containers keep running, because their sites would be unreachable: ${noIngressNodeWarning}. To keep Traefik instead, pass -ingress=false`,
    );
  if (planned?.Warnings) session.warn(`Job Warnings:\n${planned.Warnings}\n`);

  const unplaced = planned?.FailedTGAllocs ?? {};
  const lacking = Object.values(unplaced).flatMap(({ DimensionExhausted }) =>
    Object.keys(DimensionExhausted ?? {}),
  );
  if (lacking.some((dimension) => dimension.includes('port collision ') && /=(80|443)$/.test(dimension)))
    session.warn(
      'On the nodes that run it, the ingress holds ports 80 and 443: publish another port, or use Traefik labels.',
    );
  return { unplaced, warnings: planned?.Warnings ?? '' };
}

function submitRelease(
  { client, namespace }: ComposeSession,
  { request, record, imageSources, job: previous }: Parameters<typeof planRelease>[0],
  plan: ReleasePlan,
): Promise<Operation> {
  const { spec, job, hcl, stack, items, pulled, optionallyPulled, kept = [] } = plan;
  const Options = {
    // The job file has all services as the files define them.
    Source: request.selection ? '' : formatHcl(hcl),
    KeptGroups: kept,
    // Nobody has accepted the removal of a service that another release adds meanwhile.
    KeepsOtherGroups: true,
    RemovedGroups: (previous?.TaskGroups ?? []).flatMap(({ Name }) => (findTaskGroup(job, Name) ? [] : Name)),
    RecreatedGroups: recreatedGroups(plan, request, namespace),
    NamedGroups: request.named ?? [],
    Commit: request.commit,
    ...(request.files && { Files: filesToRecord(record?.Files ?? undefined, request.files) }),
    ...releaseOptionsOf(stack),
    ...(plan.usedNames && { UsedNames: plan.usedNames }),
    PullGroups: pulled,
    OptionalPullGroups: optionallyPulled,
    KeptImages: [...(imageSources ?? [])].flatMap(([service, { kind }]) =>
      kind === 'stored' ? service : [],
    ),
    Basis: record?.Basis ?? null,
  };
  return client.value(routes.project.release, {
    body: { Job: spec, Items: Object.fromEntries(items), Options },
  });
}

/** Keeps Docker from starting Compose's stopped containers beside the job. */
async function keepStopped({ note }: ComposeSession, local: LocalComposeProject): Promise<void> {
  const kept = await local.keepStopped().catch((cause: unknown) => {
    throw new AppError(
      'conflict',
      `${AppError.from(cause).message}\nAfter a reboot, Docker would start Compose's containers on the job's data. Set their "restart" to "no" with "docker update", and try again`,
      { cause },
    );
  });
  for (const [policy, changed] of Map.groupBy(kept, (each) => each.policy))
    note(
      `${[...new Set(changed.map(({ service }) => service))].join(', ')}: Compose's stopped containers now have "restart: ${policy}", so that a reboot does not start them beside the job. A rollback keeps that policy`,
    );
}

/** Replaces the containers of Docker Compose with the job, and restores them if it does not become healthy. */
async function migrateFromDockerCompose(
  session: ComposeSession,
  inspection: Inspection,
  plan: ReleasePlan,
  local: LocalComposeProject,
): Promise<Operation> {
  const running = local.containers.filter(({ isRunning }) => isRunning);
  session.step(
    `Stopping ${counted(running.length, 'container')} of Docker Compose. To go back: ${session.suggested('down -rollback')}`,
  );

  let isMigrated = false;
  let operation: Operation | undefined;
  try {
    await local.change('stop', running);
    await keepStopped(session, local);
    session.signal.throwIfAborted();
    operation = await submitRelease(session, inspection, plan);
    operation = await session.follow(operation, session.signal).catch((error: unknown) => {
      // The operation is canceled below, so it does not go on.
      throw session.signal.aborted ? new AppError('unavailable', 'the migration was interrupted') : error;
    });
    if (operation.Status !== 'succeeded') return operation;
    await checkSameDaemon(session, plan.job, local);
    isMigrated = true;
    session.step(`Migrated. ${await adviceAfterMigration(local, tasksOf(plan.job))}`);
    return operation;
  } finally {
    // The user's interrupt must not cancel the wait for the tasks.
    const { signal } = new AbortController();
    if (!isMigrated) await rollBackToDockerCompose({ ...session, signal }, plan.job.ID, local, operation);
  }
}

async function rollBackToDockerCompose(
  session: ComposeSession,
  id: string,
  local: LocalComposeProject,
  operation: Operation | undefined,
): Promise<void> {
  const { client, signal } = session;
  try {
    if (operation && isOperationOpen(operation))
      await unlessStatus(
        [409],
        client.value(routes.operation.cancel, { params: { id: operation.ID }, signal }),
      );
    await stopComposeJob(session, id);
    await checkNoTaskRuns(session, local, id);
  } catch (error) {
    session.warn(
      `The containers of Docker Compose stay stopped, since the job may be running. Check "${session.suggested('ps')}", or go back with "${session.suggested('down -rollback')}".`,
    );
    throw error;
  }

  const running = local.containers.filter(({ isRunning }) => isRunning);
  await local.change('start', running);
  session.warn(
    running.length > 0
      ? '==> The migration failed. The containers of Docker Compose are running again.'
      : `==> The migration failed. The containers of Docker Compose were not running: start them with "${session.suggested('down -rollback')}".`,
  );
  await local.restoreRestartPolicies();
}
