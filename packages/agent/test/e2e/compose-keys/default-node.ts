// SPDX-License-Identifier: MPL-2.0
// Mounts, private images and builds of tenants' projects on a default node. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ComposeMachine } from '../stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { withPlugins } from './peer.ts';

const base = {
  image: 'serai/test:1',
  init: true,
  restart: 'always',
  command: 'sleep 999',
  deploy: { update_config: { monitor: '200ms' } },
};

/** Creates a namespace with a tenant, and the directory of its projects. */
async function deployer(machine: ComposeMachine, namespace: string) {
  const cwd = join(machine.directory, namespace);
  const env = await machine.tenant(namespace, 'shop*');
  const write = (files: Readonly<Record<string, string>>): void => {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(cwd, name)), { recursive: true });
      writeFileSync(join(cwd, name), text, 'latin1');
    }
  };
  const container = (service: string): string => machine.daemon.docker('ps', '-lqf', `name=^${service}-`);
  return {
    cwd,
    env,
    write,
    container,
    define: (services: object, top: object = {}) =>
      write({ 'compose.yaml': JSON.stringify({ name: 'shop', services, ...top }) }),
    compose: (line: string, more: object = {}) =>
      machine.ok(`compose ${line}`, { cwd, env: { ...env, ...more } }),
    sh: (service: string, script: string) =>
      machine.daemon.docker('exec', container(service), 'sh', '-c', script),
  };
}

const media = { volumes: { media: { name: 'media' } } };

export async function checkWritableMounts(machine: ComposeMachine): Promise<void> {
  const { cwd, write, define, compose, sh, container } = await deployer(machine, 'mounts');
  write({ 'data/conf': 'one\n', 'data/rows': 'local\n', 'app.ini': 'one\n', start: 'exec sleep $TIME\n' });
  chmodSync(join(cwd, 'start'), 0o755);
  const zones = ['/etc/localtime:/etc/localtime:ro', '/usr/share/zoneinfo/Nowhere:/etc/timezone:ro'];
  const volumes = ['./data:/data', './app.ini:/app.ini', './start:/start:ro', 'media:/media', ...zones];
  // The script has no #! line, and the limit is more than any node has.
  define(
    { writer: { ...base, command: '/start', environment: { TIME: 999 }, mem_limit: '9000g', volumes } },
    media,
  );
  await compose('up');
  if (existsSync('/etc/localtime'))
    assert.equal(sh('writer', 'busybox base64 -w0 /etc/localtime'), readFileSync('/etc/localtime', 'base64'));
  sh('writer', 'echo live >>/data/rows && echo shared >/media/file');
  write({ 'data/conf': 'two\n', 'data/rows': 'tried\n', 'app.ini': 'two\n' });
  await assert.rejects(
    compose('up'),
    /your changes to rows in \/data conflict.*previous release is serving|previous release is serving.*your changes to rows in \/data conflict/s,
  );
  assert.equal(sh('writer', 'echo $(cat /data/conf /data/rows /app.ini)'), 'one local live one');
  write({ 'data/rows': 'local\n' });
  await compose('up');
  assert.equal(
    sh('writer', 'echo own >>/app.ini; echo $(cat /data/conf /data/rows /app.ini)'),
    'two local live two own',
  );

  // Another checkout, with another umask and without the data.
  const before = container('writer');
  rmSync(join(cwd, 'data'), { recursive: true });
  chmodSync(join(cwd, 'start'), 0o775);
  await compose('up');
  assert.equal(container('writer'), before);

  // The image has /tmp, which belongs to root.
  write({ 'empty/.gitkeep': '' });
  chownSync(join(cwd, 'empty'), 1000, 1000);
  define(
    { sharer: { ...base, user: '1000', volumes: ['media:/media:ro', './empty:/tmp', './missing:/missing'] } },
    media,
  );
  await compose('up -p shop2');
  assert.equal(sh('sharer', 'busybox ls -A /tmp; busybox find /local -name seed'), '');
  assert.equal(sh('sharer', 'touch /tmp/a /missing/a && echo written'), 'written');
  assert.match(await compose('down -purge'), /Kept host volume mounts\/shared\.media/);
  assert.equal(sh('sharer', 'cat /media/file'), 'shared');
  assert.match(await compose('down -purge -p shop2'), /Deleted host volume mounts\/shared\.media/);
}

export async function checkDeclaredMounts(machine: ComposeMachine): Promise<void> {
  const { write, define, compose, sh } = await deployer(machine, 'declared');
  const late = { type: 'bind', source: './late', target: '/late' };
  const site = { type: 'bind', source: './site', target: '/site', 'x-serai-mount': 'files' };
  define({ cms: { ...base, volumes: [site, late] } });
  write({ 'site/page': 'one\n', 'site/count': '0\n' });
  await compose('up');
  sh('cms', 'echo 9 >/site/count; echo own >/late/own');

  write({ 'site/page': 'two\n', 'site/logo.png': '\0', 'late/conf': 'late\n' });
  await assert.rejects(compose('up'), /late may have this machine's data/);
  define({ cms: { ...base, volumes: [site, { ...late, 'x-serai-mount': 'files' }] } });
  await compose('up');
  assert.equal(sh('cms', 'echo $(cat /site/page /site/count /late/*)'), 'two 9 late own');
  await assert.rejects(
    compose('run -i=false -volume-access=ro cms touch /site/run'),
    /Read-only file system/,
  );
}

export async function checkPrivateInputs(machine: ComposeMachine): Promise<void> {
  const { daemon } = machine;
  const { write, define, compose, sh, container } = await deployer(machine, 'private');
  const users = machine.file('htpasswd', 'me:$2b$04$PPDnqbLNOJbUlCloFLtJHegI1jWr4xQUrJgYbGX4SItAXYa36Q8T2\n');
  const config = {
    version: 0.1,
    storage: { inmemory: {} },
    http: { addr: '127.0.0.1:5002' },
    auth: { htpasswd: { realm: 'test', path: users } },
  };
  using _registry = spawn('docker-registry', ['serve', machine.file('private.yml', JSON.stringify(config))], {
    stdio: 'ignore',
  });
  const image = '127.0.0.1:5002/private:1';
  const DOCKER_CONFIG = withPlugins(machine, 'private');
  await eventually('the registry', waitTimeoutMs, async () =>
    daemon.docker('--config', DOCKER_CONFIG, 'login', '-u', 'me', '-p', 'secret', '127.0.0.1:5002'),
  );
  daemon.import(daemon.imageRoot, image, ['private']);
  daemon.docker('--config', DOCKER_CONFIG, 'push', image);
  daemon.docker('rmi', image);
  write({ key: 'file\n', '.env': 'TOKEN=variable' });
  const step = 'RUN --mount=type=secret,id=renamed --mount=type=secret,id=token cat /run/secrets/* >/built';
  const build = {
    dockerfile_inline: `FROM serai/test:1\n${step}`,
    secrets: ['token', { source: 'key', target: 'renamed' }],
    no_cache_filter: ['none'],
  };
  const secrets = { key: { file: 'key' }, token: { environment: 'TOKEN' } };
  define({ pulled: { ...base, image }, baked: { ...base, image: undefined, build } }, { secrets });
  assert.doesNotMatch(await compose('up', { DOCKER_CONFIG }), /left out/);
  assert.equal(sh('baked', 'cat /built'), 'file\nvariable');
  assert.doesNotMatch(daemon.docker('inspect', container('baked')), /com\.docker\.compose/);

  // A colleague has neither the login nor Compose.
  const before = container('pulled');
  rmSync(join(DOCKER_CONFIG, 'config.json'));
  rmSync(join(DOCKER_CONFIG, 'cli-plugins/docker-compose'));
  write({ key: 'other\n' });
  define(
    { pulled: { ...base, image }, baked: { ...base, image: undefined, build: { ...build, no_cache: true } } },
    { secrets },
  );
  await compose('up', { DOCKER_CONFIG });
  assert.deepEqual([sh('baked', 'cat /built'), container('pulled')], ['other\nvariable', before]);

  await assert.rejects(compose('up -pull', { DOCKER_CONFIG }), /no basic auth credentials/);

  const other = await deployer(machine, 'other');
  other.define({ denied: { ...base, image } });
  await assert.rejects(other.compose('up'), /no basic auth credentials/);
}

export async function checkHooks(machine: ComposeMachine): Promise<void> {
  const { define, compose, sh } = await deployer(machine, 'hooks');
  const up = (hook: object, more: object = {}): Promise<string> => {
    define({ hooked: { ...base, user: '1000', environment: { A: 'service' }, post_start: [hook], ...more } });
    return compose('up', { PW: 'hunter2' });
  };
  const command = 'sh -c "sleep 1; echo $$(id -u) $$A >/seen"';
  await assert.rejects(up({ command }, { domainname: 'x' }), /hooked: "domainname" is not supported/);
  await assert.rejects(up({ command, privileged: true }), /allow_privileged = true/);

  await up({ command, user: '0', environment: { A: '${PW}' } });
  assert.equal(sh('hooked', 'cat /seen'), '0 hunter2');
  await assert.rejects(up({ command: 'sh -c "exit 3"' }), /post_start command "sh" exited with code 3/);
}

export async function checkFullNode(machine: ComposeMachine): Promise<void> {
  const { define, compose, sh } = await deployer(machine, 'full');
  const { MemoryMB } = JSON.parse(await machine.ok('node status -self -json')).NodeResources.Memory;
  const large = { ...base, mem_reservation: `${Math.ceil(MemoryMB / 2) + 1}m` };
  define({ large });
  await compose('up');
  define({ large: { ...large, hostname: 'second' } });
  assert.match(await compose('up'), /large: stops before it is replaced/);
  assert.equal(sh('large', 'busybox hostname'), 'second');
  define({ large: { ...large, ports: ['80:80'] } });
  await assert.rejects(compose('up'), /the ingress holds ports 80 and 443/);
}
