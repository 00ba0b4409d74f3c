// SPDX-License-Identifier: MPL-2.0
// Converts one Compose service to a task.

import { AppError } from '#base';
import { mountedFiles } from './files.ts';
import { attribute, block, type Hcl, type HclValue } from './hcl.ts';
import type { ServiceParent } from './service-context.ts';
import { bytes, isSection, pairs, type Section, scalar, section, texts, words } from './values.ts';

/** Default memory of a container in MB. Compose itself sets no limit. */
const defaultMemoryMb = 512;
const defaultCpuMhz = 100;
/** The MHz that one Compose CPU corresponds to. */
const cpuMhz = 1_000;

/** The service keys that are converted or irrelevant to a job. */
const known: ReadonlySet<string> = new Set(
  `image build command entrypoint environment env_file user working_dir hostname container_name ports expose volumes tmpfs
configs secrets healthcheck depends_on restart deploy scale networks network_mode profiles extra_hosts cap_add cap_drop
privileged devices sysctls ulimits shm_size init read_only security_opt labels logging stop_signal stop_grace_period tty
stdin_open pid ipc group_add mem_limit mem_reservation cpus cpu_shares pull_policy platform dns dns_search links
external_links attach develop annotations pids_limit userns_mode runtime`.split(/\s+/),
);

/** Converts a Compose service to the HCL of a Docker task. */
export function taskOf(name: string, service: Section, place: ServiceParent): Hcl {
  for (const key of Object.keys(service))
    if (!known.has(key) && !key.startsWith('x-')) place.remark(`"${key}" is left out`);
  const files = mountedFiles(service, place);
  const stop = scalar(service['stop_grace_period']);
  return block(
    'task',
    [name],
    [
      ...attribute('driver', 'docker'),
      ...attribute('user', scalar(service['user'])),
      ...attribute('kill_signal', scalar(service['stop_signal'])),
      ...attribute('kill_timeout', stop),
      ...lifecycleOf(place.lifecycle),
      block('config', [], [...containerOf(service, place), ...files.config]),
      ...attribute('env', environmentOf(service, place)),
      ...files.task,
      ...restartOf(service, place.lifecycle),
      ...checkOf(name, service, place),
      block('resources', [], resourcesOf(service)),
    ],
  );
}

function lifecycleOf(kind: ServiceParent['lifecycle']): Hcl[] {
  if (kind === undefined) return [];
  const body = [...attribute('hook', 'prestart'), ...attribute('sidecar', kind === 'beside')];
  return [block('lifecycle', [], body)];
}

function containerOf(service: Section, place: ServiceParent): Hcl[] {
  const [command, ...args] = words(service['command']);
  const list = (from: string, to = from): readonly Hcl[] => attribute(to, texts(service[from]));
  const flag = (from: string, to = from): readonly Hcl[] =>
    attribute(to, service[from] === true ? true : undefined);
  const text = (from: string, to = from): readonly Hcl[] => attribute(to, scalar(service[from]));
  if (service['pull_policy'] === 'build') place.remark('it is not built: see "build"');
  return [
    ...attribute('image', scalar(service['image'])),
    ...attribute('force_pull', service['pull_policy'] === 'always' ? true : undefined),
    ...attribute('entrypoint', words(service['entrypoint'])),
    ...attribute('command', command),
    ...attribute('args', args),
    ...text('working_dir', 'work_dir'),
    // Containers that share a network also share a hostname.
    ...(place.sharesNetwork ? [] : text('hostname')),
    ...attribute('extra_hosts', [...place.hosts, ...extraHosts(service['extra_hosts'])]),
    ...(scalar(service['network_mode']) === 'host' ? attribute('network_mode', 'host') : []),
    ...list('cap_add'),
    ...list('cap_drop'),
    ...list('group_add'),
    ...list('security_opt'),
    ...(place.sharesNetwork
      ? []
      : [...list('dns', 'dns_servers'), ...list('dns_search', 'dns_search_domains')]),
    ...flag('privileged'),
    ...flag('init'),
    ...flag('read_only', 'readonly_rootfs'),
    ...flag('tty'),
    ...flag('stdin_open', 'interactive'),
    ...text('pid', 'pid_mode'),
    ...text('ipc', 'ipc_mode'),
    ...text('userns_mode'),
    ...text('runtime'),
    ...attribute('shm_size', bytes(service['shm_size'], '"shm_size"')),
    ...attribute('pids_limit', numberOf(service['pids_limit'])),
    ...attribute('labels', given(pairs(service['labels']))),
    ...attribute('sysctl', given(pairs(service['sysctls']))),
    ...attribute('ulimit', ulimitsOf(service['ulimits'])),
    ...loggingOf(service['logging']),
    ...devicesOf(service['devices']),
  ];
}

const numberOf = (value: unknown): number | undefined => {
  const text = scalar(value);
  return text === undefined || !Number.isFinite(Number(text)) ? undefined : Number(text);
};

const given = (values: Readonly<Record<string, string | undefined>>): Record<string, string> =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [key, value ?? '']));

/** Reads `name=address`, `name:address` or a mapping. */
function extraHosts(value: unknown): string[] {
  if (isSection(value))
    return Object.entries(value).flatMap(([name, to]) => texts(to).map((each) => `${name}:${each}`));
  return texts(value).map((each) => each.replace('=', ':'));
}

function ulimitsOf(value: unknown): Record<string, HclValue> {
  const entries = Object.entries(section(value)).map(([name, limit]) => {
    const { soft, hard } = section(limit);
    return [name, isSection(limit) ? `${scalar(soft) ?? ''}:${scalar(hard) ?? ''}` : (scalar(limit) ?? '')];
  });
  return Object.fromEntries(entries) as Record<string, HclValue>;
}

function loggingOf(value: unknown): Hcl[] {
  const { driver, options } = section(value);
  if (driver === undefined) return [];
  const body = [...attribute('type', scalar(driver)), ...attribute('config', given(pairs(options)))];
  return [block('logging', [], body)];
}

function devicesOf(value: unknown): Hcl[] {
  return texts(value).map((each) => {
    const [host = '', inside = host, permissions] = each.split(':');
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

const secretName = /PASS(WORD|WD)?$|SECRET|TOKEN|PRIVATE|(^|_)KEY$/i;

function environmentOf(service: Section, place: ServiceParent): Record<string, string> {
  const values: Record<string, string> = {};
  const files = service['env_file'];
  for (const entry of Array.isArray(files)
    ? (files as readonly unknown[])
    : files === undefined
      ? []
      : [files]) {
    const path = scalar(entry) ?? scalar(section(entry)['path']) ?? '';
    const read = place.envFile(path);
    if (read) Object.assign(values, read);
    else if (section(entry)['required'] !== false)
      throw new AppError('invalid', `its env_file ${path} does not exist`);
  }
  for (const [name, value] of Object.entries(pairs(service['environment']))) {
    if (value === undefined) place.remark(`its variable ${name} has no value here and is left out`);
    else values[name] = value;
  }
  const secret = Object.keys(values).filter((name) => secretName.test(name) && values[name] !== '');
  if (secret.length > 0)
    place.remark(
      `${secret.join(', ')}: these are in the job as plain text, visible to anyone who can read it. Use Compose "secrets", which become variables`,
    );
  return values;
}

/** The restart policy of a task whose dependencies start at the same time and may be slow. */
const patientRestart = [
  ...attribute('attempts', 20),
  ...attribute('interval', '10m'),
  ...attribute('delay', '5s'),
  ...attribute('mode', 'fail'),
];

function restartOf(service: Section, lifecycle: ServiceParent['lifecycle']): Hcl[] {
  if (lifecycle === 'first' && service['depends_on']) return [block('restart', [], patientRestart)];
  const policy = section(section(service['deploy'])['restart_policy']);
  const how = scalar(service['restart']) ?? scalar(policy['condition']) ?? '';
  const [kind = '', count = scalar(policy['max_attempts'])] = how.split(':');
  if (kind === '') return [];
  const isEndless = ['always', 'unless-stopped', 'any'].includes(kind);
  const attempts = isEndless ? 3 : ['no', 'none', 'false'].includes(kind) ? 0 : Number(count ?? 3);
  return [
    block(
      'restart',
      [],
      [
        ...attribute('attempts', attempts),
        ...attribute('interval', '1m'),
        ...attribute('delay', scalar(policy['delay']) ?? '5s'),
        ...attribute('mode', isEndless ? 'delay' : 'fail'),
      ],
    ),
  ];
}

function resourcesOf(service: Section): Hcl[] {
  const deployed = section(section(service['deploy'])['resources']);
  const { limits, reservations } = {
    limits: section(deployed['limits']),
    reservations: section(deployed['reservations']),
  };
  const cpus = numberOf(limits['cpus'] ?? service['cpus'] ?? reservations['cpus']);
  const limit = bytes(limits['memory'] ?? service['mem_limit'], 'its memory');
  const reserved = bytes(reservations['memory'] ?? service['mem_reservation'], 'its memory');
  const megabytes = (size: number): number => Math.max(10, Math.ceil(size / 2 ** 20));
  return [
    ...attribute('cpu', cpus === undefined ? defaultCpuMhz : Math.max(1, Math.round(cpus * cpuMhz))),
    ...attribute('memory', megabytes(reserved ?? limit ?? defaultMemoryMb * 2 ** 20)),
    ...(reserved !== undefined && limit !== undefined && limit > reserved
      ? attribute('memory_max', megabytes(limit))
      : []),
  ];
}

/** Registers the service for discovery, with its health check. */
function checkOf(name: string, service: Section, place: ServiceParent): Hcl[] {
  const health = section(service['healthcheck']);
  const test = typeof health['test'] === 'string' ? ['CMD-SHELL', health['test']] : texts(health['test']);
  const [kind, ...rest] = test;
  const isOff = health['disable'] === true || kind === undefined || kind === 'NONE';
  if (isOff && place.port === undefined) return [];
  const [command = '', ...args] = kind === 'CMD-SHELL' ? ['/bin/sh', '-c', rest.join(' ')] : rest;
  const duration = (key: string, fallback: string): readonly Hcl[] =>
    attribute(key, scalar(health[key]) ?? fallback);
  const check = block(
    'check',
    [],
    [
      ...attribute('type', 'script'),
      ...attribute('command', command),
      ...attribute('args', args),
      ...duration('interval', '30s'),
      ...duration('timeout', '30s'),
      block(
        'check_restart',
        [],
        [
          ...attribute('limit', Number(scalar(health['retries']) ?? 3)),
          ...attribute('grace', scalar(health['start_period']) ?? '10s'),
        ],
      ),
    ],
  );
  return [
    block(
      'service',
      [],
      [
        ...attribute('name', `${place.job}-${name}`.replace(/[^A-Za-z0-9-]/g, '-')),
        ...attribute('provider', 'nomad'),
        ...attribute('port', place.port),
        ...(isOff ? [] : [check]),
      ],
    ),
  ];
}
