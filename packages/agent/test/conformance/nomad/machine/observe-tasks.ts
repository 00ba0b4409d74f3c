// SPDX-License-Identifier: MPL-2.0
// Runs the probe tasks, and collects what they print, their cgroups' limits and their containers' settings.

import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { cpus } from 'node:os';
import { configOf, type TaskCase, taskCases } from '../cases/tasks.ts';
import type { Facts, Observations } from '../compare.ts';
import {
  type Alloc,
  allocOf,
  allocRoot,
  api,
  batchJob,
  daemon,
  eachLimited,
  parseJob,
  root,
  until,
} from './agent.ts';

const probe = readFileSync(new URL('probe.sh', import.meta.url), 'utf8');
const sh = (script: string): string =>
  execFileSync('sh', ['-ec', script], { cwd: root, encoding: 'utf8', stdio: 'pipe' });

/** Creates the BusyBox tree that is the root of exec tasks, and the image of containers. */
export function makeImageTree(): void {
  sh(`mkdir -p image/bin image/etc image/tmp www; cp /bin/busybox image/bin/
    for name in $(/bin/busybox --list); do [ $name = busybox ] || echo $name; done | (cd image/bin; /bin/busybox sh -c 'while read n; do ln -s busybox $n; done')
    grep -E '^(root|daemon|nobody):' /etc/passwd >image/etc/passwd
    grep -E '^(root|daemon|nogroup):' /etc/group >image/etc/group
    cp /etc/resolv.conf /etc/hosts image/etc/`);
}

/** Starts a Docker daemon with the images and the network that the cases use. */
export async function startDocker(): Promise<void> {
  daemon('dockerd', 'dockerd', []);
  await until('the Docker daemon', () => sh('docker version'));
  sh(`tar -C image -cf image.tar .
    docker import -c 'ENV IMAGE_A=image IMAGE_B=image PATH=/bin' image.tar busybox:1
    docker import -c 'CMD ["/bin/sleep","600"]' image.tar pause:1
    docker import image.tar loaded:1; docker save -o www/image.tar loaded:1; docker rmi loaded:1
    docker network create --subnet 10.88.0.0/24 --ipv6 --subnet fd00::/64 own`);
}

const template = (DestPath: string, EmbeddedTmpl: string): object => ({ DestPath, EmbeddedTmpl });

async function submit(id: string, of: TaskCase): Promise<void> {
  const task = `task "t" {\ndriver = "${of.driver}"\nconfig {}\n${of.task ?? ''}\n}`;
  const Job = await parseJob(batchJob(id, `${of.group ?? ''}\n${task}`, of.job));
  const parsed = (Job as { TaskGroups: [{ Tasks: [{ Config: unknown; Templates: object[] | null }] }] })
    .TaskGroups[0].Tasks[0];
  const namespaces = ['ipc', 'net', 'pid', 'uts'].map((kind) => readlinkSync(`/proc/self/ns/${kind}`));
  parsed.Config = configOf(of);
  parsed.Templates = [
    ...(parsed.Templates ?? []),
    template('local/probe.sh', probe),
    template('local/namespaces', namespaces.join('\n')),
  ];
  await api('jobs', { Job });
}

function output({ ID }: Alloc): string {
  const path = `${allocRoot}/${ID}/alloc/logs/t.stdout.0`;
  return existsSync(path) ? readFileSync(path, 'utf8').replaceAll('\r', '') : '';
}

/** Lists the values that are not empty as `path value` pairs. Lists of strings are sorted. */
function flatten(value: unknown, path: string): [string, string][] {
  if (Array.isArray(value) && value.every((item) => typeof item === 'string'))
    return value.length === 0 ? [] : [[path, value.toSorted().join(' ')]];
  if (typeof value !== 'object' || value === null) return value ? [[path, String(value)]] : [];
  return Object.entries(value).flatMap(([key, item]) =>
    flatten(item, `${path}.${Array.isArray(value) ? (item.Target ?? item.Name ?? key) : key}`),
  );
}

function containerFacts({ ID }: Alloc): [string, string][] {
  const [{ Config, HostConfig, NetworkSettings, Mounts: mounted }] = JSON.parse(
    sh(`docker inspect $(docker ps -qf name=^t-${ID})`),
  );
  // The probe reports the environment and the mounts as the task sees them.
  const { Env: _env, Hostname: _name, ExposedPorts, ...config } = Config;
  const { Binds: _binds, Mounts, ...host } = HostConfig;
  const own = (Mounts ?? []).filter(({ Target }: { Target: string }) => Target.startsWith('/mnt/mount'));
  const { IPAMConfig, Aliases } = NetworkSettings.Networks.own ?? {};
  const VolumeDriver = mounted.find(({ Name }: { Name?: string }) => Name === 'named')?.Driver;
  const all = {
    ...config,
    ...host,
    VolumeDriver,
    CpuQuota: host.CpuQuota / cpus().length,
    Mounts: own,
    Exposed: Object.keys(ExposedPorts ?? {}),
    IPAMConfig,
    // Docker adds the container's ID.
    Aliases: Aliases?.filter((name: string) => !/^[0-9a-f]{12}$/.test(name)),
  };
  // The probe reports the resulting capabilities. Labels under "serai." are the agent's own records.
  return flatten(all, 'container').filter(([key]) => !/^container\.(Cap|Labels\.serai\.)/.test(key));
}

const limitFiles = {
  memory: ['limit_in_bytes', 'soft_limit_in_bytes', 'memsw.limit_in_bytes', 'swappiness', 'max', 'low'],
  cpu: ['shares', 'weight'],
  pids: ['max'],
};

/** Reads the limits of the cgroups of the task's process from outside. */
function limitFacts({ ID }: Alloc): [string, string][] {
  const read = (path: string): string => {
    try {
      return readFileSync(path, 'utf8').trim();
    } catch {
      return '';
    }
  };
  const pid = readdirSync('/proc').find(
    (each) =>
      /^(sleep|\/bin\/busybox\0sh)\0/.test(read(`/proc/${each}/cmdline`)) &&
      read(`/proc/${each}/environ`).includes(ID),
  );
  const groups = read(`/proc/${pid}/cgroup`)
    .split('\n')
    .map((line) => line.split(':'));
  return Object.entries(limitFiles).flatMap(([controller, files]) => {
    const [, hierarchy, path] =
      groups.find(([, names]) => names?.split(',').includes(controller)) ?? groups.at(-1) ?? [];
    return files.map((file): [string, string] => [
      `limit ${controller}.${file}`,
      read(`/sys/fs/cgroup/${hierarchy}${path}/${controller}.${file}`).replace('9223372036854771712', 'max'),
    ]);
  });
}

/** Replaces what changes from run to run. */
export function normalize(text: string, { ID, NodeID }: Pick<Alloc, 'ID' | 'NodeID'>): string {
  return text
    .replaceAll(`${allocRoot}/${ID}`, '<dir>')
    .replaceAll(ID, '<alloc>')
    .replaceAll(ID.slice(0, 8), '<short>')
    .replaceAll(NodeID, '<node>')
    .replace(/\beyJ[\w.-]+/g, '<jwt>')
    .replace(/\b([0-9a-f]{64}|[0-9a-f]{12})\b/g, '<container>')
    .replace(/\b(172\.(?:17|26))\.\d+\.\d+/g, '$1.x.x');
}

async function observe(of: TaskCase): Promise<Facts> {
  const id = `${of.driver}-${of.name}`;
  try {
    await submit(id, of);
  } catch (error) {
    return { failure: (error as Error).message };
  }
  const alloc = await allocOf(id, (each) => output(each).endsWith('done\n'));
  if (!output(alloc).endsWith('done\n'))
    return { failure: alloc.TaskStates?.['t']?.Events.map((event) => event.DisplayMessage).join('; ') ?? '' };
  const printed = output(alloc)
    .split('\n')
    .map((line) => line.split('\t'));
  // The order of different resolver settings is not significant.
  for (const line of printed)
    if (line[0] === 'resolv.conf') line[1] = line[1]?.split('|').sort().join('|') ?? '';
  const facts = [
    ...printed.map(([key = '', ...rest]) => [
      key,
      key.startsWith('env ') ? `=${rest.join('\t')}` : rest.join('\t'),
    ]),
    ...limitFacts(alloc),
    ...(of.driver === 'docker' ? containerFacts(alloc) : []),
  ];
  const plain = (text = ''): string => normalize(text, alloc).replaceAll(id, '<job>');
  return Object.fromEntries(
    facts.filter(([, value]) => value).map(([key, value]) => [plain(key), plain(value)]),
  );
}

/** Runs all task cases. */
export async function observeTasks(): Promise<Observations> {
  const seen = new Map<string, Facts>();
  await eachLimited(taskCases, async (of) => void seen.set(`${of.driver} ${of.name}`, await observe(of)));
  return Object.fromEntries(seen);
}
