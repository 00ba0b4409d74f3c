// SPDX-License-Identifier: MPL-2.0
// Tests container features against a real Docker daemon. Runs inside the sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { AllocatedMemoryResources, AllocatedTaskResources, make } from '@serai/api';
import { systemClock } from '#base';
import { adoptedContainer, type TaskStart } from '#drivers';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { DockerDaemon } from './docker-box.ts';
import { type Config, DockerFixture, never, openDriver, testImage } from './docker-fixture.ts';
import { checkForeignPlatform, checkSkippedLayer } from './incomplete-images.ts';
import { checkKeptContainers } from './kept-containers.ts';
import { checkPartialLoads } from './partial-load.ts';
import { registryUser, startRegistry } from './registry.ts';
import { checkRepeatedCommands } from './repeated-checks.ts';

const daemon = await DockerDaemon.start();
after(() => daemon.stop());

/** Options of a test that does not depend on the image store. CI runs it only with the host's Docker. */
const anyStore = { skip: process.env['SERAI_DOCKER_STORE'] === 'containerd' && skipUnlessNightly() };

const memory = (MemoryMB: number): AllocatedTaskResources =>
  make(AllocatedTaskResources, { Memory: make(AllocatedMemoryResources, { MemoryMB }) });

const inNamespace = (namespace: string): Partial<TaskStart> => ({
  taskName: namespace,
  owner: { jobId: 'example', namespace, groupName: 'web', nodeId: 'node-1', nodeName: 'box' },
});

/** Returns a shell command that waits for a file in the task's directory. */
const until = (file: string): string => `while [ ! -e /local/${file} ]; do sleep 0.05; done`;

/** Parses the `name=value` lines of a script's output. */
const valuesOf = (output: string): Record<string, string> =>
  Object.fromEntries(
    output
      .trim()
      .split('\n')
      .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1).trim()]),
  );

test("a container gets the job's settings and minimal privileges", async (t) => {
  const docker = new DockerFixture(t, daemon, { extra_labels: ['job_*', 'task_name'] });
  const script = [
    'echo "uid=$(id -u)"; echo "dir=$PWD"; echo "name=$(cat /etc/hostname)"; echo "color=$COLOR"',
    'echo "site=$(cat /etc/site)"; echo "secret=$(cat /secrets/x)"; echo "hosts=$(grep -c db.test /etc/hosts)"',
    'echo "files=$(ulimit -n)"; grep -E "^(CapEff|NoNewPrivs)" /proc/self/status | while read n v; do echo "${n%:}=$v"; done',
    'echo "pids=$(cat /sys/fs/cgroup/pids/pids.max /sys/fs/cgroup/pids.max 2>/dev/null)"',
    'touch /x 2>/dev/null; echo "writable=$?"; touch /scratch/x; echo "scratch=$?"; touch /etc/site 2>/dev/null; echo "site-writable=$?"',
  ].join('\n');
  const { sandbox } = docker;
  const secrets = join(sandbox.allocDir, 'web', 'secrets');
  mkdirSync(join(sandbox.allocDir, 'web', 'local'), { recursive: true });
  mkdirSync(secrets, { recursive: true });
  writeFileSync(join(sandbox.allocDir, 'web', 'local', 'site'), 'hello');
  writeFileSync(join(secrets, 'x'), 's3cret');
  const { exitCode, output } = await docker.run(
    script,
    {
      work_dir: '/tmp',
      hostname: 'shop',
      extra_hosts: ['db.test:10.0.0.7'],
      network_mode: 'none',
      readonly_rootfs: true,
      volumes: ['local/site:/etc/site:ro'],
      mount: [{ type: 'tmpfs', target: '/scratch', tmpfs_options: [{ size: 1_000_000 }] }],
      ulimit: [{ nofile: '512:1024' }],
      labels: [{ team: 'blue' }],
    },
    { env: { COLOR: 'red', PATH: '/bin' }, userName: '1000:1000' },
  );
  assert.equal(exitCode, 0);
  assert.deepEqual(valuesOf(output), {
    uid: '1000',
    dir: '/tmp',
    name: 'shop',
    color: 'red',
    site: 'hello',
    secret: 's3cret',
    hosts: '1',
    files: '512',
    CapEff: '0000000000000000',
    NoNewPrivs: '1',
    pids: '4096',
    writable: '1',
    scratch: '0',
    'site-writable': '1',
  });
  const labels = JSON.parse(
    daemon.docker('inspect', '-f', '{{json .Config.Labels}}', `web-${sandbox.allocId}`),
  ) as Record<string, string>;
  assert.equal(daemon.docker('inspect', '-f', '{{.Config.Image}}', `web-${sandbox.allocId}`), testImage);
  assert.equal(labels['team'], 'blue');
  assert.equal(labels['com.hashicorp.nomad.alloc_id'], sandbox.allocId);
  assert.equal(labels['com.hashicorp.nomad.job_name'], 'example');
  assert.equal(labels['com.hashicorp.nomad.task_name'], 'web');
  assert.equal(labels['com.hashicorp.nomad.namespace'], undefined);
});

test('symlinks left by a task cannot redirect a mount outside its directory', async (t) => {
  const docker = new DockerFixture(t, daemon);
  const local = join(docker.sandbox.allocDir, 'web', 'local');
  mkdirSync(local, { recursive: true });
  symlinkSync('/etc', join(local, 'out'));
  for (const volume of ['local/out:/x', 'local/out/passwd:/x', '../web/local/out:/x'])
    await assert.rejects(docker.begin({ volumes: [volume] }), /symbolic link/);
  await assert.rejects(docker.begin({ command: 'sleep 10' }), /"sleep 10".*put its arguments in "args"/);
  // A missing directory is created, as Docker does.
  assert.equal((await docker.run('touch /data/x', { volumes: ['local/data:/data'] })).exitCode, 0);
  assert.ok(existsSync(join(local, 'data', 'x')));
});

test('the daemon mounts the path that was checked, and no missing host path', async (t) => {
  const docker = new DockerFixture(t, daemon, { volumes: { enabled: true } });
  const local = join(docker.sandbox.allocDir, 'web', 'local');
  mkdirSync(join(local, 'a:', 'seen'), { recursive: true });
  writeFileSync(join(local, 'a:', 'seen', 'file'), 'own');
  symlinkSync('/etc', join(local, 'a'));
  const bind = (source: string): Config => ({ mount: [{ type: 'bind', source, target: '/x' }] });
  assert.equal((await docker.run('ls /x', bind('local/a:/seen'))).output, 'file\n');
  const missing = daemon.directory('unmounted-share');
  await assert.rejects(docker.begin({ ...bind(missing), command: 'ls' }), /unmounted-share/);
  assert.equal(existsSync(missing), false);
  // A task that mounts its whole directory can do this before it restarts.
  renameSync(local, `${local}-old`);
  symlinkSync('/etc', local);
  await assert.rejects(docker.begin({ command: 'ls' }), /"web\/local" is a symbolic link/);
});

test('an external volume is mounted if it exists, and is never created', async (t) => {
  const docker = new DockerFixture(t, daemon, { volumes: { enabled: true } });
  const volume = (external: boolean): Config => ({
    mount: [{ type: 'volume', source: 'orders', target: '/x', volume_options: [{ external }] }],
  });
  for (let attempt = 0; attempt < 2; attempt++)
    await assert.rejects(docker.begin({ ...volume(true), command: 'ls' }), /volume "orders" does not exist/);
  await docker.run('echo row > /x/table', volume(false));
  assert.equal((await docker.run('cat /x/table', volume(true))).output, 'row\n');
});

test('a container gets the MAC address that its job names', async (t) => {
  const docker = new DockerFixture(t, daemon, { allow_networks: ['bridge'] });
  const config = { network_mode: '', mac_address: '02:00:00:12:34:56' };
  assert.equal((await docker.run('cat /sys/class/net/eth0/address', config)).output, '02:00:00:12:34:56\n');
});

test('a group port is forwarded to the container', anyStore, async (t) => {
  const docker = new DockerFixture(t, daemon);
  const ports = [{ Label: 'http', Value: 20_080, To: 8080, HostIP: '127.0.0.1' }];
  const server = { command: 'nc', args: ['-ll', '-p', '8080', '-e', 'echo', 'hello'] };
  await docker.begin({ ...server, ports: ['http'] }, { ports });
  const ask = async (): Promise<string> => {
    let text = '';
    const socket = connect(20_080, '127.0.0.1');
    socket.on('error', () => {});
    socket.on('data', (data) => {
      text += data.toString();
    });
    await new Promise((resolve) => socket.once('close', resolve));
    return text;
  };
  let answer = await ask();
  // The container is running before its server listens.
  for (let tries = 0; answer === '' && tries < 1000; tries++) {
    await systemClock.sleep(20);
    answer = await ask();
  }
  assert.equal(answer, 'hello\n');
  await assert.rejects(docker.begin({ ...server, ports: ['htp'] }, { ports }), /did you mean "http"\?/);
});

test('a container reports its address in its network', async (t) => {
  const docker = new DockerFixture(t, daemon, { allow_networks: ['shop'] });
  daemon.docker('network', 'create', '--ipv6', '--subnet=fd00:5::/64', '--subnet=10.5.0.0/24', 'shop');
  const networkOf = async (config: Config, index: number): Promise<string> => {
    const sleeps = { command: 'sleep', args: ['1000'], ...config };
    const { task } = await docker.begin(sleeps, { taskName: `t${index}` });
    return JSON.stringify(await docker.driver.network?.(task.id));
  };
  const six = { advertise_ipv6_address: true };
  const shop = { network_mode: 'shop' };
  const told = await Promise.all(
    [shop, { ...shop, ...six }, { network_mode: 'none' }, {}, six].map(networkOf),
  );
  for (const [index, expected] of [
    /^{"address":"10\.5\.0\.\d","advertised":true,"ports":{},"link":/,
    /^{"address":"fd00:5::\d","advertised":true/,
    /the container has no address of its own/,
    /^{"address":"172\.[\d.]+","advertised":false/,
    /network bridge gives it no IPv6 address/,
  ].entries())
    assert.match(told[index] ?? '', expected);
});

/**
 * Whether a cgroup hierarchy is not mounted anywhere, in which case containerd can't see any container's memory.
 * Nomad's client creates such hierarchies.
 */
function hasHiddenCgroups(): boolean {
  const mounts = readFileSync('/proc/self/mountinfo', 'latin1').split('\n');
  const cgroups = readFileSync('/proc/self/cgroup', 'latin1').split('\n');
  const names = cgroups.map((line) => line.split(':')[1] ?? '').filter((name) => name !== '');
  return names.some((name) => !mounts.some((line) => line.split(' - cgroup ')[1]?.includes(name)));
}

test('exceeding the memory limit is reported as an OOM kill', anyStore, async (t) => {
  if (hasHiddenCgroups()) return t.skip('Docker can not tell it on this machine at the moment');
  const docker = new DockerFixture(t, daemon);
  const resources = memory(16);
  // Docker listens for OOM events only after the container has started.
  const script = `${until('go')}; exec tail -c 64m /dev/zero`;
  const hungry = { network_mode: 'none', command: 'sh', args: ['-c', script] };
  const { task } = await docker.begin(hungry, { resources });
  writeFileSync(join(task.paths.localDir, 'go'), '');
  const { oomKilled, exitCode } = await docker.driver.wait(task.id, never);
  assert.deepEqual({ oomKilled, exitCode }, { oomKilled: true, exitCode: 137 });
});

const untilSize = (size: string): string =>
  `until [ "$(stty size 2>/dev/null)" = "${size}" ]; do sleep 0.02; done`;

test(
  'an exec command in a terminal gets the terminal size and reports its exit code',
  anyStore,
  async (t) => {
    const docker = new DockerFixture(t, daemon);
    const { task } = await docker.begin({ network_mode: 'none', command: 'sleep', args: ['1000'] });
    const session = await docker.driver.exec(task.id, {
      ...task,
      command: ['sh', '-c', `${untilSize('31 91')}; echo small; ${untilSize('33 99')}; exit 7`],
      terminal: { rows: 31, columns: 91 },
    });
    assert.equal(String(await once(session.stdout, 'data')), 'small\r\n');
    session.resize({ rows: 33, columns: 99 });
    assert.equal((await session.wait()).exitCode, 7);
  },
);

test('an exec command that is killed while it starts or forks leaves no process', anyStore, async (t) => {
  const docker = new DockerFixture(t, daemon);
  const config = { network_mode: 'none', command: 'sleep', args: ['1000'] };
  const { task } = await docker.begin(config, { taskName: 'killed' });
  const processes = () => daemon.docker('top', daemon.docker('ps', '-qf', 'name=^killed-'));
  const command = ['sh', '-c', 'echo started; for each in $(seq 200); do sleep 7777 & done; wait'];

  for (const killsAt of ['start', 'first output']) {
    const session = await docker.driver.exec(task.id, { ...task, command });
    if (killsAt === 'first output') await once(session.stdout, 'data');
    session.stdout.resume();
    session.kill();
    assert.equal((await session.wait()).exitCode, 137);
    // Gives a command that was missed the time to start.
    await (await docker.driver.exec(task.id, { ...task, command: ['sleep', '0.3'] })).wait();
    assert.doesNotMatch(processes(), /7777/, killsAt);
  }
});

const isClassic = (): boolean => !daemon.docker('info', '--format={{.DriverStatus}}').includes('containerd');

test('containers keep running during a daemon outage, and their exit is reported afterward', async (t) => {
  const docker = new DockerFixture(t, daemon);
  const { task } = await docker.begin({
    network_mode: 'none',
    command: 'sh',
    args: ['-c', `echo before; ${until('go')}; echo after; exit 5`],
  });
  const short = { network_mode: 'none', command: 'sh', args: ['-c', `${until('end')}; exit 6`] };
  const endsBefore = await docker.begin(short, { taskName: 'short' });
  const endedBefore = docker.driver.wait(endsBefore.task.id, t.signal);
  const ended = docker.driver.wait(task.id, t.signal);
  const container = daemon.docker('ps', '-qf', 'name=^short-');
  assert.equal((await docker.driver.fingerprint(never)).health, 'healthy');
  await daemon.stop();
  const { health, description, attributes } = await docker.driver.fingerprint(never);
  assert.equal(health, 'unhealthy');
  assert.match(description, /no connection to Docker at unix:.*start the Docker daemon/);
  assert.deepEqual(attributes, {});
  writeFileSync(join(endsBefore.task.paths.localDir, 'end'), '');
  await daemon.run();
  const { exitCode } = await endedBefore;
  assert.equal(`${exitCode}`, daemon.docker('inspect', '--format={{.State.ExitCode}}', container));
  // A current Docker itself reports 255 for a container that exited while its containerd was down.
  if (isClassic() || exitCode !== 255) assert.equal(exitCode, 6);
  writeFileSync(join(task.paths.localDir, 'go'), '');
  assert.equal((await ended).exitCode, 5);
  assert.equal(docker.sandbox.output().toString(), 'before\nafter\n');
  assert.equal((await docker.driver.fingerprint(never)).health, 'healthy');
});

test('a container cannot be recovered from a copied state directory', async (t) => {
  const docker = new DockerFixture(t, daemon);
  const { task, handle } = await docker.begin({ network_mode: 'none', command: 'sleep', args: ['1000'] });
  const copy = openDriver(daemon, docker.sandbox);
  const paths = { ...task.paths, stateDir: `${task.paths.stateDir}-copy` };
  await assert.rejects(copy.recover({ id: task.id, paths }, handle), { code: 'not-found' });
  assert.equal(daemon.docker('inspect', '-f', '{{.State.Running}}', `web-${task.allocId}`), 'true');
});

test(
  'containers left by a killed agent are replaced by the next start or garbage collected',
  anyStore,
  async (t) => {
    const docker = new DockerFixture(t, daemon);
    const sleeps = { network_mode: 'none', command: 'sleep', args: ['1000'] };
    const first = await docker.begin(sleeps);
    const next = openDriver(daemon, docker.sandbox);
    const again = docker.sandbox.task(next, { config: { image: 'serai/test:1', ...sleeps } });
    await next.start(again);
    // The first container was killed, because a task has only one container.
    assert.equal((await docker.driver.wait(first.task.id, never)).exitCode === 0, false);
    const containers = (): string => daemon.docker('ps', '-aq', '--filter', `name=${again.allocId}`);
    const sweeper = openDriver(daemon, docker.sandbox);
    assert.equal(await sweeper.sweep?.(() => true), 0);
    assert.notEqual(containers(), '');
    assert.equal(await sweeper.sweep?.((allocId) => allocId !== again.allocId), 1);
    assert.equal(containers(), '');
  },
);

test('tasks of a group share the network that the driver creates', anyStore, async (t) => {
  const docker = new DockerFixture(t, daemon);
  const { namespaces } = docker.driver;
  assert.ok(namespaces);
  const { allocId } = docker.sandbox;
  const request = { allocId, hostname: 'pod' };
  const former = await namespaces.create(request);
  const network = await namespaces.create(request);
  t.after(() => namespaces.destroy(allocId, network));
  assert.notEqual(network.path, former.path);
  const loopback = execFileSync('nsenter', [`--net=${network.path}`, 'ip', '-br', 'link'], {
    encoding: 'utf8',
  });
  assert.match(loopback, /^lo +UNKNOWN.*UP/);
  assert.equal(loopback.trim().split('\n').length, 1);
  const server = { command: 'nc', args: ['-ll', '-p', '80', '-e', 'cat', '/etc/hostname'] };
  await docker.begin(server, { network, taskName: 'server' });
  const asks = 'until nc 127.0.0.1 80; do sleep 0.02; done; cat /etc/hosts';
  const hosts = join(docker.sandbox.base, 'hosts');
  writeFileSync(hosts, '127.0.0.1 pod\n');
  const mounts = [{ source: hosts, target: '/etc/hosts', readOnly: false, propagation: 'private' as const }];
  const names = { network_mode: '', extra_hosts: ['db.test:10.0.0.7', 'six.test:[fd00::7]'] };
  const { output } = await docker.run(asks, names, { network, mounts, taskName: 'client' });
  assert.equal(output, 'pod\n127.0.0.1 pod\n10.0.0.7 db.test\nfd00::7 six.test\n');
  await namespaces.destroy(allocId, network);
  await namespaces.destroy(allocId, network);
  assert.equal(daemon.docker('ps', '-aq', '--filter', `name=serai-network-${allocId}`), '');
});

test('tasks join an existing network namespace, even after its holder container is gone', async (t) => {
  const docker = new DockerFixture(t, daemon);
  const { namespaces } = docker.driver;
  assert.ok(namespaces?.mayAdopt);
  // The agent must not look up its own pause image by tag.
  for (const tag of ['serai/pause:2', 'serai/pause:3']) daemon.docker('tag', testImage, tag);
  mkdirSync('/run/netns', { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', '/run/netns']);
  execFileSync('ip', ['netns', 'add', 'serai-test']);
  const path = '/run/netns/serai-test';
  const { allocId } = docker.sandbox;
  const network = await namespaces.adopt({ allocId, hostname: 'pod', path });
  t.after(() => namespaces.destroy(allocId, network));
  assert.equal(network?.path, path);
  const holder = daemon.docker('inspect', '-f', '{{.State.Pid}}', network.holder ?? '');
  assert.match(readFileSync(`/proc/${holder}/status`, 'latin1'), /^CapPrm:\t0+\nCapEff:\t0+$/m);
  const script = 'cat /etc/hostname; echo $(readlink /proc/self/ns/net)';
  const expected = `pod\nnet:[${statSync(path).ino}]\n`;
  const options = { network_mode: '' };
  assert.equal((await docker.run(script, options, { network, taskName: 'one' })).output, expected);
  await docker.begin({ ...options, command: 'sleep', args: ['600'] }, { network, taskName: 'stays' });
  const stays = daemon.docker('inspect', '-f', '{{.State.Pid}}', `stays-${allocId}`);
  const parentOf = (pid: string) => /^PPid:.*/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[0];
  const shims = new Set([holder, stays].map(parentOf));
  const hasAnnotations = Number.parseInt(daemon.docker('version', '-f', '{{.Server.Version}}'), 10) >= 24;
  assert.equal(shims.size, hasAnnotations ? 1 : 2);
  await docker.begin(
    { ...options, command: 'sleep', args: ['600'] },
    { network, taskName: 'again', isRestart: true },
  );
  assert.notEqual(
    parentOf(daemon.docker('inspect', '-f', '{{.State.Pid}}', `again-${allocId}`)),
    parentOf(holder),
  );
  daemon.docker('rm', '-f', network.holder ?? '');
  assert.equal(daemon.docker('exec', `stays-${allocId}`, 'echo', 'running'), 'running');
  assert.equal((await docker.run(script, options, { network, taskName: 'two' })).output, expected);
});

test('a kept container starts again with the mounts, network and secrets of each allocation', (t) =>
  checkKeptContainers(t, daemon));

test('a repeated health check runs as if the daemon had started it', anyStore, (t) =>
  checkRepeatedCommands(new DockerFixture(t, daemon)),
);

test("an image is loaded from an archive in the task's directory", async (t) => {
  const docker = new DockerFixture(t, daemon);
  const { sandbox } = docker;
  const local = join(sandbox.allocDir, 'web', 'local');
  mkdirSync(local, { recursive: true });
  daemon.docker('tag', 'serai/test:1', 'brought:1');
  daemon.docker('save', '-o', join(local, 'image.tar'), 'brought:1');
  daemon.docker('rmi', 'brought:1');
  assert.equal((await docker.run('echo here', { image: 'brought:1', load: 'image.tar' })).output, 'here\n');
  await assert.rejects(
    docker.begin({ image: 'other:1', load: 'image.tar' }),
    /no image other:1 .* archive "image.tar"/,
  );
  await assert.rejects(docker.begin({ image: 'other:1', load: '../../../x' }), /"other|x"/);
});

test('an archive sets no tags, so it replaces nothing and no other job finds its image', async (t) => {
  const docker = new DockerFixture(t, daemon, { gc: { image_delay: '0s' } });
  const local = join(docker.sandbox.allocDir, 'web', 'local');
  mkdirSync(local, { recursive: true });
  daemon.import(daemon.imageRoot, 'mine:1', ['echo', 'from the archive']);
  const idOf = (name: string): string => daemon.docker('inspect', '-f', '{{.Id}}', name);
  daemon.docker('tag', 'mine:1', 'victim:1');
  daemon.docker('save', '-o', join(local, 'i.tar'), 'mine:1', 'victim:1');
  writeFileSync(join(local, 'i.tgz'), gzipSync(readFileSync(join(local, 'i.tar')), { level: 1 }));
  daemon.docker('rmi', 'mine:1', 'victim:1');
  daemon.docker('tag', testImage, 'victim:1');
  const { output } = await docker.run('', { image: 'victim:1', load: 'i.tgz', command: '', args: [] });
  assert.equal(output, 'from the archive\n');
  assert.equal(idOf('victim:1'), idOf(testImage));
  const mine = daemon.docker('inspect', '-f', '{{.Image}}', `web-${docker.sandbox.allocId}`);
  assert.equal(daemon.docker('inspect', '-f', '{{.RepoTags}}', mine), '[]');
  writeFileSync(join(local, 'text'), 'not an archive');
  await assert.rejects(docker.begin({ load: 'text' }), /the archive "text" can't be loaded: .*docker save/);
  await docker.end();
  while (daemon.docker('images', '-q', '--no-trunc').includes(mine)) await systemClock.sleep(20);
});

test(
  'output is captured with a TTY, and the log notes when another logging driver is used',
  anyStore,
  async (t) => {
    const docker = new DockerFixture(t, daemon);
    const long = await docker.run('head -c 40000 /dev/zero | tr "\\0" x; echo; echo end', { tty: true });
    assert.equal(long.output, `${'x'.repeat(40_000)}\r\nend\r\n`);
    const elsewhere = { logging: [{ type: 'none' }] };
    const none = await docker.run('echo lost', elsewhere, { taskName: 'quiet' });
    assert.match(none.output, /logging driver sends it elsewhere/);
  },
);

test('a private image requires credentials, is pulled once for concurrent tasks, and is removed after its last task', async (t) => {
  const home = daemon.directory('registry');
  const registry = await startRegistry(home);
  const image = `${registry}/team/app:1`;
  const { username, password } = registryUser;
  const login = ['--config', home];
  /** Returns the digest that the registry has stored. */
  const push = (text: string): string | undefined => {
    const root = daemon.directory(`root-${text}`);
    cpSync(daemon.imageRoot, root, { recursive: true, verbatimSymlinks: true });
    writeFileSync(join(root, 'etc', 'text'), text);
    daemon.import(root, image);
    const output = daemon.docker(...login, 'push', image);
    daemon.docker('rmi', image);
    return /digest: (sha256:\w+)/.exec(output)?.[1];
  };
  daemon.docker(...login, 'login', '-u', username, '-p', password, registry);
  const oldDigest = push('old');
  const gc = { image_delay: '0s' };
  const docker = new DockerFixture(t, daemon, { gc });
  await assert.rejects(
    docker.begin({ image }),
    /pulling 127.0.0.1:5000\/team\/app:1 failed: .*(no basic auth|unauthorized)/,
  );
  const auth = { username, password };
  const says = { network_mode: 'none', command: 'cat', args: ['/etc/text'], image };
  const both = await Promise.all(
    ['one', 'two'].map((taskName) => docker.begin({ ...says, auth }, { taskName })),
  );
  for (const { task } of both) {
    await docker.driver.wait(task.id, never);
    assert.equal(docker.sandbox.output('stdout', task.taskName).toString(), 'old');
  }
  assert.ok(docker.told.includes('Downloading image'));
  // Another namespace does not get it from the cache, by name or by ID, even from a restarted agent.
  const id = daemon.docker('inspect', '-f', '{{.Id}}', image);
  const restarted = openDriver(daemon, docker.sandbox);
  const [first = assert.fail()] = both;
  const reported = { Name: image, ID: id, Digest: oldDigest };
  assert.deepEqual(docker.driver.imageOf?.(first.task.id), reported);
  // The previous release's handles have no digest.
  const upgraded = openDriver(daemon, docker.sandbox);
  const oldHandle = JSON.stringify(first.handle, (key, value) => (key === 'digest' ? undefined : value));
  await upgraded.recover(first.task, JSON.parse(oldHandle));
  assert.deepEqual(upgraded.imageOf?.(first.task.id), reported);
  await upgraded.close?.();
  for (const name of [image, id, id.slice(7, 11)]) {
    const task = docker.sandbox.task(restarted, {
      ...inNamespace('other'),
      config: { ...says, image: name },
    });
    await assert.rejects(restarted.start(task), /pulling .* failed/, name);
  }
  both.push(await docker.begin({ ...says, auth }, inNamespace('other')));
  const pulls = docker.told.length;
  both.push(await docker.begin(says, { taskName: 'cached' }));
  assert.equal(docker.told.length, pulls);
  push('new');
  // Uses the file that `docker login` wrote.
  const knowing = new DockerFixture(t, daemon, { gc, auth: [{ config: join(home, 'config.json') }] });
  const run = async (config: Config): Promise<string> =>
    (await knowing.run('cat /etc/text', { image, ...config }, { taskName: `t${knowing.told.length}` }))
      .output;
  assert.equal(await run({ force_pull: true }), 'new');
  assert.deepEqual(
    docker.driver.imageOf?.(first.task.id),
    reported,
    'the tag has moved, but the task has not',
  );
  for (const { task } of both) await docker.driver.destroy(task.id);
  await knowing.end();
  while (daemon.docker('images', '-q', `${registry}/team/app`) !== '') await systemClock.sleep(20);
  // A locally built image is not in any registry, so it is kept.
  assert.notEqual(daemon.docker('images', '-q', 'serai/test'), '');
});

test(
  'a container adopted from a Nomad client keeps running, and its output is not duplicated',
  anyStore,
  async (t) => {
    const { driver, sandbox } = new DockerFixture(t, daemon);
    const script = 'echo before; while [ ! -e /tmp/go ]; do sleep 0.05; done; echo after; exit 3';
    const id = daemon.docker('run', '-d', '--network=none', testImage, 'sh', '-c', script);
    const task = sandbox.task(driver, { config: { image: testImage } });
    while (daemon.docker('logs', id) === '') await systemClock.sleep(20);
    const handle = adoptedContainer(id, { ...task, atMs: Date.now() });
    assert.equal(await driver.recover(task, handle), true);
    daemon.docker('exec', id, 'touch', '/tmp/go');
    assert.equal((await driver.wait(task.id, never)).exitCode, 3);
    assert.equal(sandbox.output('stdout', task.taskName).toString(), 'after\n');
    await driver.destroy(task.id);
    assert.equal(daemon.docker('ps', '-aq', '--filter', `id=${id}`), '');
  },
);

test('a container with secret variables runs the command line that Docker would have composed', async (t) => {
  const base = daemon.docker('create', 'serai/test:1', 'sh');
  daemon.docker(
    'commit',
    '-c',
    'ENTRYPOINT ["echo", "entry"]',
    '-c',
    'CMD ["echo", "cmd"]',
    base,
    'serai/entry:1',
  );
  daemon.docker('rm', base);
  const docker = new DockerFixture(t, daemon);
  const secret = { env: { KEY: 'a=b\nc' }, secretNames: ['KEY'] };
  let count = 0;
  const run = async (config: Config, setup = {}) => {
    const taskName = `task${count++}`;
    const { task } = await docker.begin(
      { image: 'serai/entry:1', network_mode: 'none', ...config },
      { taskName, ...setup },
    );
    const { exitCode } = await docker.driver.wait(task.id, never);
    const output = (stream: 'stdout' | 'stderr'): string =>
      docker.sandbox.output(stream, taskName).toString();
    return [exitCode, output('stdout'), output('stderr')];
  };
  const args = ['echo', 'args'];
  for (const config of [
    {},
    { args },
    { entrypoint: ['echo'] },
    { entrypoint: [] },
    { entrypoint: [''], args },
  ])
    assert.deepEqual(...(await Promise.all([run(config, secret), run(config)])), JSON.stringify(config));
  const prints = { entrypoint: ['sh', '-c', 'echo "$KEY"'], readonly_rootfs: true };
  assert.deepEqual(await run(prints, secret), [0, 'a=b\nc\n', '']);
  const missing = [127, '', 'serai: absent: not found in the container\n'];
  assert.deepEqual(await run({ entrypoint: ['absent'] }, secret), missing);
});

test('the daemon loads only the changed layers of a pushed image, and gets all if it lacks others', async (t) => {
  assert.equal(await checkPartialLoads(t, daemon), true);
});

if (!isClassic()) {
  test('the containerd store exports a private image of another architecture', (t) =>
    checkForeignPlatform(t, daemon));
  test('an image keeps its settings if the containerd store has skipped a layer', (t) =>
    checkSkippedLayer(t, daemon));
}
