// SPDX-License-Identifier: MPL-2.0
// Converts one Compose service to a task.

import { formatDuration } from '@serai/api';
import { AppError } from '#base';
import { composeStopNs, isSafeLogOption, noMemoryLimit, pushedReference, safeLogDrivers } from '#model';
import {
  commandWords,
  isYamlMapping,
  isYamlTrue,
  mappingOf,
  scalarString,
  sizeInBytes,
  stringList,
  stringMap,
  type YamlMapping,
} from '../read/values.ts';
import { backupBlock } from './backup.ts';
import { awaitedTasks } from './dependencies.ts';
import { traefikAddressLabel } from './docker-proxies.ts';
import { ServiceEnvironment } from './environment.ts';
import { mountedFiles } from './files.ts';
import { attribute, block, type HclNode, type HclValue } from './hcl.ts';
import { checkOf, healthcheckBlock } from './healthcheck.ts';
import { hookBlocks } from './hooks.ts';
import { rejection } from './key-warnings.ts';
import { checkKeepsRestarts } from './legacy.ts';
import { extraHostsOf } from './network.ts';
import { healthTestOf, restartBlock } from './restart.ts';
import type { ComposeService, ProcessSettings, ServiceContext } from './service-context.ts';

/** The memory in MB that a container without a limit reserves. */
const reservedMemoryMb = 128;
/** Its limit in MB on a cluster that lets no task use more than it reserves. */
const fallbackMemoryMb = 512;
/** The MHz that a service reserves unless its file has a reservation. */
export const defaultCpuMhz = 100;
/** The MHz that the reservation of one Compose CPU corresponds to. */
const cpuMhz = 1_000;
/** The Docker driver's default `cpu_cfs_period`, in microseconds. */
const cpuPeriodUs = 100_000;
/** The `cpu_shares` of a Docker container that sets none. */
const defaultCpuShares = 1_024;

/** The HCL of a Compose service's task, and the services of its group through which the ingress reaches it. */
interface ConvertedService {
  readonly task: HclNode;
  readonly routes: readonly HclNode[];
}

/** Converts a Compose service to the HCL of a Docker task. */
export function convertService(service: ComposeService, conversion: ServiceContext): ConvertedService {
  const { name, section } = service;
  checkKeepsRestarts(service, conversion);
  const environment = new ServiceEnvironment(service, conversion);
  const container = [...imageOf(service, conversion), ...containerOf(service, conversion, environment)];
  const before = conversion.earlier?.get(name)?.task;
  const labels = environment.concealValues(
    labelsOf(service),
    (own) => [own['labels'], mappingOf(own['deploy'])['labels'], service.backendUrls],
    before?.Config?.['labels'],
  );
  const check = checkOf(service, environment, before);
  const backup = backupBlock(conversion, environment);
  const hooks = hookBlocks(service, conversion, environment);
  const files = mountedFiles(service, conversion);
  const gpus = gpusOf(section, conversion);
  conversion.data.hasDevices ||= gpus.length > 0 || Boolean(section['devices']);
  const task = block(
    'task',
    [name],
    [
      ...attribute('driver', 'docker'),
      ...attribute('user', scalarString(section['user'])),
      ...attribute('kill_signal', scalarString(section['stop_signal'])),
      // Compose's default, twice that of a task.
      ...attribute(
        'kill_timeout',
        scalarString(section['stop_grace_period']) ?? formatDuration(composeStopNs),
      ),
      ...attribute('wait_for_healthy', awaitedTasks(service, conversion.services)),
      ...lifecycleOf(service),
      ...hooks,
      block('config', [], [...container, ...attribute('labels', labels), ...files.config]),
      ...environment.toHcl(),
      ...files.task,
      ...backup,
      restartBlock(service, conversion.awaited.has(name)),
      ...healthcheckBlock(service, conversion),
      ...registrationOf(conversion, check),
      block('resources', [], [...resourcesOf(section, conversion), ...gpus]),
    ],
  );
  return {
    task,
    routes: [...routeServices(service, conversion, check), ...middlewareService(service, conversion)],
  };
}

/** Returns the entrypoint, command and user that a Compose service sets. */
export function processSettingsOf({ entrypoint, command, user }: YamlMapping): Partial<ProcessSettings> {
  const isSet = (value: unknown): boolean => value !== undefined && value !== null;
  return {
    ...(isSet(entrypoint) && { entrypoint: commandWords(entrypoint) }),
    ...(isSet(command) && { command: commandWords(command) }),
    user: scalarString(user) ?? '',
  };
}

function labelsOf({ section, routes, fileLabels, backendUrls }: ComposeService): Record<string, string> {
  const all = [fileLabels, stringMap(section['labels']), stringMap(mappingOf(section['deploy'])['labels'])];
  const isReplaced = (key: string): boolean =>
    routes ? /^traefik\./i.test(key) : backendUrls !== undefined && traefikAddressLabel.test(key);
  const kept = all.flatMap((each) => Object.entries(each)).filter(([key]) => !isReplaced(key));
  return { ...Object.fromEntries(kept), ...backendUrls };
}

/** A service that joins another's network starts after it, and does not take it down by exiting. */
function lifecycleOf({ name, group, restart }: ComposeService): HclNode[] {
  if (name === group) return [];
  const isSidecar = restart.kind === 'always';
  const body = [
    ...attribute('hook', 'poststart'),
    ...attribute('sidecar', isSidecar),
    ...attribute('ignore_failure', !isSidecar || undefined),
  ];
  return [block('lifecycle', [], body)];
}

function imageOf(
  { name, section, build }: ComposeService,
  { pushed, type, remark }: ServiceContext,
): HclNode[] {
  const pull = scalarString(section['pull_policy']) ?? 'missing';
  if (build) return [...attribute('image', pushed?.images.get(name) ?? pushedReference(build.name))];
  if (pull === 'never') remark('despite "pull_policy: never", a node that lacks its image pulls it');
  else if (!['always', 'missing', 'if_not_present'].includes(pull))
    remark(`"pull_policy" ${pull} is left out`);
  // The groups of a service job are pinned to the digest that their release has pulled.
  const isPinned = type === 'service';
  if (pull === 'always' && isPinned && !pushed) remark('is pulled again only by "serai job run -pull"');
  return [
    ...attribute('image', pushed?.images.get(name) ?? scalarString(section['image'])),
    ...attribute('force_pull', (pull === 'always' && !isPinned) || undefined),
  ];
}

function commandOf(
  service: YamlMapping,
  context: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const { remark, findings, earlier, serviceName } = context;
  const isCleared = (key: string): boolean =>
    service[key] !== undefined && service[key] !== null && commandWords(service[key]).join('') === '';
  const before = earlier?.get(serviceName)?.task?.Config;
  const entrypoint = environment.conceal((own) => commandWords(own['entrypoint']), before?.['entrypoint']);
  const words = environment.conceal(
    (own) => commandWords(own['command']),
    isCleared('entrypoint') ? before?.['entrypoint'] : [before?.['command'], before?.['args']],
  );
  // The command replaces the image's entrypoint, which also works on clients that ignore `entrypoint = []`.
  if (isCleared('entrypoint') && words.length > 0) return [...attribute('entrypoint', words)];
  if (isCleared('entrypoint'))
    findings.push(
      rejection(context, 'entrypoint', 'an empty "entrypoint" is supported only with a "command": add that'),
    );
  if (isCleared('command')) remark(`the empty "command" is left out: the image's own applies`);
  // An empty `command` would be left out, but `args` alone also replaces the image's command.
  const [command, ...args] = words[0] === '' && !isCleared('command') ? ['', ...words] : words;
  return [
    ...attribute('entrypoint', entrypoint),
    ...attribute('command', command),
    ...attribute('args', args),
  ];
}

/** The path of a seccomp profile is relative to the project. */
const securityOptionsOf = (service: YamlMapping, { absolute }: ServiceContext): string[] =>
  stringList(service['security_opt']).map((option) =>
    option.replace(/(?<=^seccomp[=:])(?!unconfined$|builtin$).+/, (path) => absolute(path)),
  );

function containerOf(
  own: ComposeService,
  conversion: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const service = own.section;
  // Otherwise the group's network block has the host name and DNS settings.
  const onHost = own.network === 'host';
  const list = (from: string, to = from): readonly HclNode[] => attribute(to, stringList(service[from]));
  const flag = (from: string, to = from): readonly HclNode[] =>
    attribute(to, isYamlTrue(service[from]) ? true : undefined);
  const text = (from: string, to = from): readonly HclNode[] => attribute(to, scalarString(service[from]));
  return [
    ...commandOf(service, conversion, environment),
    ...attribute(
      'work_dir',
      scalarString(service['working_dir'])?.replaceAll('${', () => '$${'),
    ),
    ...attribute('ports', conversion.portLabels),
    ...attribute('extra_hosts', extraHostsOf(own)),
    ...(onHost ? [...attribute('network_mode', 'host'), ...text('hostname')] : []),
    ...(onHost
      ? [
          ...list('dns', 'dns_servers'),
          ...list('dns_search', 'dns_search_domains'),
          ...list('dns_opt', 'dns_options'),
        ]
      : []),
    ...list('cap_add'),
    ...list('cap_drop'),
    ...list('group_add'),
    ...attribute('security_opt', securityOptionsOf(service, conversion)),
    ...flag('privileged'),
    ...flag('init'),
    ...flag('read_only', 'readonly_rootfs'),
    ...flag('tty'),
    ...flag('stdin_open', 'interactive'),
    ...text('userns_mode'),
    ...text('uts', 'uts_mode'),
    ...text('cgroup', 'cgroupns'),
    ...text('runtime'),
    ...text('cpuset', 'cpuset_cpus'),
    ...processOptions(service, conversion),
    ...attribute('storage_opt', stringMap(service['storage_opt'])),
    ...attribute('shm_size', sizeInBytes(service['shm_size'], '"shm_size"')),
    ...attribute('sysctl', stringMap(service['sysctls'])),
    ...attribute('ulimit', ulimitsOf(service['ulimits'])),
    ...loggingOf(own, conversion, environment),
    ...devicesOf(service['devices']),
  ];
}

function processOptions(service: YamlMapping, context: ServiceContext): HclNode[] {
  const { findings } = context;
  const namespace = (key: string): readonly HclNode[] => {
    const mode = scalarString(service[key]);
    if (!mode?.includes(':')) return attribute(`${key}_mode`, mode);
    const problem = `"${key}" ${mode} is not supported: tasks do not share this namespace, so run both processes in one service`;
    findings.push(rejection(context, key, problem));
    return [];
  };
  const score = numberOf(service['oom_score_adj']) ?? 0;
  if (score < 0) {
    const problem = `"oom_score_adj" ${score} is not supported: a task can only raise its score, so raise those of the other services`;
    findings.push(rejection(context, 'oom_score_adj', problem));
  }
  const limits = mappingOf(mappingOf(mappingOf(service['deploy'])['resources'])['limits']);
  return [
    ...cpuLimitOf(service, numberOf(limits['cpus'] ?? service['cpus']) ?? 0),
    ...namespace('pid'),
    ...namespace('ipc'),
    ...attribute('oom_score_adj', score > 0 ? score : undefined),
    ...attribute('pids_limit', numberOf(limits['pids'] ?? service['pids_limit'])),
    ...(healthTestOf(service) === undefined ? [block('healthchecks', [], attribute('disable', true))] : []),
  ];
}

/** Returns the lower of the limits that `cpus` and `cpu_quota` set, as a CFS period and quota in microseconds. */
function cpuLimitOf(service: YamlMapping, cpus: number): HclNode[] {
  const minUs = 1_000;
  const maxPeriodUs = 1_000_000;
  const maxQuotaUs = 1e9;
  const periodUs = cpuSetting(service, 'cpu_period', minUs, maxPeriodUs);
  const quotaUs = cpuSetting(service, 'cpu_quota', minUs, maxQuotaUs);
  const quotas = [cpus * (periodUs ?? cpuPeriodUs), quotaUs ?? 0].filter((us) => us > 0);
  return [
    ...attribute('cpu_cfs_period', periodUs),
    ...attribute(
      'cpu_cfs_quota',
      quotas.length > 0 ? Math.max(minUs, Math.round(Math.min(...quotas))) : undefined,
    ),
  ];
}

/** Reads a CPU key. Docker reads 0, and a quota of -1, as unset. */
function cpuSetting(service: YamlMapping, key: string, min: number, max: number): number | undefined {
  const value = Number(scalarString(service[key]) ?? 0);
  if (value === 0 || (value === -1 && key === 'cpu_quota')) return undefined;
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new AppError('invalid', `"${key}" must be a whole number from ${min} to ${max}`);
}

const numberOf = (value: unknown): number | undefined => {
  const text = scalarString(value);
  return text === undefined || !Number.isFinite(Number(text)) ? undefined : Number(text);
};

function ulimitsOf(value: unknown): Record<string, HclValue> {
  const entries = Object.entries(mappingOf(value)).map(([name, limit]) => {
    const { soft, hard } = mappingOf(limit);
    return [
      name,
      isYamlMapping(limit)
        ? `${scalarString(soft) ?? ''}:${scalarString(hard) ?? ''}`
        : (scalarString(limit) ?? ''),
    ];
  });
  return Object.fromEntries(entries) as Record<string, HclValue>;
}

function loggingOf(
  { name, section }: ComposeService,
  { earlier, remark }: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const { driver, options } = mappingOf(section['logging']);
  if (driver === undefined && options === undefined) return [];
  const type = scalarString(driver) ?? 'json-file';
  const running = earlier?.get(name)?.task?.Config?.['logging'];
  const before = JSON.stringify(running ?? '');
  // Docker's log files are only a buffer, so their size is not worth a setting of the node, unless that has allowed it.
  const kept = Object.entries(stringMap(options)).filter(([key, value]) => {
    const isTooLarge =
      safeLogDrivers.includes(type) &&
      /^max-(size|file|buffer-size)$/.test(key) &&
      !isSafeLogOption(key, value);
    if (!isTooLarge || before.includes(`"${key}":"${value}"`) || before.includes(`"${key}":"$`)) return true;
    remark(`the log option "${key}" ${value} is left out: it is more than nodes allow by default`);
    return false;
  });
  const body = [
    ...attribute('type', type),
    ...attribute(
      'config',
      environment.concealValues(
        Object.fromEntries(kept),
        (own) => [mappingOf(own['logging'])['options']],
        running,
      ),
    ),
  ];
  return [block('logging', [], body)];
}

function devicesOf(value: unknown): HclNode[] {
  return [value ?? []].flat().map((each) => {
    const [host = '', inside = host, permissions] = isYamlMapping(each)
      ? ['source', 'target', 'permissions'].map((key) => scalarString(each[key]))
      : String(each).split(':');
    if (/^[\w.-]+\/[\w.-]+=/.test(host))
      throw new AppError(
        'invalid',
        `the CDI device ${host} cannot be converted: use "gpus", or the path of the device`,
      );
    return block(
      'devices',
      [],
      [
        ...attribute('host_path', host),
        ...attribute('container_path', inside),
        ...attribute('cgroup_permissions', permissions),
      ],
    );
  });
}

function resourcesOf(service: YamlMapping, context: ServiceContext): HclNode[] {
  const { oversubscription = 'off', limited, serviceName } = context;
  const deployed = mappingOf(mappingOf(service['deploy'])['resources']);
  const reservations = mappingOf(deployed['reservations']);
  const cpus = numberOf(reservations['cpus']);
  const shares = cpuSetting(service, 'cpu_shares', 1, 262_144);
  // A container's weight is the MHz that it reserves, so no service can outweigh others without reserving more.
  const asked = [
    cpus === undefined ? [] : cpus * cpuMhz,
    shares ? (shares / defaultCpuShares) * defaultCpuMhz : [],
  ].flat();
  const cpu = attribute(
    'cpu',
    asked.length === 0 ? defaultCpuMhz : Math.max(1, Math.round(Math.max(...asked))),
  );
  const megabytes = (value: unknown): number => {
    const mb = Math.ceil((sizeInBytes(value, 'its memory') ?? 0) / 2 ** 20);
    return mb > 0 ? Math.max(10, mb) : 0;
  };
  const limit = megabytes(mappingOf(deployed['limits'])['memory'] ?? service['mem_limit']);
  const reserved = megabytes(reservations['memory'] ?? service['mem_reservation']);
  if (oversubscription === 'off') {
    // `memory` is the hard limit then, so it cannot be the reservation.
    if (limit === 0) limited.add(serviceName);
    return [...cpu, ...attribute('memory', limit || Math.max(fallbackMemoryMb, reserved))];
  }
  // The quota counts only reservations, so a service reserves its whole limit. Admission rejects one without a limit.
  if (oversubscription === 'refused' && limit > 0) {
    if ((context.earlier?.get(serviceName)?.task?.Resources?.MemoryMaxMB ?? 0) > 0)
      context.remark(
        `now reserves its whole limit of ${limit} MB, since its quota has no "memory_max"`,
        'risk',
      );
    return [...cpu, ...attribute('memory', limit)];
  }
  const memory = Math.min(reserved || reservedMemoryMb, limit || Infinity);
  const most = limit === memory ? undefined : limit || noMemoryLimit;
  return [...cpu, ...attribute('memory', memory), ...attribute('memory_max', most)];
}

/** Converts `gpus` and the GPU reservations of `deploy` to `device` blocks. */
function gpusOf(service: YamlMapping, context: ServiceContext): HclNode[] {
  const { remark, findings } = context;
  const reserved = mappingOf(mappingOf(mappingOf(service['deploy'])['resources'])['reservations'])['devices'];
  const gpus = [service['gpus'] ?? []].flat();
  return [...gpus, ...[reserved ?? []].flat()].flatMap((each, at) => {
    const request = mappingOf(each);
    const driver = scalarString(request['driver']) ?? 'nvidia';
    if (driver !== 'nvidia' || (at >= gpus.length && !stringList(request['capabilities']).includes('gpu'))) {
      const problem = `the reservation of a device of the driver ${driver} is not supported: reserve an NVIDIA GPU with the capability "gpu", or name its path in "devices"`;
      findings.push(rejection(context, at < gpus.length ? 'gpus' : 'reservations.devices', problem));
      return [];
    }
    if (request['device_ids'])
      findings.push(
        rejection(
          context,
          'device_ids',
          '"device_ids" is not supported: the scheduler chooses the GPUs, so set "count"',
        ),
      );
    const count = Math.max(1, numberOf(request['count']) ?? 1);
    remark(`reserves ${count} of the node's GPUs for itself`);
    return [block('device', ['nvidia/gpu'], attribute('count', count))];
  });
}

/** Returns a valid name in service discovery that no other service of the project has. */
function discoveryName({ job, serviceName, serviceNames }: ServiceContext, suffix = ''): string {
  const base = `${job}-${serviceName}`
    .toLowerCase()
    .replace(/[^a-z0-9-]/g, '-')
    .replace(/^-+/, '');
  for (let count = 1; ; count++) {
    const end = count === 1 ? suffix : `${suffix}-${count}`;
    const name = `${base.slice(0, 63 - end.length)}${end}`.replace(/-$/, '0');
    if (serviceNames.has(name)) continue;
    serviceNames.add(name);
    return name;
  }
}

const serviceBlock = (name: string, body: readonly HclNode[]): HclNode =>
  block('service', [], [...attribute('name', name), ...attribute('provider', 'nomad'), ...body]);

/** Registers a service for discovery if it has a published port or a health check. */
function registrationOf(context: ServiceContext, check: readonly HclNode[]): HclNode[] {
  const [port] = context.portLabels;
  if (check.length === 0 && port === undefined) return [];
  const checks = check.length === 0 ? [] : [block('check', [], check)];
  return [serviceBlock(discoveryName(context), [...attribute('port', port), ...checks])];
}

/** Holds the middlewares that a service defines, where the ingress looks them up for the project's other routes. */
function middlewareService({ sharedMiddlewares = [] }: ComposeService, context: ServiceContext): HclNode[] {
  if (sharedMiddlewares.length === 0) return [];
  return [serviceBlock(discoveryName(context, '-middlewares'), attribute('tags', sharedMiddlewares))];
}

/** Without a health check, a new instance gets requests once it accepts connections. */
function routeServices(
  { name, routes = [] }: ComposeService,
  context: ServiceContext,
  check: readonly HclNode[],
): HclNode[] {
  const listening = [
    ...attribute('type', 'tcp'),
    ...attribute('interval', '2s'),
    ...attribute('timeout', '2s'),
  ];
  const probe = block('check', [], check.length === 0 ? listening : [...attribute('task', name), ...check]);
  return routes.map(({ port, tags }, at) =>
    serviceBlock(discoveryName(context, `-http${at === 0 ? '' : at + 1}`), [
      ...attribute('port', String(port)),
      ...attribute('tags', tags),
      probe,
    ]),
  );
}
