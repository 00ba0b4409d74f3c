// SPDX-License-Identifier: MPL-2.0
// Compares what `docker compose config` says a project means with what its converted job does.

import { isDeepStrictEqual } from 'node:util';
import type { Job, Task, TaskGroup } from '@serai/api';
import type { ConvertedStack } from '#compose';
import { interpolate, interpolateConfig } from '../../../src/client/task/interpolate.ts';

type Strings = Readonly<Record<string, string | null>>;

/** The fields of a service in the output of `docker compose config --format json` that are compared. */
interface ResolvedService {
  readonly image?: string;
  readonly build?: unknown;
  readonly command?: readonly string[] | null;
  readonly entrypoint?: readonly string[] | null;
  readonly environment?: Strings;
  readonly labels?: Strings;
  readonly user?: string;
  readonly working_dir?: string;
  readonly privileged?: boolean;
  readonly read_only?: boolean;
  readonly cap_add?: readonly string[];
  readonly cap_drop?: readonly string[];
  readonly network_mode?: string;
  readonly mem_limit?: string;
  readonly scale?: number;
  readonly tmpfs?: readonly string[];
  readonly volumes_from?: readonly string[];
  readonly secrets?: readonly { readonly source: string; readonly target?: string }[];
  readonly configs?: readonly { readonly source: string; readonly target?: string }[];
  readonly healthcheck?: { readonly test?: readonly string[]; readonly disable?: boolean };
  readonly ports?: readonly {
    readonly target: number;
    readonly published?: string;
    readonly host_ip?: string;
    readonly protocol?: string;
  }[];
  readonly volumes?: readonly {
    readonly type: string;
    readonly source?: string;
    readonly target: string;
    readonly read_only?: boolean;
  }[];
  readonly deploy?: {
    readonly replicas?: number;
    readonly labels?: Strings;
    readonly resources?: { readonly limits?: { readonly memory?: string } };
  };
}

/** The output of `docker compose config --format json`. */
export interface ResolvedProject {
  readonly services: Readonly<Record<string, ResolvedService>>;
  readonly volumes?: Readonly<Record<string, { readonly name: string }>>;
}

const sorted = (list: readonly string[]): string[] => [...new Set(list)].sort();
const withoutTraefik = (labels: Strings): Strings =>
  Object.fromEntries(Object.entries(labels).filter(([key]) => !/^traefik\./i.test(key)));
const pathOf = (path: string): string => path.replace(/(?<=.)\/+$/, '');

function expectedOf(service: ResolvedService, project: ResolvedProject): Record<string, unknown> {
  const [kind, ...test] = service.healthcheck?.disable ? [] : (service.healthcheck?.test ?? []);
  const mounts = (service.volumes ?? []).map(({ type, source = '', target, read_only }) => {
    const name = type === 'volume' ? (project.volumes?.[source]?.name ?? '') : pathOf(source);
    return `${name}:${pathOf(target)}:${read_only ? 'ro' : 'rw'}`;
  });
  return {
    image: service.image,
    argv: [...(service.entrypoint ?? []), ...(service.command ?? [])],
    environment: Object.fromEntries(
      Object.entries(service.environment ?? {}).filter(([, value]) => value !== null),
    ),
    labels: withoutTraefik({ ...service.labels, ...service.deploy?.labels }),
    user: service.user ?? '',
    directory: service.working_dir,
    privileges: [
      service.privileged ?? false,
      service.read_only ?? false,
      sorted(service.cap_add ?? []),
      sorted(service.cap_drop ?? []),
    ],
    onHostNetwork: service.network_mode === 'host',
    check: kind === 'CMD-SHELL' ? ['/bin/sh', '-c', test.join(' ')] : test,
    count: service.deploy?.replicas ?? service.scale ?? 1,
    mounts: sorted([...mounts, ...(service.tmpfs ?? []).map((each) => `:${each.split(':')[0]}:rw`)]),
    files: sorted([
      ...(service.secrets ?? []).map(({ source, target = source }) =>
        target.startsWith('/') ? target : `/run/secrets/${target}`,
      ),
      ...(service.configs ?? []).map(({ source, target = `/${source}` }) => target),
    ]),
  };
}

/** Returns a task's environment as the client builds it, with the values of its secrets. */
function environmentOf(task: Task, { secretItems }: ConvertedStack): Record<string, string> {
  const template = task.Templates?.find(({ Envvars }) => Envvars)?.EmbeddedTmpl ?? '';
  const secrets = [...template.matchAll(/^(.+)=\{\{ \.(\w+)\.Value/gm)].map(([, name, key = '']) => {
    const item = secretItems.get(key);
    return [name, item && 'value' in item ? item.value : undefined];
  });
  return { ...task.Env, ...Object.fromEntries(secrets) };
}

function actualOf(
  { task, group }: { readonly task: Task; readonly group: TaskGroup },
  { stack, expected }: { readonly stack: ConvertedStack; readonly expected: Record<string, unknown> },
): Record<string, unknown> {
  const env = environmentOf(task, stack);
  const config = interpolateConfig(task.Config ?? {}, (name) => env[name]);
  const list = (key: string): string[] => [config[key] ?? []].flat() as string[];
  const check = task.Services?.[0]?.Checks?.[0];
  const files = expected['files'] as string[];
  const wanted = expected['mounts'] as string[];
  const binds = list('volumes').map((each) => {
    const [source = '', target = '', options = ''] = each.split(':');
    const end = `:${pathOf(target)}:${options.split(',').includes('ro') ? 'ro' : 'rw'}`;
    // A small file is copied into the job.
    const copied = /^(local|secrets)\//.test(source)
      ? wanted.find((mount) => mount.endsWith(end))
      : undefined;
    return { target, text: copied ?? `${source}${end}` };
  });
  const blocks = (list('mount') as unknown as { source?: string; target: string; readonly?: boolean }[]).map(
    ({ source = '', target, readonly }) => `${source}:${pathOf(target)}:${readonly ? 'ro' : 'rw'}`,
  );
  const isAdded = (name: string): boolean =>
    name.startsWith('COMPOSE_') && !(name in (expected['environment'] as Strings));
  return {
    image: config['image'],
    argv: [...list('entrypoint'), ...list('command'), ...list('args')],
    environment: Object.fromEntries(Object.entries(env).filter(([name]) => !isAdded(name))),
    labels: withoutTraefik(Object.assign({}, ...list('labels'))),
    user: task.User,
    directory: config['work_dir'],
    privileges: [
      config['privileged'] ?? false,
      config['readonly_rootfs'] ?? false,
      sorted(list('cap_add')),
      sorted(list('cap_drop')),
    ],
    onHostNetwork: config['network_mode'] === 'host',
    check: (check ? [check.Command, ...(check.Args ?? [])] : []).map((word) =>
      interpolate(word, (name) => env[name]),
    ),
    count: group.Count,
    mounts: sorted([
      ...binds.filter(({ target }) => !files.includes(target)).map(({ text }) => text),
      ...blocks,
      ...(task.VolumeMounts ?? []).map(
        ({ Destination, ReadOnly }) => `:${pathOf(Destination)}:${ReadOnly ? 'ro' : 'rw'}`,
      ),
    ]),
    files: sorted(binds.map(({ target }) => target).filter((target) => files.includes(target))),
  };
}

/** Returns the published ports that differ. A port that only the job opens is never excused by a note. */
function portDifferences(
  services: readonly (readonly [string, ResolvedService])[],
  job: Job,
  stack: ConvertedStack,
): string[] {
  const wanted = services.flatMap(([name, { ports = [], network_mode }]) =>
    ports.map(({ host_ip = '', published = '', target, protocol = 'tcp' }) => {
      const outer = network_mode === 'host' ? target : Number(published.split('-')[0]);
      const address = network_mode === 'host' ? '' : host_ip.replace(/^(0\.0\.0\.0|::)$/, '');
      return { name, text: `${address}:${outer}:${target}/${network_mode === 'host' ? 'any' : protocol}` };
    }),
  );
  const open = (job.TaskGroups ?? [])
    .flatMap(({ Networks }) => Networks ?? [])
    .flatMap(({ Mode, ReservedPorts, DynamicPorts }) =>
      [...(ReservedPorts ?? []), ...(DynamicPorts ?? [])].flatMap(({ HostNetwork, Value, To, Protocol }) => {
        const address =
          HostNetwork === 'loopback'
            ? '127.0.0.1'
            : (stack.hostNetworks.get(HostNetwork)?.split('/')[0] ?? '');
        const protocols = Mode === 'host' ? ['any'] : Protocol ? [Protocol] : ['tcp', 'udp'];
        return protocols.map((protocol) => `${address}:${Value}:${To || Value}/${protocol}`);
      }),
    );
  const isReported = (name: string): boolean =>
    stack.findings
      .map((each) => each.text)
      .some(
        (text) =>
          text.startsWith(`${name}: `) && /"ports" are not published|port \S+ is not supported/.test(text),
      );
  return [
    ...open.filter((text) => !wanted.some((port) => port.text === text)).map((text) => `opens port ${text}`),
    ...wanted
      .filter(({ name, text }) => !open.includes(text) && !isReported(name))
      .map(({ text }) => `lacks port ${text}`),
  ];
}

/** Returns the differences between a project as Compose resolves it and its job that no note of the converter reports. */
export function differencesInMeaning(resolved: ResolvedProject, stack: ConvertedStack, job: Job): string[] {
  // Compose escapes dollar signs in its output.
  const project = JSON.parse(JSON.stringify(resolved).replaceAll('$$', '$')) as ResolvedProject;
  const tasks = (job.TaskGroups ?? []).flatMap((group) =>
    (group.Tasks ?? []).map((task) => ({ task, group })),
  );
  const services = Object.entries(project.services).filter(
    ([name]) =>
      !stack.findings.map((each) => each.text).includes(`${name}: left out, since the ingress replaces it`),
  );
  const found = services.flatMap(([name, service]) => {
    const placed = tasks.find(({ task }) => task.Name === name);
    if (!placed) return [`${name}: there is no such task`];
    const expected = expectedOf(service, project);
    const actual = actualOf(placed, { stack, expected });
    const limit = Number(service.deploy?.resources?.limits?.memory ?? service.mem_limit ?? 0) / 2 ** 20;
    if (limit > 0)
      [expected['memory'], actual['memory']] = [
        Math.max(10, Math.ceil(limit)),
        placed.task.Resources?.MemoryMB,
      ];
    // The output does not list what it mounts.
    if (service.volumes_from) delete expected['mounts'];
    const exposed = Object.entries(placed.task.Env ?? {}).filter(
      ([key, value]) => /PASSWORD$/.test(key) && value.length > 5,
    );
    return [
      ...Object.keys(expected)
        .filter((key) => !isDeepStrictEqual(actual[key], expected[key]))
        .map(
          (key) => `${name}: ${key} is ${JSON.stringify(actual[key])}, not ${JSON.stringify(expected[key])}`,
        ),
      ...exposed.map(([key]) => `${name}: the job file has the value of ${key}`),
    ];
  });
  return [...found, ...portDifferences(services, job, stack)];
}
