// SPDX-License-Identifier: MPL-2.0

import {
  type AllocListStub,
  type Deployment,
  type Evaluation,
  type Job,
  type ProjectService,
  routes,
  unlessStatus,
} from '@serai/api';
import { findComposeJob, groupOfService, requireComposeJob } from '#compose';
import {
  allocIndex,
  failureOf,
  findServiceTask,
  findTaskGroup,
  groupRelease,
  isScheduledGroup,
  isStoppedGroup,
} from '#model';
import { defineCommand } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { dataFlags, printData } from '../../output/data.ts';
import { formatSeconds, shortId } from '../../output/format.ts';
import { formatList } from '../../output/ui.ts';
import { placementFailures } from '../../sections/placement-failures.ts';
import { composeGlobalFlags, composeSession, ignoredSwitch, selectedComposeNames } from './project.ts';
import {
  dockerPsFlags,
  hasDockerFormat,
  printDockerFormat,
  type ServiceInstance,
  stateFilter,
} from './ps-formats.ts';
import { readInstances } from './ps-instances.ts';
import { describeSchedule, scheduledServices } from './schedules.ts';

/** The `serai compose ps` command. */
export const command = defineCommand({
  usage: 'compose ps [options] [<service>...]',
  help: 'Lists the instances of the services of a Compose project, with their state, health and published ports. A service that is failing is also named on stderr, with the cause.',
  flags: {
    ...composeGlobalFlags,
    all: { kind: 'bool', alias: 'a', help: 'Include the last instance of each replica that was stopped.' },
    ...dockerPsFlags,
    'no-trunc': ignoredSwitch,
    ...dataFlags,
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const isWanted = stateFilter(flags);
    const isForScript = hasDockerFormat(flags);
    const { job: id, project } = await selectedComposeNames(context, flags);
    const api = connect(context, flags);
    const job = await (isForScript ? findComposeJob : requireComposeJob)(composeSession(api, context), id);
    if (!job) return 0;
    for (const service of args) groupOfService(job, service);

    const all =
      (await api.client.value(routes.jobs.allocations, { params: { id }, query: { resources: true } })) ?? [];
    // To Docker Compose, a container that was replaced no longer exists, nor does any after `down`.
    const current = currentAllocs(all)
      .filter(({ DesiredStatus }) => !isForScript || DesiredStatus === 'run')
      .filter(({ ClientStatus }) => !job.Stop || ClientStatus === 'running');
    const allocs = flags.bool('all') && !isForScript ? [...current, ...stoppedReplicas(job, all)] : current;
    const found = await readInstances(api, job, allocs);

    const ofJob = { params: { id } };
    const deployment = await api.client.value(routes.jobs.deployment, ofJob);
    const isPlaced = unplacedServices(job, allocs).length === 0;
    const evals = isPlaced ? [] : ((await api.client.value(routes.jobs.evaluations, ofJob)) ?? []);
    found.push(...unplacedServices(job, allocs, (group) => whyUnplaced(group, deployment, evals)));
    if (!job.Stop) found.push(...(await scheduledServices(api, job)));
    const instances = found.filter(
      (each) => isWanted(each) && (args.length === 0 || args.includes(each.Service)),
    );
    instances.sort((a, b) => a.Service.localeCompare(b.Service));

    if (isForScript) {
      const containers = instances.map((instance) => {
        const alloc = all.find(({ ID }) => ID === instance.Allocation);
        const task = findServiceTask(job, instance.Service);
        const Name = `${project}-${instance.Service}-${alloc ? allocIndex(alloc.Name) + 1 : 1}`;
        return { instance, Name, Project: project, Image: String(task?.Config?.['image'] ?? '') };
      });
      await printDockerFormat(context, flags, containers);
      return 0;
    }

    const services = await serviceStatuses(api, id);
    const value = instances.map((instance) => withStatus(instance, services));
    if (await printData(context, flags, { value })) return 0;
    const outgoing = new Set(current.filter((alloc) => isOutgoing(alloc, current)).map(({ ID }) => ID));
    const rows = instances.map((instance) => tableRow(instance, outgoing.has(instance.Allocation)));
    const header = ['Service', 'Allocation', 'Node', 'State', 'Restarts', 'Ports'];
    context.ui.output(rows.length === 0 ? 'No services are running' : formatList([header, ...rows]));

    for (const { Service, Reason } of instances)
      if (Reason) context.ui.output(`${Service} is not placed: ${Reason}`);
    for (const { Service, Schedule } of instances)
      if (Schedule) context.ui.output(`${Service}: ${describeSchedule(Schedule)}`);
    for (const service of services)
      if (service.StatusReason && (args.length === 0 || args.includes(service.Name)))
        context.ui.warn(describeProblem(service, context.clock.nowMs()));
    if (!job.Stop && deployment?.Status === 'running') context.ui.warn('A release is in progress');
    if (!job.Stop && deployment?.Status === 'failed')
      context.ui.warn(`The latest release did not succeed: ${failureOf(deployment).cause}`);
    return 0;
  },
});

/** Formats a row of `compose ps`. `isLeaving` marks an instance that still runs, but is being stopped or replaced. */
function tableRow(instance: ServiceInstance, isLeaving: boolean): string[] {
  const { Service, Allocation, Node, State, ExitCode, Health, Restarts, Ports } = instance;
  const details = [ExitCode ?? Health, isLeaving ? 'outgoing' : ''].filter((each) => each !== '').join(', ');
  return [
    Service,
    shortId(Allocation) || '-',
    Node || '-',
    details === '' ? State : `${State} (${details})`,
    String(Restarts),
    Ports.join(', ') || '-',
  ];
}

async function serviceStatuses({ client }: Api, id: string): Promise<readonly ProjectService[]> {
  const project = await unlessStatus([403, 404], client.value(routes.project.get, { params: { id } }));
  return project?.Services ?? [];
}

function withStatus(instance: ServiceInstance, services: readonly ProjectService[]): ServiceInstance {
  const { Status, StatusReason } = services.find(({ Name }) => Name === instance.Service) ?? {};
  return { ...instance, ...(Status && { ServiceStatus: Status }), ...(StatusReason && { StatusReason }) };
}

function describeProblem(
  { Name, Status, StatusReason, StatusSince = 0 }: ProjectService,
  nowMs: number,
): string {
  const seconds = Math.max(1, Math.floor((nowMs - StatusSince / 1e6) / 1000));
  const since = StatusSince > 0 ? ` (for ${formatSeconds(seconds)})` : '';
  return `${Name} is ${Status}: ${StatusReason}${since}`;
}

type Listed = Pick<
  AllocListStub,
  'Name' | 'ClientStatus' | 'DesiredStatus' | 'NextAllocation' | 'CreateIndex'
>;

/** Leaves out the allocations that were stopped or replaced, and the migrations of earlier releases. */
export function currentAllocs<T extends Listed>(allocs: readonly T[]): T[] {
  const wanted = allocs.filter(
    ({ DesiredStatus, NextAllocation }) => DesiredStatus === 'run' && !NextAllocation,
  );
  const isLatest = (alloc: T): boolean =>
    wanted.includes(alloc) &&
    !wanted.some(({ Name, CreateIndex }) => Name === alloc.Name && CreateIndex > alloc.CreateIndex);
  return allocs.filter((alloc) => alloc.ClientStatus === 'running' || isLatest(alloc));
}

/** Returns the last allocation of each replica that has no current one. As in Docker Compose, `down` leaves none. */
export function stoppedReplicas<T extends Listed & Pick<AllocListStub, 'TaskGroup'>>(
  job: Job,
  allocs: readonly T[],
): T[] {
  const last = new Map(
    allocs.toSorted((a, b) => a.CreateIndex - b.CreateIndex).map((each) => [each.Name, each]),
  );
  for (const { Name } of currentAllocs(allocs)) last.delete(Name);
  return [...last.values()].filter(({ Name, TaskGroup }) => {
    const group = findTaskGroup(job, TaskGroup);
    // Omits replicas that were scaled away. A stopped service has a count of 0, and its usual one in StoppedCount.
    return !job.Stop && group && allocIndex(Name) < (group.StoppedCount ?? group.Count);
  });
}

/** Whether an allocation still runs, although it is being stopped or a newer one is to take its place. */
export const isOutgoing = (alloc: Listed, current: readonly Listed[]): boolean =>
  alloc.ClientStatus === 'running' &&
  (alloc.DesiredStatus !== 'run' ||
    current.some(
      ({ Name, CreateIndex, DesiredStatus }) =>
        Name === alloc.Name && CreateIndex > alloc.CreateIndex && DesiredStatus === 'run',
    ));

/** Returns why a group has no allocation: no node suits it, its deployment has failed, or it waits for other groups. */
export function whyUnplaced(
  group: string,
  deployment: Pick<Deployment, 'Status' | 'StatusDescription' | 'Waiting'> | null | undefined,
  evals: readonly Pick<Evaluation, 'Status' | 'FailedTGAllocs'>[],
): string {
  const metric = evals.find(({ Status }) => Status === 'blocked')?.FailedTGAllocs?.[group];
  if (metric)
    return placementFailures(metric)
      .map((line) => line.replace(/^\* /, ''))
      .join('; ');
  return deployment?.Status === 'failed'
    ? deployment.StatusDescription
    : (deployment?.Waiting?.[group] ?? '');
}

/** Returns a row for each long-running service that is stopped, or should run but has no allocation. */
export function unplacedServices(
  job: Job,
  allocs: readonly Pick<AllocListStub, 'TaskGroup'>[],
  reasonOf: (group: string) => string = () => '',
): ServiceInstance[] {
  if (job.Stop || job.Type.endsWith('batch')) return [];
  return (job.TaskGroups ?? [])
    .filter((group) => group.Count > 0 || (isStoppedGroup(group) && !isScheduledGroup(group)))
    .filter(({ Name }) => !allocs.some(({ TaskGroup }) => TaskGroup === Name))
    .filter(({ Name }) => !groupRelease(job, Name)?.HasRun)
    .flatMap(({ Name: group, Tasks, Count }) => (Tasks ?? []).map(({ Name }) => ({ Name, group, Count })))
    .map(({ Name, group, Count }) => ({
      Service: Name,
      Allocation: '',
      Node: '',
      State: Count > 0 ? 'not placed' : 'stopped',
      Reason: Count > 0 ? reasonOf(group) : '',
      Health: '',
      Restarts: 0,
      Ports: [],
    }));
}
