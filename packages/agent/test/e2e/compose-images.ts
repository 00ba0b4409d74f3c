// SPDX-License-Identifier: MPL-2.0
// Releases a built, a local-only and a registry's image, and asks Docker what runs. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

const remote = '127.0.0.1:5001/remote';
const base =
  'init: true, restart: always, command: sleep 999, deploy: { update_config: { monitor: 200ms, order: stop-first } }';
const compose = `
name: shop
services:
  built: { ${base}, build: . }
  mine: { ${base}, image: "mine:1" }
  remote: { ${base}, image: "${remote}" }
`;

/** Runs the scenario in the namespace `images`. */
export async function checkImageIdentity(machine: ComposeMachine): Promise<void> {
  const docker = (...args: string[]): string => machine.daemon.docker(...args).trim();
  const cwd = join(machine.directory, 'images');
  mkdirSync(cwd);
  machine.file('images/compose.yaml', compose);
  machine.file('images/Dockerfile', 'FROM serai/test:1\nARG V=built\nENV V=$V\n');
  const tenant = { cwd, env: await machine.tenant('images', 'shop') };
  const build = (tag: string, version: string): string =>
    docker('build', '-q', '--no-cache', `--build-arg=V=${version}`, '-t', tag, cwd);
  const containers = (): string[] =>
    ['built', 'remote', 'mine'].map((name) => docker('ps', '-qf', `name=^${name}-`));
  const versions = (): string[] => containers().map((id) => docker('exec', id, 'sh', '-c', 'echo $V'));

  const config = 'version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "127.0.0.1:5001" }';
  using registry = spawn('docker-registry', ['serve', machine.file('registry.yml', config)], {
    stdio: 'ignore',
  });
  build(remote, 'remote');
  await eventually('the registry', waitTimeoutMs, async () => docker('push', remote));
  docker('rmi', remote);
  build('mine:1', 'one');
  await machine.ok('compose up', tenant);
  assert.deepEqual(versions(), ['built', 'remote', 'one']);
  const first = containers();

  registry.kill();
  await once(registry, 'exit');
  // The next build takes this one from the cache, with its later date.
  const buildId = (): string => docker('images', '-q', 'serai-build/shop/built');
  const earlier = buildId();
  docker('build', '--no-cache', cwd);
  build('mine:1', 'two');
  assert.match(await machine.ok('compose up', tenant), /remote: keeps its current image\. Failed to pull/);
  assert.notEqual(buildId(), earlier);
  assert.deepEqual(versions(), ['built', 'remote', 'two']);
  const second = containers();
  assert.deepEqual(second.slice(0, 2), first.slice(0, 2));

  build('mine:1', 'two');
  await machine.ok('compose up', tenant);
  build('mine', 'latest');
  assert.match(await machine.ok('image push mine', tenant), /Pushed mine:latest/);
  docker('rmi', 'mine:1');
  await machine.ok('compose up', tenant);
  const asked = await machine.serai('compose up -pull', tenant);
  assert.deepEqual([asked.code, /Failed to pull/.test(asked.stdout + asked.stderr)], [1, true]);
  const pulled = await machine.serai('compose pull remote', tenant);
  assert.deepEqual([pulled.code, /Failed to pull/.test(pulled.stderr)], [1, true]);
  await machine.ok('compose up', tenant);
  assert.deepEqual(containers(), second);
  assert.equal(docker('images', '-q', 'serai-build'), '');

  // The containerd store deletes an image when a build takes its last tag.
  build('mine:1', 'three');
  await machine.ok('compose up', tenant);
  build('mine:1', 'unreleased');
  docker('kill', containers()[2] ?? '');
  assert.deepEqual(await eventually('the restart', waitTimeoutMs, versions), ['built', 'remote', 'three']);
  await machine.ok('compose down -purge', tenant);
}
