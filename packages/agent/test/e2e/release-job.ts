// SPDX-License-Identifier: MPL-2.0
// Releases a job with a database, a migration and a web server on a plain "serai up", as two tenants, with a real Docker
// daemon and registry. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { DockerDaemon } from '../integration/docker/docker-box.ts';
import { registryUser, startRegistry } from '../integration/docker/registry.ts';
import { eventually, type Result, runProgram, waitTimeoutMs } from './stage/program.ts';

const address = '10.77.0.1';
const daemon = await DockerDaemon.start();
const home = daemon.directory('work');
for (const path of ['/run/netns', '/var/lib/cni', home]) {
  mkdirSync(path, { recursive: true });
  if (path !== home) execFileSync('mount', ['-t', 'tmpfs', 'serai-docker', path]);
}
const links = `link add eth0 type bridge\naddr add ${address}/24 dev eth0\nlink set eth0 up\nroute add default dev eth0\n`;
execFileSync('ip', ['-batch', '-'], { input: links });
const registry = await startRegistry(daemon.directory('registry'));

type Env = Readonly<Record<string, string>>;

/** Runs a command as the operator, unless `env` has a token. `more` are arguments with spaces. */
const serai = (env: Env, line: string, ...more: readonly string[]): Promise<Result> =>
  runProgram([...line.split(' '), ...more], {
    cwd: home,
    env: { HOME: home, DOCKER_HOST: daemon.endpoint, ...env },
  });

async function ok(env: Env, line: string, ...more: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await serai(env, line, ...more);
  assert.equal(code, 0, `serai ${line}:\n${stdout}${stderr}`);
  return stdout;
}

async function fails(env: Env, pattern: RegExp, line: string, ...more: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await serai(env, line, ...more);
  assert.deepEqual([code, pattern.test(stdout + stderr)], [1, true], `serai ${line}:\n${stdout}${stderr}`);
}

after(async () => {
  await serai({}, 'down');
  await daemon.stop();
});

/** Builds an image by running a script in the test image. */
function build(name: string, script: string, ...changes: readonly string[]): void {
  daemon.docker('run', '--name=build', '--network=none', 'serai/test:1', 'sh', '-c', script);
  daemon.docker('commit', ...changes.flatMap((change) => ['--change', change]), 'build', name);
  daemon.docker('rm', 'build');
}

/** Moves the registry's tag to a release that the node does not have. */
function publish(release: number): void {
  const image = `${registry}/app:stable`;
  const config = ['--config', daemon.directory('registry')];
  build(image, `echo ${release} >/etc/release`, 'VOLUME /cache');
  daemon.docker(...config, 'login', '-u', registryUser.username, '-p', registryUser.password, registry);
  daemon.docker(...config, 'push', '-q', image);
  daemon.docker('rmi', image);
}

const task = (name: string, image: string, script: string, more = ''): string => `task "${name}" {
  driver       = "docker"
  kill_timeout = "100ms"
  config {
    image = "${registry}/${image}"
    args  = ["sh", "-c", ${script}]
    auth {
      username = "${registryUser.username}"
      password = "${registryUser.password}"
    }
  }
  resources {
    cpu        = 20
    memory     = 16
    memory_max = -1
  }
  ${more}
}`;

const mountsData = 'user = "1000"\nvolume_mount {\nvolume = "data"\ndestination = "/data"\n}';
const serves = 'cat /etc/release >>/cache/starts; exec busybox nc -ll -p 80 -e cat /cache/starts';
const job = `
variable "tag" { default = "stable" }
variable "migration" { default = "echo migrated" }
variable "port" { default = 18080 }

job "shop" {
  update {
    pin_images       = true
    min_healthy_time = "500ms"
  }
  group "web" {
    keep_image_volumes = true
    depends_on "migrate" { condition = "completed" }
    network {
      mode = "cluster"
      port "http" {
        static       = var.port
        to           = 80
        host_network = "loopback"
      }
    }
    ${task('web', 'app:${var.tag}', JSON.stringify(serves))}
  }
  group "migrate" {
    run = "once"
    depends_on "db" {}
    ${task('migrate', 'app:${var.tag}', 'var.migration')}
  }
  group "db" {
    volume "data" {
      type   = "host"
      source = "data"
      create = true
    }
    ${task('db', 'db:local', '"echo $NOMAD_NAMESPACE >>/data/rows; exec sleep 999"', mountsData)}
  }
}`;

async function tenant(namespace: string): Promise<Env> {
  writeFileSync(join(home, 'policy.hcl'), `namespace "${namespace}" { policy = "write" }`);
  await ok({}, `namespace apply ${namespace}`);
  await ok({}, `acl policy apply ${namespace} policy.hcl`);
  const { SecretID } = JSON.parse(await ok({}, `acl token create -policy=${namespace} -json`));
  return { NOMAD_NAMESPACE: namespace, NOMAD_TOKEN: SecretID };
}

async function answerOf(host: string): Promise<string> {
  let text = '';
  const socket = connect(18_080, host).on('error', () => {});
  socket.on('data', (data) => {
    text += data.toString();
  });
  await new Promise((resolve) => socket.once('close', resolve));
  return text;
}

/** Waits until the web server lists these releases as those that it has started with. */
const hasStarted = (...releases: readonly number[]): Promise<boolean> =>
  eventually(`the web server has started as ${releases}`, waitTimeoutMs, async () => {
    assert.equal(await answerOf('127.0.0.1'), releases.map((release) => `${release}\n`).join(''));
    return true;
  });

async function releases(a: Env): Promise<void> {
  assert.doesNotMatch(await ok(a, 'job run shop.nomad.hcl'), /oversubscription/);
  await hasStarted(1);
  assert.equal(await answerOf(address), '', 'the port is closed on other addresses');
  const container = daemon.docker('ps', '--filter=name=web-', '--format={{.Names}}');
  assert.equal(daemon.docker('inspect', '--format={{.HostConfig.Memory}}', container), '0');

  publish(2);
  await ok(a, `alloc stop ${container.slice('web-'.length)}`);
  await hasStarted(1, 1);
  await fails(a, /Failed to pull image "\S+app:typo"/, 'job run -var tag=typo shop.nomad.hcl');
  const broken = 'migration=echo no such column >&2; exit 3';
  await fails(
    a,
    /Last stderr of task "migrate".*\n +no such column/,
    'job run -var',
    broken,
    'shop.nomad.hcl',
  );
  await hasStarted(1, 1);
  await ok(a, 'job run -pull shop.nomad.hcl');
  await hasStarted(1, 1, 2);
}

async function volumes(a: Env, b: Env): Promise<void> {
  await fails(a, /allows one writer/, 'job scale shop db 2');
  await ok(b, 'job run -var port=18081 shop.nomad.hcl');
  const script = 'cat /data/seed /data/rows; touch /data/more || exit 7';
  const runs = await Promise.all(
    [a, b].map((env) => serai(env, 'job run-task -group=db shop sh -c', script)),
  );
  assert.deepEqual(
    runs.map(({ code, stdout }) => [code, stdout]),
    [
      [7, 'seed\na\n'],
      [7, 'seed\nb\n'],
    ],
  );
  writeFileSync(
    join(home, 'foreign.nomad.hcl'),
    job.replace(/source = "data"\s+create = true/, 'source = "a/data"'),
  );
  await fails(b, /Permission denied/, 'job run foreign.nomad.hcl');
}

async function hostAccess(a: Env): Promise<void> {
  const write = (option: string): void => {
    const text = task('t', 'db:local', '"exit 0"').replace('config {', `config {\n${option}`);
    writeFileSync(join(home, 'plain.nomad.hcl'), `job "plain" {\ntype = "batch"\n${text}\n}`);
  };
  for (const [option, description] of Object.entries({
    'privileged = true': 'privileged',
    'pid_mode = "host"': 'pid_mode',
    'network_mode = "host"': 'network_mode',
    'cap_add = ["sys_admin"]': 'cap_add',
    [`volumes = ["${home}/data:/agent"]`]: 'the host path',
  })) {
    write(option);
    await fails(
      a,
      new RegExp(`asks for ${description} .*which no client allows`),
      'job run -detach plain.nomad.hcl',
    );
  }
  write('');
  await ok(a, 'job run -detach plain.nomad.hcl');
  await eventually('only the plain container has run', waitTimeoutMs, async () => {
    const allocs = JSON.parse(await ok(a, 'job allocs -json plain'));
    assert.partialDeepStrictEqual(allocs, [{ JobVersion: 0, ClientStatus: 'complete' }]);
    return true;
  });
}

test('a release pulls, migrates and replaces in order, and a failed one leaves the old one serving', async (t) => {
  // This image is in no registry, and its directory belongs to the task's user.
  build(`${registry}/db:local`, 'busybox mkdir /data; echo seed >/data/seed; busybox chown 1000 /data');
  publish(1);
  writeFileSync(join(home, 'shop.nomad.hcl'), job);
  await ok({}, `up -data-dir=${join(home, 'data')}`);
  try {
    const a = await tenant('a');
    const b = await tenant('b');
    await releases(a);
    await volumes(a, b);
    await t.test("a tenant's container runs only without access to the host", () => hostAccess(a));
  } catch (error) {
    process.stderr.write(readFileSync(join(home, 'data/log/serai.log'), 'utf8').slice(-20_000));
    throw error;
  }
});
