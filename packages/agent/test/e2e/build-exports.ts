// SPDX-License-Identifier: MPL-2.0
// Builds and pushes with Docker's containerd store, and counts what is exported. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { globSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { ComposeMachine } from './stage/compose-machine.ts';
import { peerProgram } from './stage/peers.ts';

const bulkBytes = 2_000_000;

/** Runs the scenario in the namespace `exports`. */
export async function checkBuildExports(machine: ComposeMachine): Promise<void> {
  const cwd = join(machine.directory, 'exports');
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'bulk'), randomBytes(bulkBytes));
  machine.file('exports/Dockerfile', 'FROM serai/test:1\nCOPY bulk /bulk\nCOPY code /code\n');
  // A comma and a quote are special in the value of `--output`.
  const caches = join(machine.directory, 'caches, "mine"');
  const compose = peerProgram('docker-compose');
  const PATH = [process.env['PATH'], ...(compose ? [dirname(compose)] : [])].join(':');
  const options = {
    cwd,
    env: { ...(await machine.tenant('exports', 'shop')), XDG_CACHE_HOME: caches, PATH },
  };
  const root = join(caches, 'serai/builds');
  const blobs = () =>
    globSync('*/blobs/sha256/*', { cwd: root }).map((path) => {
      const { size, ino, mtimeMs } = statSync(join(root, path));
      return { path: join(root, path), size, identity: `${ino} ${mtimeMs}` };
    });
  const saves = (): string => {
    const period = ['--since=0', `--until=${new Date().toISOString()}`];
    return machine.daemon.docker('events', ...period, '--filter=event=save', '--format={{.TimeNano}}');
  };
  const build = (code: string, more = ''): Promise<string> => {
    machine.file('exports/code', code);
    machine.file('exports/compose.yaml', `name: shop\nservices:\n  web: { build: { context: . ${more}} }\n`);
    return machine.ok('compose build', options);
  };

  const earlierSaves = saves();
  await build('first');
  // With labels, Docker Compose and `buildx bake` build it if they are installed.
  for (const more of ['', ', labels: { a: b } ']) {
    const before = blobs();
    const output = await build(`changed${more}`, more);
    assert.equal(output.includes('bake definitions'), Boolean(more && compose), output);
    const written = blobs().filter(({ identity }) => !before.some((old) => old.identity === identity));
    const writtenBytes = written.reduce((sum, { size }) => sum + size, 0);
    assert.ok(writtenBytes > 0 && writtenBytes < bulkBytes / 100, `${writtenBytes} bytes were exported`);
    assert.equal(blobs().length, before.length, 'the blobs of the earlier build are deleted');
  }
  await Promise.all([build('twice'), build('twice')]);
  assert.equal(readdirSync(root).length, 1);
  assert.ok(
    saves()
      .split('\n')
      .every((time) => earlierSaves.includes(time)),
    'nothing was saved in full',
  );

  // Another namespace needs the layer that a power cut has damaged.
  const bulk =
    blobs().find(({ size }) => size > bulkBytes && size < bulkBytes * 1.01) ?? assert.fail('no layer');
  writeFileSync(bulk.path, Buffer.alloc(bulk.size));
  Object.assign(options.env, await machine.tenant('exports-2', 'shop'));
  await build('damaged');
  assert.ok(!blobs().some(({ path }) => path === bulk.path));
  assert.match(await machine.ok('image list', options), /shop\/web/);
}
