// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AllocatedCpuResources,
  AllocatedMemoryResources,
  AllocatedTaskResources,
  LogConfig,
  make,
  zero,
} from '@serai/api';
import { parseDockerTaskConfig, privilegeRequests } from '#model';
import { emptyTaskSetup, type TaskStart } from '../../contract.ts';
import { parsePluginConfig } from '../config/plugin-config.ts';
import { dockerAllowances } from '../docker-fingerprint.ts';
import { containerCreateRequest } from './create-request.ts';
import { containerName } from './labels.ts';
import { containerMounts } from './mounts.ts';
import { isDangling } from './sweeper.ts';

type Config = Readonly<Record<string, unknown>>;

const task: TaskStart = {
  ...emptyTaskSetup,
  id: 'a/web/1',
  allocId: 'a',
  taskName: 'web',
  jobName: 'shop',
  owner: { jobId: 'shop', namespace: 'default', groupName: 'web', nodeId: 'n', nodeName: 'box' },
  siblings: 0,
  userName: '',
  ports: [{ Label: 'http', Value: 25_000, To: 80, HostIP: '10.0.0.1' }],
  dns: { Servers: ['10.0.0.2'], Searches: null, Options: null },
  config: null,
  paths: {
    sharedDir: '/d/a/alloc',
    taskDir: '/d/a/web',
    localDir: '/d/a/web/local',
    secretsDir: '/d/a/web/secrets',
    logDir: '/d/a/alloc/logs',
    stateDir: '/s/a/web',
  },
  resources: make(AllocatedTaskResources, {
    Cpu: make(AllocatedCpuResources, { CpuShares: 500 }),
    Memory: make(AllocatedMemoryResources, { MemoryMB: 100 }),
  }),
  logs: zero(LogConfig),
};

function requestOf(
  config: Config,
  plugin: Config = {},
  overrides: Partial<TaskStart> = {},
  isPodman = false,
) {
  const context = { task: { ...task, ...overrides }, plugin: parsePluginConfig(plugin) };
  const parsed = parseDockerTaskConfig({ image: 'app:1', ...config });
  const mounts = containerMounts(parsed, context);
  const body = containerCreateRequest({
    ...context,
    config: parsed,
    image: 'id',
    mounts,
    isPodman,
    coreMhz: 2000,
  });
  return { ...body, host: body['HostConfig'] as Record<string, unknown> } as Record<string, unknown> & {
    host: Record<string, unknown>;
  };
}

const pick = (from: Record<string, unknown>, ...keys: string[]): unknown[] => keys.map((key) => from[key]);

test('limits: CPU is a share unless a hard limit is set, and memory can have soft and hard limits', () => {
  const keys = ['CpuShares', 'CpuQuota', 'Memory', 'MemoryReservation', 'PidsLimit'];
  const megabyte = 1024 * 1024;
  assert.deepEqual(pick(requestOf({}).host, ...keys), [500, undefined, 100 * megabyte, 0, 4096]);
  const hard = requestOf({ cpu_hard_limit: true, memory_hard_limit: 200, pids_limit: 10 }).host;
  assert.deepEqual(pick(hard, ...keys), [500, 25_000, 200 * megabyte, 100 * megabyte, 10]);
  assert.equal(requestOf({ cpu_hard_limit: true, cpu_cfs_period: 10_000 }).host['CpuQuota'], 2_500);
});

test('cpu_cfs_quota limits CPU time per period, unless there is a hard limit', () => {
  const limitOf = (config: Parameters<typeof requestOf>[0]): unknown[] =>
    pick(requestOf(config).host, 'CpuPeriod', 'CpuQuota');
  assert.deepEqual(limitOf({ cpu_cfs_quota: 150_000 }), [100_000, 150_000]);
  assert.deepEqual(limitOf({ cpu_cfs_quota: 1, cpu_cfs_period: 10_000 }), [10_000, 1_000]);
  assert.deepEqual(limitOf({ cpu_cfs_quota: 150_000, cpu_hard_limit: true }), [100_000, 25_000]);
});

test("an empty entrypoint clears the image's, and a missing one keeps it", () => {
  assert.deepEqual(requestOf({ entrypoint: [], command: 'run' })['Entrypoint'], []);
  assert.deepEqual(requestOf({ entrypoint: ['/init'] })['Entrypoint'], ['/init']);
  for (const config of [{}, { entrypoint: null }]) assert.equal('Entrypoint' in requestOf(config), false);
});

test('extra hosts are sent as name:address, whichever separator the job uses', () => {
  const { host } = requestOf({ extra_hosts: ['a=10.0.0.1', 'b:fd00::1', 'c=[fd00::2]', 'd:host-gateway'] });
  assert.deepEqual(host['ExtraHosts'], ['a:10.0.0.1', 'b:fd00::1', 'c:fd00::2', 'd:host-gateway']);
});

test('ports and DNS servers come from the network block, and the legacy port_map also sets the environment', () => {
  const bound = [{ HostIp: '10.0.0.1', HostPort: '25000' }];
  const { host } = requestOf({ ports: ['http'] });
  assert.deepEqual(host['PortBindings'], { '80/tcp': bound, '80/udp': bound });
  assert.deepEqual(host['Dns'], ['10.0.0.2']);
  assert.deepEqual(requestOf({ dns_servers: ['1.1.1.1'] }).host['Dns'], ['1.1.1.1']);
  const older = requestOf({ port_map: [{ http: 8080 }] });
  assert.deepEqual(older.host['PortBindings'], { '8080/tcp': bound, '8080/udp': bound });
  assert.deepEqual(older['Env'], ['NOMAD_PORT_http=8080']);
  assert.equal(requestOf({ ports: ['http'], network_mode: 'none' }).host['PortBindings'], undefined);
  assert.throws(() => requestOf({ port_map: [{ http: 'x' }] }), /needs a port number for "http"/);
});

test("a container joins its group's network, and conflicting network options are rejected", () => {
  const network = { path: '/n', holder: 'abc', hostname: 'x' };
  assert.equal(requestOf({}, {}, { network }).host['NetworkMode'], 'container:abc');
  assert.equal(requestOf({ network_mode: 'bridge' }, {}, { network }).host['NetworkMode'], 'container:abc');
  for (const config of [{ dns_servers: ['1.1.1.1'] }, { hostname: 'x' }, { network_mode: 'none' }])
    assert.throws(() => requestOf(config, {}, { network }), /cannot be set in a group with its own network/);
});

test("logging uses the task's setting, then the operator's, then size-limited files", () => {
  const log = (config: Config, plugin: Config) => requestOf(config, plugin).host['LogConfig'];
  const fluentd = { logging: [{ type: 'fluentd', config: [{ tag: 'x' }] }] };
  const syslog = { logging: [{ driver: 'syslog' }] };
  assert.deepEqual(log(fluentd, syslog), { Type: 'fluentd', Config: { tag: 'x' } });
  assert.deepEqual(log({}, syslog), { Type: 'syslog', Config: {} });
  assert.deepEqual(log({ logging: [{ type: 'json-file' }] }, {}), log({}, {}));
  assert.deepEqual(log({}, {}), { Type: 'json-file', Config: { 'max-size': '20m', 'max-file': '2' } });
});

test("host paths cannot be mounted by default, but the task's own paths can", () => {
  const open = { volumes: [{ enabled: true, selinuxlabel: 'z' }] };
  const { host } = requestOf({ volumes: ['local/x:/x:ro', '../alloc/data:/data:rslave'] });
  assert.deepEqual(host['Binds'], []);
  assert.deepEqual((host['Mounts'] as unknown[]).slice(3), [
    { Type: 'bind', Source: '/d/a/web/local/x', Target: '/x', ReadOnly: true },
    {
      Type: 'bind',
      Source: '/d/a/alloc/data',
      Target: '/data',
      ReadOnly: false,
      BindOptions: { Propagation: 'rslave' },
    },
  ]);
  const relabeled = requestOf({ volumes: ['/dev/log:/dev/log'] }, open).host['Binds'] as string[];
  assert.equal(relabeled.at(-1), '/dev/log:/dev/log:z');
  for (const config of [
    { volumes: ['/dev/log:/dev/log'] },
    { volumes: ['../../b/web/local:/x'] },
    { volumes: ['local/../../../../etc:/x'] },
    { volumes: ['data:/x'], volume_driver: 'nfs' },
    { mount: [{ type: 'bind', source: '/', target: '/host' }] },
    { mounts: [{ type: 'volume', source: 'shared', target: '/x' }] },
    { mount: [{ target: '/x', volume_options: [{ driver_config: [{ options: [{ device: '/etc' }] }] }] }] },
  ]) {
    assert.throws(() => requestOf(config), /volumes are not enabled; .* volumes \{ enabled = true \}/);
    assert.ok(requestOf(config, open));
  }
  // A path that several tasks can write to may have been replaced by the time the daemon resolves it.
  const shared = { volumes: ['../alloc/data:/data'] };
  assert.throws(
    () => requestOf(shared, {}, { siblings: 1 }),
    /could replace with a symbolic link.*has it at \/alloc/,
  );
  assert.ok(requestOf(shared, open, { siblings: 1 }));
  assert.ok(requestOf({ volumes: ['../alloc:/shared', 'local/x:/x'] }, {}, { siblings: 1 }));
  assert.throws(() => requestOf({ volumes: ['/x'] }), /must be like "local\/site.conf:\/etc\/site.conf"/);
});

test("with SELinux, the task's directories and generated files are relabeled, but not its volumes", () => {
  const mount = { readOnly: false, propagation: 'private' } as const;
  const mounts = [
    { ...mount, source: '/s/hosts', target: '/etc/hosts', isGenerated: true as const },
    { ...mount, source: '/srv/data', target: '/data' },
  ];
  const context = { task: { ...task, mounts }, plugin: parsePluginConfig({}), hasSelinux: true };
  const { binds } = containerMounts(parseDockerTaskConfig({ image: 'app:1' }), context);
  assert.deepEqual(
    binds.filter(({ options }) => options.includes('z')).map(({ target }) => target),
    ['/alloc', '/local', '/secrets', '/etc/hosts'],
  );
});

test('a mount that has to be sent as a string must not contain a colon', () => {
  const relabels = { volumes: [{ selinuxlabel: 'z' }] };
  const paths = { ...task.paths, localDir: '/d/a/w:/x/local' };
  assert.throws(() => requestOf({}, relabels, { paths }), /contains a colon/);
  assert.ok(requestOf({}, {}, { paths }));
});

test('a mount path with an unresolved variable is rejected, and the variable is named', () => {
  const source = '${meta.storage_root}/db';
  for (const config of [
    { volumes: [`${source}:/data`] },
    { mount: [{ type: 'bind', source, target: '/data' }] },
  ])
    assert.throws(() => requestOf(config), /uses \$\{meta\.storage_root\}, which is not set/);
});

test('with a volume driver, an absolute source is still a host path', () => {
  const config = { volume_driver: 'local', volumes: ['data:/data', '/srv/site:/site'] };
  const { host } = requestOf(config, { volumes: [{ enabled: true }] });
  assert.deepEqual(host['Binds'], ['/srv/site:/site']);
  assert.partialDeepStrictEqual((host['Mounts'] as unknown[]).at(-1), { Type: 'volume', Source: 'data' });
});

test("no task's container gets the name of the network holder", () => {
  assert.equal(containerName('web', 'a'), 'web-a');
  assert.equal(containerName('serai-network', 'a'), 'task-serai-network-a');
});

test('no-new-privileges is set, unless a capability is added or the job overrides it', () => {
  const options = (config: Config) => requestOf(config, { allow_caps: ['ipc_lock'] }).host['SecurityOpt'];
  assert.deepEqual(options({}), ['no-new-privileges']);
  assert.deepEqual(options({ cap_add: ['ipc_lock'] }), []);
  assert.deepEqual(options({ security_opt: ['no-new-privileges=false'] }), ['no-new-privileges=false']);
  assert.throws(() => requestOf({ ulimit: [{ nofile: 'many' }] }), /"ulimit" nofile must be a number/);
});

test('Podman adds only the capabilities in cap_add, because it grants them to non-root users too', () => {
  const listsOf = (config: Config, plugin: Config = {}) => {
    const { host } = requestOf(config, plugin, {}, true);
    return { add: host['CapAdd'], drop: host['CapDrop'] as string[] };
  };
  const { add, drop } = listsOf({ cap_drop: ['kill'] });
  assert.deepEqual(add, []);
  assert.deepEqual(
    ['ALL', 'CHOWN', 'KILL', 'NET_RAW', 'SYS_ADMIN'].filter((name) => drop.includes(name)),
    ['KILL', 'NET_RAW', 'SYS_ADMIN'],
  );
  assert.deepEqual(listsOf({ cap_add: ['cap_chown'] }).add, ['CHOWN']);
  assert.ok(listsOf({}, { allow_caps: ['chown'] }).drop.includes('SETUID'));
  assert.deepEqual(listsOf({ cap_add: ['chown'], cap_drop: ['all'] }), { add: ['CHOWN'], drop: ['ALL'] });
  assert.deepEqual(listsOf({ cap_add: ['all'] }, { allow_caps: ['all'] }).add, ['ALL']);
});

test('containers of unknown allocations and old containers without a task are dangling', () => {
  const context = {
    isKnown: (id: string) => id === 'known',
    isOurs: (id: string) => id === 'ours',
    isRecorded: (allocId: string, taskId: string) => allocId === 'known' && taskId === 'recovering',
    nowMs: 1_000_000,
    graceMs: 300_000,
    keepsEnded: false,
  };
  const of = (alloc: string, taskId?: string, Created = 0, State = 'running') => ({
    Id: 'x',
    Names: null,
    State,
    Created,
    Labels: { 'com.hashicorp.nomad.alloc_id': alloc, ...(taskId ? { 'serai.task_id': taskId } : {}) },
  });
  assert.equal(isDangling(of('other', 'ours'), context), true);
  assert.equal(isDangling(of('other'), context), true);
  assert.equal(isDangling(of('known'), context), false);
  assert.equal(isDangling(of('known', 'ours'), context), false);
  assert.equal(isDangling(of('known', 'recovering'), context), false, 'old, but not recovered yet');
  assert.equal(isDangling(of('known', 'lost'), context), true);
  assert.equal(isDangling(of('known', 'lost', 900), context), false);
  assert.equal(isDangling(of('other', 'lost', 0, 'exited'), { ...context, keepsEnded: true }), false);
});

test('mounts propagate to the host only where the operator has allowed access to it', () => {
  const config = {
    volumes: ['local:/x:rshared'],
    mounts: [{ type: 'bind', source: 'local', target: '/y', bind_options: { propagation: 'shared' } }],
  };
  const mounts = [{ source: '/data', target: '/z', readOnly: false, propagation: 'bidirectional' }] as const;
  const modes = (plugin: Config): string[] => {
    const context = { task: { ...task, mounts }, plugin: parsePluginConfig(plugin) };
    const { binds } = containerMounts(parseDockerTaskConfig({ image: 'app:1', ...config }), context);
    return binds.flatMap(({ options }) => options);
  };
  assert.deepEqual(modes({}), ['rslave', 'rslave', 'slave']);
  assert.deepEqual(modes({ allow_privileged: true }), ['rshared', 'rshared', 'shared']);
  assert.deepEqual(modes({ volumes: { enabled: true } }), ['rshared', 'rshared', 'shared']);
  assert.deepEqual(modes({ allow_caps: ['sys_admin'] }), ['rshared', 'rshared', 'shared']);
});

test("a job's own mount at /secrets replaces the secrets directory", () => {
  const sources = (config: Config): string[] =>
    containerMounts(parseDockerTaskConfig({ image: 'app:1', ...config }), {
      task,
      plugin: parsePluginConfig({}),
    }).binds.flatMap(({ source, target }) => (target.startsWith('/secrets') ? [source] : []));
  assert.deepEqual(sources({}), [task.paths.secretsDir]);
  assert.deepEqual(sources({ volumes: ['local/a:/secrets/'] }), ['/d/a/web/local/a']);
  assert.deepEqual(sources({ mount: [{ type: 'tmpfs', target: '/secrets' }] }), []);
});

test("a job's own resolv.conf and hosts file replace the generated ones", () => {
  for (const target of ['/etc/resolv.conf', '/etc/hosts']) {
    const generated = { source: '/generated', target, readOnly: true, propagation: 'private' } as const;
    const sources = (config: Config, mounts: TaskStart['mounts'] = [generated]): string[] =>
      containerMounts(parseDockerTaskConfig({ image: 'app:1', ...config }), {
        task: { ...task, mounts },
        plugin: parsePluginConfig({}),
      }).binds.flatMap((bind) => (bind.target === target ? [bind.source] : []));
    assert.deepEqual(sources({}), ['/generated']);
    assert.deepEqual(sources({ volumes: [`local/a:${target}:ro`] }), ['/d/a/web/local/a']);
    assert.deepEqual(sources({ mount: [{ type: 'bind', source: 'local/a', target }] }), ['/d/a/web/local/a']);
    assert.deepEqual(sources({}, [generated, { ...generated, source: '/volume' }]), ['/volume']);
  }
});

test('the time zone is the only host path that needs no permission, and is read-only then', () => {
  const bind = (volume: string) =>
    containerMounts(parseDockerTaskConfig({ image: 'a', volumes: [volume] }), {
      task,
      plugin: parsePluginConfig({}),
    }).binds.at(-1);
  assert.partialDeepStrictEqual(bind('/etc/timezone:/zone'), { create: false });
  assert.deepEqual(bind('/etc/localtime:/zone:rw,Z')?.options, ['ro']);
  for (const path of ['/etc', '/etc/localtime2', '/usr/share/zoneinfo/../other'])
    assert.throws(() => bind(`${path}:/zone:ro`), /volumes are not enabled/);
});

test('allow_paths gives one namespace exactly these paths, on the servers and on the node', () => {
  const plugin = { volumes: { allow_paths: ['default:/srv/own', '*:/srv/all:ro', 'other:/srv/theirs'] } };
  const isPlaced = (Config: Config): boolean =>
    privilegeRequests({ Driver: 'docker', Config }, {}, 'default').every(({ isAllowed }) =>
      isAllowed(dockerAllowances(parsePluginConfig(plugin))),
    );
  const short = (volume: string): Config => ({ volumes: [`/srv/${volume}`] });
  const long = (source: string, readonly = false): Config => ({
    mount: [{ type: 'bind', source, target: '/a', readonly }],
  });
  for (const config of [...['own:/a', 'own/:/a:ro', 'all:/a:ro'].map(short), long('/srv/all', true)]) {
    assert.ok(isPlaced(config));
    requestOf(config, plugin);
  }
  const others = ['theirs:/a', 'own/below:/a', 'own/..:/a', 'own2:/a', 'own:/a:Z', 'all:/a', 'all:/a:ro,rw'];
  for (const config of [...others.map(short), long('/srv/all'), long('/srv/all:ro')]) {
    assert.ok(!isPlaced(config));
    assert.throws(() => requestOf(config, plugin), /volumes are not enabled/);
  }
  assert.throws(() => requestOf(short('new:/a:ro')), /allow_paths = \["default:\/srv\/new:ro"\]/);
  assert.throws(() => parsePluginConfig({ volumes: { allow_paths: ['/srv'] } }), /must be a namespace and/);
});
