// SPDX-License-Identifier: MPL-2.0
// Prepares `compose run`: starts what the service depends on, and converts it from the files if the release won't do.

import { type AllocListStub, isOperationOpen, type Operation, routes, unlessStatus } from '@serai/api';
import { AppError, poll, UsageError } from '#base';
import {
  type ComposeProject,
  findComposeJob,
  groupOfService,
  otherFiles,
  prepareRelease,
  requireComposeJob,
  runDependencies,
  type UpSession,
  unreleasedImage,
  whyRunFromFiles,
  withClusterValues,
} from '#compose';
import { findTaskGroup, seedSourcesOf } from '#model';
import type { CommandContext } from '../../command.ts';
import type { Api } from '../../connection/api.ts';
import type { Flags } from '../../flags.ts';
import { controlServices } from './control.ts';
import { wantedAllocs } from './instances.ts';
import { hasComposeFile, readComposeProject } from './project.ts';
import { release, releaseFiles, upRequest, upSession } from './up.ts';

interface RunTarget {
  readonly api: Api;
  readonly id: string;
  readonly service: string;
}

type RunFlags = Flags<'file' | 'env-file' | 'build' | 'pull' | 'volume' | 'no-deps'>;

/**
 * Starts the dependencies of a one-off run. Returns whether its image is pulled again, and, if it must come from the
 * files instead of the release, the job and values that were built from those.
 */
export async function prepareRun(context: CommandContext, flags: RunFlags, target: RunTarget) {
  const { api, id, service } = target;
  const own = upSession(api, context, { id, verbose: false });
  const session: UpSession = {
    ...own,
    report: (findings) => own.report(findings.filter(({ kind }) => kind === 'risk')),
  };

  const asked = flags.bool('build') ? '-build' : flags.has('volume') ? '-volume' : undefined;
  // With -project-name, a run needs no file, not even a readable .env.
  const source =
    asked || (await hasComposeFile(context, flags).catch(() => false))
      ? await withClusterValues(session, await readComposeProject(context, flags, flags.list('file')))
      : undefined;
  const job = await (source ? findComposeJob : requireComposeJob)(session, id);
  const record = await unlessStatus([404], api.client.value(routes.project.get, { params: { id } }));
  const basis = { service, job, record, source };
  const why = asked ? `${asked} is set` : whyRunFromFiles(basis);
  if (job && why === undefined) groupOfService(job, service);
  const other = why === undefined && unreleasedImage(basis);
  if (other)
    session.warn(`${service} runs with its released image. For ${other}, which the files name, pass -build`);
  const mounted = source && withVolumes(source, service, flags.list('volume'));

  const { all, stopped, missing } = runDependencies(basis, why !== undefined);
  if (!flags.bool('no-deps') && all.length > 0) {
    const [loss] =
      missing.length > 0 && source
        ? otherFiles(record?.Files ?? undefined, await releaseFiles(context, source))
        : [];
    if (loss)
      throw new AppError(
        'conflict',
        `the command was not run, because it would release ${missing.join(', ')}. ${loss.text}. Or pass -no-deps`,
      );
    if (job && !job.Stable) await awaitDependencies(context, target, all);
    if (stopped.length > 0)
      requireDependenciesStarted(
        await controlServices(context, api, { id, verb: 'start', services: stopped }),
      );
    if (missing.length > 0 && source) {
      const selection = { services: missing, keeps: 'all' } as const;
      const request = { ...(await upRequest(context, flags, source)), selection };
      requireDependenciesStarted(await release(context, api, { session, source, request }));
    }
    const started = [...stopped, ...missing].join(' ');
    if (started)
      session.note(
        `its dependencies stay up after the run: stop them with "${session.suggested(`stop ${started}`)}"`,
      );
  }

  if (!mounted || why === undefined) return { files: undefined, pulls: flags.bool('pull') };
  session.step(`Running ${service} from the files, because ${why}`);
  const selection = { services: [service], keeps: 'none' } as const;
  const { plan } = await prepareRelease(session, mounted, {
    ...(await upRequest(context, flags, mounted)),
    selection,
  });
  const released = seedSourcesOf(findTaskGroup(job, service));
  if (released !== '' && released !== seedSourcesOf(findTaskGroup(plan.job, service)))
    session.warn(
      `The writable mounts of ${service} keep their released files, which differ from yours: apply those with "${session.suggested(`up ${service}`)}"`,
    );
  return {
    files: {
      Job: plan.spec,
      Items: Object.fromEntries(plan.items),
      Spans: Object.fromEntries(plan.stack.spans),
      ClusterValues: Object.fromEntries(plan.stack.clusterValues),
    },
    pulls: plan.pulled.some((name) => !plan.optionallyPulled.includes(name)),
  };
}

function requireDependenciesStarted(code: number): void {
  if (code !== 0)
    throw new AppError(
      'unavailable',
      'the command was not run, because a service that it depends on did not start',
    );
}

/** Waits until services are healthy, or no deployment makes progress. Its deadlines limit that. */
export async function awaitDependencies(
  context: CommandContext,
  { api, id }: RunTarget,
  services: readonly string[],
): Promise<void> {
  const ofJob = { params: { id } };
  const onWait = (waits: number): void => {
    if (waits === 0) context.ui.warn('Waiting for the release that is in progress');
  };
  await poll(
    context,
    { everyMs: 300, forMs: Infinity, onWait },
    async () =>
      areHealthy(await wantedAllocs(api, id), services) ||
      (await api.client.value(routes.jobs.deployment, ofJob))?.Status !== 'running' ||
      (await api.client.value(routes.jobs.evaluations, ofJob))?.some(({ Status }) => Status === 'blocked') ||
      (await requireNoOverdueDump(api, id, services)),
  );
}

/** Throws if a service waits for a database dump that no running operation will load. No deadline would end that wait. */
async function requireNoOverdueDump(api: Api, id: string, services: readonly string[]): Promise<undefined> {
  const findWaiting = async (): Promise<AllocListStub | undefined> =>
    (await wantedAllocs(api, id)).find(
      ({ DesiredTransition, ClientStatus }) =>
        DesiredTransition.AwaitsDump?.some((task) => services.includes(task)) &&
        ['pending', 'running'].includes(ClientStatus),
    );
  if (!(await findWaiting())) return;
  const list = async (query: { project?: string }): Promise<readonly Operation[]> =>
    (await unlessStatus([404], api.client.value(routes.operation.list, { query }))) ?? [];
  const restores = (await list({})).filter(({ Kind }) => Kind === 'volume-restore');
  const operations = [...restores, ...(await list({ project: id }))];
  // The operation may have just succeeded.
  const waiting = !operations.some(isOperationOpen) && (await findWaiting());
  if (waiting)
    throw new AppError(
      'unavailable',
      `the command was not run, because ${waiting.TaskGroup} waits for its dump: see "serai attention"`,
    );
}

const areHealthy = (allocs: readonly AllocListStub[], services: readonly string[]): boolean =>
  services.every((name) =>
    allocs.some(({ TaskStates, DeploymentStatus }) => TaskStates?.[name] && DeploymentStatus?.Healthy),
  );

/** Adds the mounts of `-volume` as an override file would. */
function withVolumes(source: ComposeProject, service: string, volumes: readonly string[]): ComposeProject {
  if (volumes.length === 0) return source;
  const local = volumes.find((each) => /^[./~].*:/.test(each) && !/[:,]ro(,|$)/.test(each));
  if (local)
    throw new UsageError(
      `what the run writes to ${local} would not reach this machine: add ":ro", or redirect the command's output`,
    );
  const text = JSON.stringify({ services: { [service]: { volumes } } }).replaceAll('$', () => '$$');
  return { ...source, overrides: [...(source.overrides ?? []), { text, filename: '-volume' }] };
}
