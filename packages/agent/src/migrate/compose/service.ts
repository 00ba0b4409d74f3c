// SPDX-License-Identifier: MPL-2.0
// Converts one Compose service to a task.

import { ServiceEnvironment } from './environment.ts';
import { mountedFiles } from './files.ts';
import { attribute, block, type HclNode, type HclValue } from './hcl.ts';
import { composeRestart } from './lifecycle.ts';
import type { ServiceContext } from './service-context.ts';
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
} from './values.ts';

/** Default memory of a container in MB. Compose itself sets no limit. */
const defaultMemoryMb = 512;
const defaultCpuMhz = 100;
/** The MHz that one Compose CPU corresponds to. */
const cpuMhz = 1_000;

/** Converts a Compose service to the HCL of a Docker task. */
export function convertService(name: string, service: YamlMapping, conversion: ServiceContext): HclNode {
  const environment = new ServiceEnvironment(service, conversion);
  const container = containerOf(service, conversion, environment);
  const check = checkOf(name, service, { ...conversion, environment });
  const files = mountedFiles(service, conversion);
  const stop = scalarString(service['stop_grace_period']);
  return block(
    'task',
    [name],
    [
      ...attribute('driver', 'docker'),
      ...attribute('user', scalarString(service['user'])),
      ...attribute('kill_signal', scalarString(service['stop_signal'])),
      ...attribute('kill_timeout', stop),
      ...lifecycleOf(conversion.lifecycle),
      block('config', [], [...container, ...files.config]),
      ...environment.toHcl(),
      ...files.task,
      ...restartOf(service, conversion.lifecycle),
      ...check,
      block('resources', [], resourcesOf(service, conversion)),
    ],
  );
}

function lifecycleOf(kind: ServiceContext['lifecycle']): HclNode[] {
  if (kind === undefined) return [];
  const body = [
    ...attribute('hook', kind === 'after' ? 'poststart' : 'prestart'),
    ...attribute('sidecar', kind === 'beside'),
  ];
  return [block('lifecycle', [], body)];
}

function commandOf(
  service: YamlMapping,
  { remark }: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const entrypoint = environment.conceal(commandWords(service['entrypoint']));
  const words = environment.conceal(commandWords(service['command']));
  const isCleared = (key: string): boolean =>
    service[key] !== undefined && service[key] !== null && commandWords(service[key]).join('') === '';
  // The driver cannot clear the image's entrypoint, but the command can replace it.
  if (isCleared('entrypoint') && words.length > 0) return [...attribute('entrypoint', words)];
  for (const key of ['entrypoint', 'command'].filter(isCleared))
    remark(`the empty "${key}" is left out: the image's own applies`);
  const [command, ...args] = words;
  return [
    ...attribute('entrypoint', entrypoint),
    ...attribute('command', command),
    ...attribute('args', args),
  ];
}

function containerOf(
  service: YamlMapping,
  conversion: ServiceContext,
  environment: ServiceEnvironment,
): HclNode[] {
  const list = (from: string, to = from): readonly HclNode[] => attribute(to, stringList(service[from]));
  const flag = (from: string, to = from): readonly HclNode[] =>
    attribute(to, isYamlTrue(service[from]) ? true : undefined);
  const text = (from: string, to = from): readonly HclNode[] => attribute(to, scalarString(service[from]));
  const pull = scalarString(service['pull_policy']) ?? 'missing';
  if (!['always', 'missing', 'if_not_present'].includes(pull))
    conversion.remark(`"pull_policy" ${pull} is left out`);
  return [
    ...attribute('image', scalarString(service['image'])),
    ...attribute('force_pull', pull === 'always' ? true : undefined),
    ...commandOf(service, conversion, environment),
    ...text('working_dir', 'work_dir'),
    // Otherwise the group's network block has the host name and DNS settings.
    ...(conversion.sharesNetwork ? [] : text('hostname')),
    ...attribute('extra_hosts', [...conversion.hosts, ...extraHosts(service['extra_hosts'])]),
    ...(conversion.sharesNetwork ? [] : attribute('network_mode', 'host')),
    ...list('cap_add'),
    ...list('cap_drop'),
    ...list('group_add'),
    ...list('security_opt'),
    ...(conversion.sharesNetwork
      ? []
      : [
          ...list('dns', 'dns_servers'),
          ...list('dns_search', 'dns_search_domains'),
          ...list('dns_opt', 'dns_options'),
        ]),
    ...flag('privileged'),
    ...flag('init'),
    ...flag('read_only', 'readonly_rootfs'),
    ...flag('tty'),
    ...flag('stdin_open', 'interactive'),
    ...text('pid', 'pid_mode'),
    ...text('ipc', 'ipc_mode'),
    ...text('userns_mode'),
    ...text('runtime'),
    ...attribute('shm_size', sizeInBytes(service['shm_size'], '"shm_size"')),
    ...attribute('pids_limit', numberOf(service['pids_limit'])),
    ...attribute('labels', stringMap(service['labels'])),
    ...attribute('sysctl', stringMap(service['sysctls'])),
    ...attribute('ulimit', ulimitsOf(service['ulimits'])),
    ...loggingOf(service['logging']),
    ...devicesOf(service['devices']),
  ];
}

const numberOf = (value: unknown): number | undefined => {
  const text = scalarString(value);
  return text === undefined || !Number.isFinite(Number(text)) ? undefined : Number(text);
};

/** Reads `name=address`, `name:address` or a mapping. */
function extraHosts(value: unknown): string[] {
  if (isYamlMapping(value))
    return Object.entries(value).flatMap(([name, to]) => stringList(to).map((each) => `${name}:${each}`));
  return stringList(value).map((each) => each.replace('=', ':'));
}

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

function loggingOf(value: unknown): HclNode[] {
  const { driver, options } = mappingOf(value);
  if (driver === undefined && options === undefined) return [];
  const body = [
    ...attribute('type', scalarString(driver) ?? 'json-file'),
    ...attribute('config', stringMap(options)),
  ];
  return [block('logging', [], body)];
}

function devicesOf(value: unknown): HclNode[] {
  return [value ?? []].flat().map((each) => {
    const [host = '', inside = host, permissions] = isYamlMapping(each)
      ? ['source', 'target', 'permissions'].map((key) => scalarString(each[key]))
      : String(each).split(':');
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

/** The restart policy of a task whose dependencies start at the same time and may be slow. */
const dependencyRestart = [
  ...attribute('attempts', 20),
  ...attribute('interval', '10m'),
  ...attribute('delay', '5s'),
  ...attribute('mode', 'fail'),
];

function restartOf(service: YamlMapping, lifecycle: ServiceContext['lifecycle']): HclNode[] {
  const { kind, attempts: count } = composeRestart(service);
  const runsOnce = lifecycle === 'first' || lifecycle === 'after';
  if (runsOnce && service['depends_on'] && count === undefined)
    return [block('restart', [], dependencyRestart)];
  if (kind === undefined) return [];
  const policy = mappingOf(mappingOf(service['deploy'])['restart_policy']);
  const isEndless = kind === 'always';
  const attempts = kind === 'never' ? 0 : Number(count ?? 3);
  return [
    block(
      'restart',
      [],
      [
        ...attribute('attempts', attempts),
        ...attribute('interval', '1m'),
        ...attribute('delay', scalarString(policy['delay']) ?? '5s'),
        ...attribute('mode', isEndless ? 'delay' : 'fail'),
      ],
    ),
  ];
}

function resourcesOf(service: YamlMapping, { remark }: ServiceContext): HclNode[] {
  const deployed = mappingOf(mappingOf(service['deploy'])['resources']);
  const limits = mappingOf(deployed['limits']);
  const reservations = mappingOf(deployed['reservations']);
  const cpuLimit = numberOf(limits['cpus'] ?? service['cpus']) || undefined;
  const cpus = cpuLimit ?? numberOf(reservations['cpus']);
  const cpu = cpus === undefined ? defaultCpuMhz : Math.max(1, Math.round(cpus * cpuMhz));
  if (cpuLimit !== undefined) remark(`"cpus" reserves ${cpu} MHz and is not a limit`);
  const megabytes = (value: unknown): number => Math.ceil((sizeInBytes(value, 'its memory') ?? 0) / 2 ** 20);
  const limit = megabytes(limits['memory'] ?? service['mem_limit']);
  const reserved = megabytes(reservations['memory'] ?? service['mem_reservation']);
  // `memory` is the hard limit unless the cluster enables oversubscription, so it cannot be the reservation.
  const memory = limit > 0 ? Math.max(10, limit) : Math.max(defaultMemoryMb, reserved);
  if (limit === 0)
    remark(`is killed above ${memory} MB of memory, where Compose has no limit: set "mem_limit"`);
  if (reserved > 0 && reserved !== memory) remark(`reserves ${memory} MB of memory, not ${reserved} MB`);
  return [...attribute('cpu', cpu), ...attribute('memory', memory)];
}

/** Registers the service for discovery, with its health check. As in Compose, a failing check restarts nothing. */
function checkOf(
  name: string,
  service: YamlMapping,
  conversion: ServiceContext & { readonly environment: ServiceEnvironment },
): HclNode[] {
  const health = mappingOf(service['healthcheck']);
  const test =
    typeof health['test'] === 'string' ? ['CMD-SHELL', health['test']] : stringList(health['test']);
  const [kind, ...rest] = test;
  const isOff = isYamlTrue(health['disable']) || kind === undefined || kind === 'NONE';
  if (isOff && conversion.port === undefined) return [];
  const words = kind === 'CMD-SHELL' ? ['/bin/sh', '-c', rest.join(' ')] : rest;
  const [command = '', ...args] = isOff ? [] : conversion.environment.conceal(words);
  const duration = (key: string, fallback: string): readonly HclNode[] =>
    attribute(key, scalarString(health[key]) ?? fallback);
  const check = block(
    'check',
    [],
    [
      ...attribute('type', 'script'),
      ...attribute('command', command),
      ...attribute('args', args),
      ...duration('interval', '30s'),
      ...duration('timeout', '30s'),
    ],
  );
  return [
    block(
      'service',
      [],
      [
        ...attribute(
          'name',
          `${conversion.job}-${name}`
            .replace(/[^A-Za-z0-9-]/g, '-')
            .slice(0, 63)
            .replace(/-$/, '0'),
        ),
        ...attribute('provider', 'nomad'),
        ...attribute('port', conversion.port),
        ...(isOff ? [] : [check]),
      ],
    ),
  ];
}
