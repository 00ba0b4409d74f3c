// SPDX-License-Identifier: MPL-2.0
// The second step of `compose up`: decides what a release registers, stores and pulls. Pure.

import { posix } from 'node:path';
import type { Job, Task } from '@serai/api';
import { AppError } from '#base';
import {
  allowPathsSetting,
  findTaskGroup,
  isAnonymousVolume,
  isPushedImage,
  mountsOf,
  pinnedHostOf,
  pinnedNodeOf,
  privilegeRequests,
  restartsAllServices,
  tasksOf,
} from '#model';
import { type ComposeProject, convertCompose } from '../convert/convert.ts';
import { type Finding, findingsOf, rankedFindings } from '../convert/findings.ts';
import type { EarlierService, PushedContent } from '../convert/service-context.ts';
import type { ConvertedStack } from '../convert/stack.ts';
import { checkoutOf } from './checkout.ts';
import { type ComposeJob, composeJobOf, securityRiskOf } from './converted-job.ts';
import { dockerVolumesOf } from './data-mounts.ts';
import { hasData, type ImageSources, isLatestTag, isPullRequested } from './image-sources.ts';
import type { Inspection } from './inspect.ts';
import { isLegacyReadOnlyBind, strayVolumeNames } from './legacy.ts';
import { privilegesLostByMigration, scaledDownByMigration } from './migration-changes.ts';
import { variableItems } from './secrets.ts';

/** A release of a Compose project. */
export interface ReleasePlan extends ComposeJob {
  readonly stack: ConvertedStack;
  /** The most important first. */
  readonly findings: readonly Finding[];
  /** The values that the files have for the job's variable. */
  readonly items: ReadonlyMap<string, string>;
  /** The groups whose tags are pulled and pinned again. */
  readonly pulled: readonly string[];
  /** The `pulled` groups whose pull nobody has requested. They keep their images if it fails. */
  readonly optionallyPulled: readonly string[];
  /** The groups that stay as the project has them. */
  readonly kept?: readonly string[];
  /** The variables and env files that the other groups use, if it is a release of some services. */
  readonly usedNames?: readonly string[] | undefined;
}

/** What the conversion of a release's files depends on, apart from the pushed content. */
type ConversionInput = Inspection & Pick<ComposeProject, 'stopsFirst' | 'localData'>;
/** A release's job, with all else that its conversion has found. */
type ConvertedRelease = ComposeJob & Pick<ReleasePlan, 'stack'>;

/** Converts a release's Compose files to its job. Without `pushed`, the result lists the images and files to push. */
export function convertRelease(
  inspection: ConversionInput,
  pushed: PushedContent = { images: new Map(), files: new Map() },
): ConvertedRelease {
  const { stopsFirst, localData } = inspection;
  // A `-migrate` that fails returns to Docker Compose, not to an earlier release.
  const reverts = !inspection.isMigration;
  const stack = convertCompose({ ...optionsOf(inspection), pushed, stopsFirst, localData, reverts });
  return { ...composeJobOf(stack, '.', inspection.namespace), stack };
}

const noVolumeAccessNote =
  "this token may not list host volumes, so the data in an image's VOLUME is deleted with its container";
const dockerExecNote =
  '"docker exec" will not have the environment of the services: change scripts to "serai compose exec"';

/** Decides what a release stores and pulls, and what it warns about. @throws AppError `invalid` */
export function planRelease(
  inspection: ConversionInput & { readonly imageSources?: ImageSources },
  converted: ConvertedRelease = convertRelease(inspection),
): ReleasePlan {
  const { job, stack } = converted;
  const items = variableItems(stack, inspection);
  if (stack.unpinned.length > 0)
    throw new AppError(
      'invalid',
      `${stack.unpinned.join(', ')} must stay on one node, for its Docker volumes or host paths: name that node with the -hostname of "compose up"${pathAdvice(tasksOf(job), inspection.namespace)}`,
    );

  const { pulled, optionallyPulled, notUpgraded } = planPulls(inspection, { job, stack });
  const tasks = tasksOf(job);
  const migrated = inspection.isMigration ? (inspection.local?.containers ?? []) : [];
  const findings = [
    ...findingsOf('risk', [
      ...scaledDownByMigration(migrated, job.TaskGroups ?? []),
      ...(inspection.hostVolumes ? [] : [noVolumeAccessNote]),
    ]),
    ...findingsOf('difference', [
      ...notUpgraded.map(
        (task) =>
          `${task.Name}: has data, so it keeps the ${task.Config?.['image']} that it runs: upgrade it with -pull`,
      ),
      ...(migrated.length > 0 ? privilegesLostByMigration(tasks) : []),
      ...(migrated.length > 0 && items.size > 0 ? [dockerExecNote] : []),
    ]),
    ...stack.findings,
  ];
  return {
    ...converted,
    findings: rankedFindings(findings),
    items,
    pulled,
    optionallyPulled,
  };
}

/** Returns a line with the setting that the host paths of tasks need, or ''. */
function pathAdvice(tasks: readonly Task[], namespace: string): string {
  const requests = tasks.flatMap((task) => privilegeRequests(task, {}, namespace));
  const entries = [...new Set(requests.flatMap(({ pathEntry }) => pathEntry ?? []))];
  if (entries.length === 0) return '';
  const setting = allowPathsSetting(entries);
  return `\nThe node must allow the paths, with ${setting} in the config of plugin "docker"${securityRiskOf([setting], entries)}`;
}

/** Decides which tags are pulled again. The `notUpgraded` tasks keep their `latest` image because they have data. */
function planPulls(
  { job: previous, request, imageSources, record, allocs }: Parameters<typeof planRelease>[0],
  { job, stack }: Pick<ReleasePlan, 'job' | 'stack'>,
): Pick<ReleasePlan, 'pulled' | 'optionallyPulled'> & { readonly notUpgraded: readonly Task[] } {
  const asked = new Set<string>();
  const latest = new Set<string>();
  const notUpgraded: Task[] = [];
  // After a failed first release, the pin of a service that was never healthy may be what has to be fixed.
  const hasOnlyFailed = record?.Releases?.every(({ Status }) => ['failed', 'canceled'].includes(Status));
  const hasNeverWorked = (group: string): boolean =>
    hasOnlyFailed === true &&
    !allocs.some((each) => each.TaskGroup === group && each.DeploymentStatus?.Healthy);

  for (const { Name: group, Update, Tasks } of job.TaskGroups ?? [])
    for (const task of Update?.PinImages ? (Tasks ?? []) : []) {
      const image = String(task.Config?.['image']);
      const source = imageSources?.get(task.Name)?.kind;
      const policy = stack.pullPolicies.get(task.Name);
      const before = findTaskGroup(previous, group);
      if (isPushedImage(image) || source === 'push' || source === 'stored') continue;
      const isRequested = request.pull || isPullRequested(record, task.Name);
      if (isRequested || policy === 'always' || source === 'pull') asked.add(group);
      else if (!before || policy === 'never') continue;
      else if (isLatestTag(image) && hasData(before)) notUpgraded.push(task);
      else if (isLatestTag(image) || (hasNeverWorked(group) && !hasData(before))) latest.add(group);
    }
  return { pulled: [...asked.union(latest)], optionallyPulled: [...latest.difference(asked)], notUpgraded };
}

/** Returns the options of the conversion. Those that the request does not set are kept from the existing job. */
function optionsOf(inspection: Inspection): ComposeProject {
  const { source, request, job, node, volumes, isMigration } = inspection;
  const meta = job?.Meta ?? {};
  const isNodeChosen = request.hostname !== '' || isMigration;
  const running = earlierServices(job, inspection.allocs, { isNodeChosen, isOnNode: node.isThisMachine });
  const earlier = withRecordedPlaces(running, inspection, isNodeChosen);
  const keptHost = meta['compose_port_host'];
  const kept =
    [...running.values()].find((each) => each.node)?.node ?? (keptHost ? { hostname: keptHost } : undefined);
  const mountsPaths = isMigration
    ? node.allowsPaths !== false
    : node.isThisMachine && node.allowsPaths === true;

  return {
    ...source,
    profiles: request.profiles,
    selected: request.selection?.services,
    namespace: inspection.namespace,
    volumes,
    earlier,
    checkout: checkoutOf(source),
    earlierPathSources: inspection.record?.PathSources,
    oversubscription: inspection.oversubscription,
    allowEgress: request.allowEgress,
    sharesData: request.sharesData,
    ingress: request.ingress ?? meta['compose_ingress'] !== 'false',
    // A project that runs from its `image` so far keeps doing so.
    prefersBuild: request.build ?? (job ? meta['compose_build'] === 'true' : !isMigration),
    // A one-off run changes no service's policy.
    restartsByDefault:
      request.selection?.keeps !== 'none' &&
      (inspection.record?.RestartsByDefault || restartsAllServices(job)),
    node: isNodeChosen ? node.pin : (kept ?? node.pin),
    // Clients keep finding the ports of a migrated stack on this machine, also after later updates.
    portHost: isNodeChosen ? node.pin?.hostname : keptHost,
    hostPaths: !mountsPaths ? 'none' : isMigration ? 'all' : 'data',
    createsVolumes: inspection.hostVolumes !== undefined,
    existingVolumes: new Set(inspection.hostVolumes?.map(({ Name }) => Name)).difference(
      strayVolumeNames(job),
    ),
    isRecreated: (name) => request.recreated?.length === 0 || Boolean(request.recreated?.includes(name)),
    otherWriters: inspection.otherWriters,
    namespaceVolumes: inspection.namespaceVolumes,
    concealedLiterals: inspection.record?.Environment?.flatMap(
      ({ IsLiteralWord, Services }) => (IsLiteralWord && Services) || [],
    ),
    stored: new Map(Object.entries(inspection.variable?.Items ?? {})),
    anonymousVolumes: volumes === 'docker' ? knownAnonymousVolumes(inspection) : [],
  };
}

/** Lists the anonymous Docker volumes of a project's job, of its Compose containers, and of its earlier releases. */
const knownAnonymousVolumes = ({ job, local, record }: Inspection) => [
  ...dockerVolumesOf(tasksOf(job)).filter(({ name }) => isAnonymousVolume(name)),
  ...(local?.containers ?? []).flatMap(({ anonymousVolumes }) => anonymousVolumes),
  ...(record?.Places ?? []).flatMap(({ Service: service, AnonymousVolumes }) =>
    Object.entries(AnonymousVolumes ?? {}).map(([target, name]) => ({ service, name, target })),
  ),
];

/** Adds to the running services the nodes and bind mounts that the project remembers from earlier releases. */
function withRecordedPlaces(
  running: ReadonlyMap<string, EarlierService>,
  { record }: Inspection,
  isNodeChosen: boolean,
): Map<string, EarlierService> {
  const all = new Map(running);
  for (const { Service, Host, NodeID, Paths } of record?.Places ?? []) {
    const now = running.get(Service);
    const node = Host === '' || isNodeChosen ? undefined : { hostname: Host, id: NodeID || undefined };
    all.set(Service, {
      task: now?.task,
      node: now?.node ?? node,
      binds: new Map([...Object.entries(Paths ?? {}), ...(now?.binds ?? [])]),
    });
  }
  return all;
}

/** Returns the task, node and bind mounts that each service has in a job. */
export function earlierServices(
  job: Job | undefined,
  allocs: Inspection['allocs'] = [],
  { isNodeChosen = false, isOnNode = false } = {},
): Map<string, EarlierService> {
  const entries = (job?.TaskGroups ?? []).flatMap((group) => {
    const hostname = isNodeChosen ? undefined : pinnedHostOf(group);
    const latest = allocs
      .filter(({ TaskGroup: name }) => name === group.Name)
      .sort((a, b) => b.CreateIndex - a.CreateIndex)[0];
    const id = pinnedNodeOf(group);

    return (group.Tasks ?? []).map((task): [string, EarlierService] => {
      const binds = mountsOf(task)
        .filter(({ source }) => source.includes('/'))
        .filter((mount) => isOnNode || !isLegacyReadOnlyBind(job, task, mount))
        .map(({ source, target: path }) => [posix.resolve('/', path), source] as const);
      const node = hostname === undefined ? undefined : { hostname, id: id ?? latest?.NodeID };
      return [task.Name, { node, task, binds: new Map(binds) }];
    });
  });
  return new Map(entries);
}
