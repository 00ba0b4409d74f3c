// SPDX-License-Identifier: MPL-2.0
// Images of which Docker's containerd store has pulled only a part.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { gzipSync } from 'node:zlib';
import { imageUserId, isLocalOnly, needsOwnLogin, pullImage, pushLocalImage, tarFile } from '#images';
import { dockerNode, scene } from '../../conformance/images/scene.ts';
import type { DockerDaemon } from './docker-box.ts';
import { DockerFixture, never } from './docker-fixture.ts';
import { registryUser, startRegistry } from './registry.ts';

async function logIn(t: TestContext, daemon: DockerDaemon, port: number): Promise<string> {
  const registry = await startRegistry(daemon.directory(`registry-${port}`), port);
  daemon.docker('login', '-u', registryUser.username, '-p', registryUser.password, registry);
  t.after(() => daemon.docker('logout', registry));
  return registry;
}

/** Pushes a private image with two platforms, of which the store has only the one that this machine can't run. */
export async function checkForeignPlatform(t: TestContext, daemon: DockerDaemon): Promise<void> {
  const name = `${await logIn(t, daemon, 5001)}/both:1`;
  const context = daemon.directory('both');
  mkdirSync(context);
  writeFileSync(
    join(context, 'Dockerfile'),
    'FROM scratch\nARG TARGETARCH\nCOPY Dockerfile /$TARGETARCH\nUSER 7:8',
  );
  daemon.docker('build', '--platform=linux/amd64,linux/arm64', '--push', '-t', name, context);
  daemon.docker('rmi', name);
  daemon.docker('builder', 'prune', '-af');

  const platform = process.arch === 'x64' ? 'linux/arm64' : 'linux/amd64';
  const options = { env: { ...process.env, DOCKER_HOST: daemon.endpoint }, signal: never };
  assert.equal(await needsOwnLogin('docker', name, options), true);
  await using pulled = await pullImage(name, platform, options);
  const { shop, cluster } = await scene(t);
  await cluster.addNode({ Attributes: dockerNode('arm64') });
  const { image } = await pushLocalImage(pulled.id, { ...options, client: shop.client, name: 'both' });
  assert.equal(image.Platform, platform);
  assert.equal(await isLocalOnly(pulled, options), false);
  assert.equal(await imageUserId(pulled.id, '', options), 7);
}

/** Runs pulled images whose layer the store already has in another compression. */
export async function checkSkippedLayer(t: TestContext, daemon: DockerDaemon): Promise<void> {
  const registry = await logIn(t, daemon, 5002);
  const shell = execFileSync('tar', ['-C', daemon.imageRoot, '-c', '.'], { maxBuffer: 64 * 1024 * 1024 });
  const layer = Buffer.concat([tarFile('skipped', Buffer.from('layer')), shell]);
  const path = daemon.directory('layer.gz');
  const changes = { command: 'CMD ["echo", "started"]', volume: 'VOLUME /data' };
  writeFileSync(path, gzipSync(layer, { level: 1 }));
  for (const [name, change] of Object.entries(changes)) {
    daemon.docker('import', '--change', change, path, `${registry}/${name}:1`);
    daemon.docker('push', `${registry}/${name}:1`);
    daemon.docker('rmi', `${registry}/${name}:1`);
  }
  writeFileSync(path, gzipSync(layer, { level: 2 }));
  daemon.docker('import', path, 'serai/recompressed:1');

  const docker = new DockerFixture(t, daemon);
  const leftovers = (): string[] => [daemon.docker('ps', '-aq'), daemon.docker('volume', 'ls', '-q')];
  const before = leftovers();
  const config = docker.driver.parseConfig({ image: `${registry}/volume:1`, auth: [registryUser] });
  const request = {
    namespace: 'default',
    jobId: 'example',
    pinnedImage: '',
    refreshes: false,
    signal: never,
  };
  const pulled = await docker.driver.pullImage?.({ ...request, config });
  assert.deepEqual([pulled?.volumes, pulled?.command], [['/data'], undefined]);
  assert.deepEqual(leftovers(), before);

  const { task } = await docker.begin(
    { image: `${registry}/command:1`, auth: [registryUser], network_mode: 'none' },
    { env: { KEY: 'secret' }, secretNames: ['KEY'] },
  );
  await docker.driver.wait(task.id, never);
  assert.equal(String(docker.sandbox.output('stdout', task.taskName)), 'started\n');
}
