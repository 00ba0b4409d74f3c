// SPDX-License-Identifier: MPL-2.0
// Converts all services of a Compose file to one job, with a group for each service. Pure.

import type { ReleaseOptions, ValueSpan } from '@serai/api';
import { shellQuote } from '#base';
import type { ComposeFile } from '../read/document.ts';
import { mergeCompose } from '../read/merge.ts';
import { mappingOf, scalarString, stringList } from '../read/values.ts';
import { buildCommand } from './builds.ts';
import { composeJobType } from './deploy.ts';
import { applyDockerProxies } from './docker-proxies.ts';
import { type Finding, findingsOf, rankedFindings } from './findings.ts';
import { groupBlock } from './group.ts';
import { attribute, block, comment, writeHcl } from './hcl.ts';
import { keyFindings } from './key-warnings.ts';
import {
  applyComposeNetworks,
  checkComposeAliases,
  withHostNetwork,
  withNetworkOwners,
  withPrivateLinks,
} from './network.ts';
import { inService, readComposeServices } from './read-services.ts';
import { awaitedServices } from './restart.ts';
import { scheduleKey } from './schedule.ts';
import { type ComposeSecretSource, ComposeSecrets } from './secrets.ts';
import { processSettingsOf } from './service.ts';
import type {
  ComposeBuild,
  ComposeService,
  MarkedFiles,
  ProcessSettings,
  ProjectContext,
  StackOptions,
  Upload,
} from './service-context.ts';
import { applyTraefikLabels } from './traefik.ts';
import { dataKeyOf, declaredContents, declaredMounts } from './volumes.ts';

/** The job file converted from a Compose file, with what it needs and notes for the user. */
export interface ConvertedStack {
  /** The job's name. */
  readonly job: string;
  readonly hcl: string;
  /** The known values of the job's variable as a file for `var put`, if there are any. */
  readonly secrets: string | undefined;
  /** The items that the job reads from the variable `nomad/jobs/<job>`. */
  readonly secretItems: ReadonlyMap<string, ComposeSecretSource>;
  /** The secrets that have no item because their files are empty, by the key that it would have. */
  readonly emptySecrets: readonly string[];
  /** The values that were interpolated into those items. */
  readonly interpolated: readonly string[];
  /** The names that have filled each item. */
  readonly spans: ReadonlyMap<string, readonly ValueSpan[]>;
  /** The variables that the job itself depends on. */
  readonly fixedVariables: readonly string[];
  /** Those of them that a build uses. */
  readonly buildVariables: readonly string[];
  /** The variables and env files that it has used from this machine. */
  readonly values: ReadonlyMap<string, string>;
  /** Those that it has taken from the cluster instead. */
  readonly clusterValues: ReadonlyMap<string, string>;
  /** The values that each variable is built from in `.env`, and those in each item that is a mounted env file. */
  readonly copies: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** What was changed or omitted, the most important first. */
  readonly findings: readonly Finding[];
  /** Why sites that the project's own proxy serves would not work. The findings include them. */
  readonly brokenRoutes: readonly string[];
  /** Commands to run before `job run`. */
  readonly before: readonly string[];
  /** The images to build, by service. */
  readonly builds: ReadonlyMap<string, ComposeBuild>;
  /** The `platform` of each service whose image is not built, if it has one. */
  readonly imagePlatforms: ReadonlyMap<string, string>;
  /** The files to push, by service. */
  readonly uploads: ReadonlyMap<string, readonly Upload[]>;
  /** The `pull_policy` of each service. */
  readonly pullPolicies: ReadonlyMap<string, string | undefined>;
  /** The services whose number of replicas the files set. */
  readonly fixedCounts: readonly string[];
  /** The services that belong to a profile, whether it is selected or not. */
  readonly optional: readonly string[];
  /** The CIDR of each `host_network` that the node must define, by name. */
  readonly hostNetworks: ReadonlyMap<string, string>;
  /** The services that publish a port without naming its address. */
  readonly withoutPortAddress: readonly string[];
  /** The host volumes that the job mounts, as the cluster names them, without the index of a replica. */
  readonly hostVolumes: readonly string[];
  /** The Docker volumes that must exist, since Docker would create them empty. */
  readonly requiredVolumes: readonly string[];
  /** The relative sources of bind mounts that each path of a node stands for. */
  readonly pathSources: ReadonlyMap<string, readonly string[]>;
  /** Whether the job mounts Docker volumes or data directories of a node. */
  readonly usesLocalData: boolean;
  /** The services that must stay on one node, although none was chosen. */
  readonly unpinned: readonly string[];
  /** The environment that Compose gives each service. */
  readonly environments: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** The text of each service's secrets and configs that come from variables, by their path in the container. */
  readonly variableFiles: ReadonlyMap<string, ReadonlyMap<string, string>>;
  /** The entrypoint, command and user that each service sets, including secrets. */
  readonly processes: ReadonlyMap<string, Partial<ProcessSettings>>;
  /** The names of the interpolated variables that have a value, and of those that are unset and have no default. */
  readonly variableNames: { readonly filled: readonly string[]; readonly unset: readonly string[] };
}

/** Returns the options of a release that follow from its files. */
export const releaseOptionsOf = ({
  optional,
  variableNames,
  fixedCounts,
  interpolated,
  pathSources,
  spans,
  fixedVariables,
  buildVariables,
  values,
  clusterValues,
  copies,
}: ConvertedStack): ReleaseOptions => ({
  OptionalGroups: optional,
  Variables: variableNames.filled,
  UnsetVariables: variableNames.unset,
  FixedCounts: fixedCounts,
  ...(pathSources.size > 0 && { PathSources: Object.fromEntries(pathSources) }),
  ...(spans.size > 0 && { Spans: Object.fromEntries(spans) }),
  FixedVariables: fixedVariables,
  ...(buildVariables.length > 0 && { BuildVariables: buildVariables }),
  ...(values.size > 0 && { Values: Object.fromEntries(values) }),
  ...(clusterValues.size > 0 && { ClusterValues: Object.fromEntries(clusterValues) }),
  ...(copies.size > 0 && { Copies: Object.fromEntries(copies) }),
  ...(interpolated.length > 0 && { Interpolated: interpolated }),
});

/** Converts a Compose file to a job file. @throws AppError `invalid` that names the services that cannot be converted */
export function convertStack(
  given: ComposeFile,
  options: StackOptions & MarkedFiles,
): Omit<
  ConvertedStack,
  'variableNames' | 'spans' | 'fixedVariables' | 'buildVariables' | 'values' | 'clusterValues' | 'copies'
> & {
  readonly variable: ComposeSecrets;
} {
  const remarks: string[] = [];
  const brokenRoutes: string[] = [];
  const findings: Finding[] = [];
  const sections = withStopFirst(withNetworkOwners(given.services), options.stopsFirst);
  const file = withHostNetwork({ ...given, services: sections }, remarks);
  const declared = readComposeServices({ ...options, file, remarks });
  const attached = applyComposeNetworks(declared, { ...options, file, findings });
  const routed = options.ingress === false ? attached : applyTraefikLabels(attached, findings);
  const services = withPrivateLinks(applyDockerProxies(routed, { remarks, brokenRoutes }), options.project);
  checkComposeAliases(services);
  const context = projectContext(options, {
    file,
    services,
    findings,
    type: composeJobType(services, { file, findings }),
  });
  const groups = services
    .filter(({ name, group }) => name === group)
    .map((each) => groupBlock(each, context));
  const ofKeys = keyFindings(
    file,
    services.map(({ name }) => name),
  );
  const head = [...attribute('type', context.type), ...attribute('meta', jobMetaOf(context))];
  const builds = new Map(services.flatMap(({ name, build }) => (build ? [[name, build] as const] : [])));
  return {
    job: options.job,
    hcl: writeHcl([
      comment('From a Compose file. Run it with: serai job run <this file>'),
      block('job', [options.job], [...head, ...groups]),
    ]),
    secrets: context.secrets.fileText(),
    variable: context.secrets,
    secretItems: context.secrets.items,
    emptySecrets: [...context.secrets.emptyKeys],
    interpolated: context.secrets.partsAmong(
      [...given.interpolated.values()].flatMap((values) => [...values]),
    ),
    findings: rankedFindings([
      ...findingsOf('risk', brokenRoutes),
      ...projectFindings(context),
      ...findings,
      ...findingsOf('difference', remarks),
      ...ofKeys,
      ...findingsOf(
        'detail',
        file.leftOut.map((name) => `${name}: left out, since it belongs to another profile (-profile)`),
      ),
    ]),
    brokenRoutes,
    before: [
      ...[...context.requiredVolumes].map((name) => `docker volume inspect ${shellQuote(name)} >/dev/null`),
      ...new Set([...builds.values()].map(buildCommand)),
      ...context.secrets.commands(options.secretsFile),
    ],
    builds,
    imagePlatforms: imagePlatformsOf(services),
    uploads: context.uploads,
    pullPolicies: new Map(services.map(({ name, section }) => [name, scalarString(section['pull_policy'])])),
    fixedCounts: services.flatMap(({ name, hasCount }) => (hasCount ? name : [])),
    optional: Object.keys(file.allServices).filter((name) => hasProfile(file.allServices[name])),
    hostNetworks: context.hostNetworks,
    withoutPortAddress: services.filter(lacksPortAddress).map(({ name }) => name),
    hostVolumes: [...context.hostVolumes],
    requiredVolumes: [...context.requiredVolumes],
    pathSources: context.pathSources,
    usesLocalData: context.local.size > 0,
    unpinned: [...context.unpinned],
    environments: new Map(services.map(({ name, variables }) => [name, variables])),
    variableFiles: new Map(services.map(({ name, variableFiles }) => [name, variableFiles])),
    processes: new Map(services.map(({ name, section }) => [name, processSettingsOf(section)])),
  };
}

const hasProfile = (section: unknown): boolean => stringList(mappingOf(section)['profiles']).length > 0;
const lacksPortAddress = ({ ports }: ComposeService): boolean => ports.some(({ address }) => address === '');

function imagePlatformsOf(services: readonly ComposeService[]): Map<string, string> {
  return new Map(
    services.flatMap(({ name, section, build }) => {
      const platform = build ? undefined : scalarString(section['platform']);
      return platform ? [[name, platform] as const] : [];
    }),
  );
}

function projectContext(
  options: StackOptions & MarkedFiles,
  parts: Pick<ProjectContext, 'file' | 'services' | 'findings' | 'type'>,
): ProjectContext {
  const declared = {
    services: Object.keys(parts.file.services),
    secrets: Object.keys(parts.file.secrets),
    configs: Object.keys(parts.file.configs),
  };
  // A created volume is on one node, which a global service is not.
  const isService = parts.type === 'service';
  return {
    ...options,
    ...parts,
    namespace: options.namespace ?? 'default',
    volumes: isService ? (options.volumes ?? 'docker') : 'docker',
    createsVolumes: isService && (options.createsVolumes ?? true),
    secrets: new ComposeSecrets(options.job, declared),
    writers: writersOf(parts.services, { ...options, file: parts.file }),
    contents: declaredContents(parts.services, { ...options, file: parts.file }),
    pathSources: new Map(),
    awaited: isService ? awaitedServices(parts.services) : new Set(),
    serviceNames: new Set(),
    hostNetworks: new Map(),
    hostVolumes: new Set(),
    requiredVolumes: new Set(),
    uploads: new Map(),
    local: new Set(),
    unpinned: new Set(),
    limited: new Set(),
  };
}

/** Counts the instances that the file lets write to each volume and path. */
function writersOf(
  services: readonly ComposeService[],
  project: Pick<ProjectContext, 'file' | 'project'>,
): Map<string, number> {
  const writers = new Map<string, number>();
  for (const { name, section, count } of services) {
    const mounts = inService(name, () => declaredMounts(section, project.file.services));
    const written = mounts.filter(
      ({ type, source, readOnly }) => type !== 'tmpfs' && source !== '' && !readOnly,
    );
    for (const key of new Set(written.map((mount) => dataKeyOf(mount, project))))
      writers.set(key, (writers.get(key) ?? 0) + Math.max(1, count));
  }
  return writers;
}

/** Returns the notes that apply to several services alike. */
function projectFindings({ services, awaited, limited, unpinned }: ProjectContext): Finding[] {
  const note = (names: Iterable<string>, text: string): string[] => {
    const list = [...names].join(', ');
    return list === '' ? [] : [`${list}: ${text}`];
  };
  const mortal = services.filter(
    ({ name, section, restart, listens, routes }) =>
      restart.kind === 'never' &&
      section['restart'] === undefined &&
      !awaited.has(name) &&
      !section[scheduleKey] &&
      Boolean(listens.length > 0 || routes?.length || section['healthcheck'] || section['volumes']),
  );
  return [
    ...findingsOf(
      'risk',
      note(
        unpinned,
        'must stay on the node that has its data: with several nodes, add a constraint for that one',
      ),
    ),
    ...findingsOf('difference', [
      ...note(
        mortal.map(({ name }) => name),
        'stays stopped after a crash or a reboot, as in Compose: set "restart: unless-stopped"',
      ),
      ...note(
        limited,
        'is killed above its reserved memory, by default 512 MB, where Compose has no limit: set "mem_limit", or use "serai compose up" on a cluster with memory oversubscription',
      ),
    ]),
  ];
}

/** Every task has the job's metadata, so a change of it replaces all services. */
function jobMetaOf(context: ProjectContext): Record<string, string> {
  return {
    compose_project: context.project,
    compose_volumes: context.volumes,
    // `hasSharedGroups` tests for this key.
    compose_layout: 'group-per-service',
    ...(context.ingress === false && { compose_ingress: 'false' }),
    ...(context.prefersBuild && { compose_build: 'true' }),
    ...(context.swarm && { compose_swarm: 'true' }),
    ...(context.portHost && { compose_port_host: context.portHost }),
  };
}

/** Makes services stop before they are replaced, unless their file sets the order. */
function withStopFirst(
  services: ComposeFile['services'],
  names: readonly string[] = [],
): ComposeFile['services'] {
  const base = { deploy: { update_config: { order: 'stop-first' } } };
  return Object.fromEntries(
    Object.entries(services).map(([name, own]) => [
      name,
      names.includes(name) ? mergeCompose(base, own) : own,
    ]),
  );
}
