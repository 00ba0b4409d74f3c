// SPDX-License-Identifier: MPL-2.0
// Tests the Docker driver with Podman's socket. Runs inside the sandbox.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { systemClock } from '#base';
import type { PushedImages } from '#drivers';
import { BlobFiles } from '#images';
import { digestOf, mockImage } from '../../../src/testing/mock-image.ts';
import { boxHome, makeRoot } from './docker-box.ts';
import { DockerFixture, never, openDriver } from './docker-fixture.ts';
import { checkPartialLoads } from './partial-load.ts';

const home = boxHome();
const socket = join(home, 'podman.sock');
const podman = { endpoint: `unix://${socket}` };

function startPodman(): void {
  const config = join(home, 'containers.conf');
  writeFileSync(
    config,
    // This test may not raise limits, and runs without systemd.
    '[containers]\ndefault_ulimits = ["nofile=1024:1024", "nproc=4096:4096"]\n[engine]\ncgroup_manager = "cgroupfs"\n',
  );
  const environment = { ...process.env, CONTAINERS_CONF: config };
  const flags = ['--root', join(home, 'data'), '--runroot', join(home, 'run'), '--runtime', 'runc'];
  const root = join(home, 'image');
  makeRoot(root);
  const archive = join(home, 'image.tar');
  execFileSync('tar', ['-C', root, '-cf', archive, '.']);
  execFileSync('podman', [...flags, 'import', '-q', archive, 'docker.io/serai/test:1'], {
    env: environment,
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const service = spawn('podman', [...flags, 'system', 'service', '--time=0', podman.endpoint], {
    env: environment,
    stdio: 'ignore',
  });
  service.unref();
  after(() => void service.kill());
}

mkdirSync(home, { recursive: true });
startPodman();
for (let tries = 0; !existsSync(socket) && tries < 3000; tries++) await systemClock.sleep(20);

test('podman: is detected, and supports output, exit codes, exec, stop and recovery', async (t) => {
  // Podman's helper process for an exec session lingers for five minutes.
  t.after(() => {
    for (const pid of docker.sandbox.supervisorsLeft()) process.kill(pid, 'SIGKILL');
  });
  const docker = new DockerFixture(t, podman);
  const { health, attributes } = await docker.driver.fingerprint(never);
  assert.equal(health, 'healthy');
  assert.equal(attributes['driver.docker.engine'], 'podman');

  const { exitCode, output } = await docker.run(
    'echo $KEY; echo two >&2; exit 3',
    {},
    { env: { KEY: 'one' }, secretNames: ['KEY'] },
  );
  assert.deepEqual([exitCode, output], [3, 'one\n']);
  assert.equal(docker.sandbox.output('stderr').toString(), 'two\n');

  const runs = 'trap "exit 7" TERM; echo ready; while :; do sleep 0.05; done';
  const { task, handle } = await docker.begin({ network_mode: 'none', command: 'sh', args: ['-c', runs] });
  const session = await docker.driver.exec(task.id, { ...task, command: ['cat'] });
  let text = '';
  session.stdout.on('data', (data: Buffer) => {
    text += data.toString();
  });
  session.stdin.end('beside');
  assert.equal((await session.wait()).exitCode, 0);
  assert.equal(text, 'beside');

  const next = openDriver(podman, docker.sandbox);
  assert.equal(await next.recover(task, handle), true);
  await next.stop(task.id, { signal: '', timeoutMs: 60_000 });
  assert.equal((await next.wait(task.id, never)).exitCode, 7);
  assert.equal((await docker.driver.wait(task.id, never)).exitCode, 7);
  await assert.rejects(docker.begin({ command: '/no/such/program' }), { code: 'invalid' });
});

test('podman: the network holder comes from an archive, and a comma in a mount is rejected', async (t) => {
  const docker = new DockerFixture(t, podman);
  const mount = [{ type: 'tmpfs', target: `/x,type=bind,source=${home}` }];
  await assert.rejects(docker.begin({ command: 'ls', mount }), /contains a comma/);
  const { allocId } = docker.sandbox;
  const network = await docker.driver.namespaces?.create({ allocId, hostname: 'pod' });
  assert.ok(network);
  await docker.driver.namespaces?.destroy(allocId, network);
});

test('podman: a pushed image is loaded once, also if it shares a layer with another image', async (t) => {
  const layer = readFileSync(join(home, 'image.tar'));
  const { id, config } = mockImage([layer], {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
  });
  const files = new BlobFiles(join(home, 'images'));
  for (const blob of [config, layer])
    await files.write({ namespace: 'default', digest: digestOf(blob) }, Readable.from([gzipSync(blob)]));
  const image = { namespace: 'default', digest: id };
  const pushedImages: PushedImages = {
    withArchive: async (_, load) => load(files.archive(image, await files.config(image))),
  };
  const docker = new DockerFixture(t, { ...podman, pushedImages });
  for (const taskName of ['first', 'second'])
    assert.equal(
      (await docker.run('echo pushed', { image: `serai.invalid/web:1@${id}` }, { taskName })).output,
      'pushed\n',
    );
  assert.equal(docker.told.filter((message) => message === 'Loading image').length, 1);
});

test('podman: a pushed image is complete although only its changed layers are offered first', async (t) => {
  await checkPartialLoads(t, { ...podman, imageRoot: join(home, 'image') });
});
