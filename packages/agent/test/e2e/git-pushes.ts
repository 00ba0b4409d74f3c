// SPDX-License-Identifier: MPL-2.0
// Ten pushes to a project that a node builds, under continuous requests. Runs inside the test sandbox.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '#base';
import { ComposeMachine } from './stage/compose-machine.ts';
import { serveGit } from './stage/git-server.ts';
import { GitShop, gitLogin } from './stage/git-shop.ts';

mkdirSync('/run/serai-builds', { recursive: true });
execFileSync('mount', ['-t', 'tmpfs', 'serai-builds', '/run/serai-builds']);
const machine = await ComposeMachine.start({ isDefault: true });
const server = await serveGit(machine.directory, { host: '127.0.0.1', login: gitLogin });
const traffic = new AbortController();
after(async () => {
  traffic.abort();
  server.close();
  await machine.stop();
});

const compose = `x-app: &app
  build: { context: ., args: { KEY: "\${KEY:?}" } }
  init: true
  deploy: { update_config: { monitor: 1s } }
services:
  migrate: { <<: *app, command: /busybox sh /app/migrate }
  web:
    <<: *app
    command: /busybox httpd -f -p 80 -h /app
    restart: always
    depends_on: { migrate: { condition: service_completed_successfully } }
    healthcheck: { test: [CMD, /busybox, wget, -qO-, "http://127.0.0.1"], interval: 1s }
    labels:
      - traefik.enable=true
      - traefik.http.routers.web.rule=Host(\`dev.test\`)
      - traefik.http.routers.web.entrypoints=web
      - traefik.http.services.web.loadbalancer.server.port=80`;
const dockerfile = (script = 'echo key is $KEY'): string =>
  `FROM scratch\nCOPY busybox /\nARG KEY\nRUN ["/busybox", "sh", "-c", "${script}"]\nCOPY app /app\n`;

const shop = new GitShop(machine, 'dev');
const push = (version: string, files = {}): string =>
  shop.push(version, {
    Dockerfile: dockerfile(),
    'app/migrate': 'true',
    'app/index.html': version,
    ...files,
  });
const sync = async (): Promise<number | null> => (await machine.serai('git sync dev')).code;
const restart = async (): Promise<void> => {
  await machine.ok('down');
  await machine.ok('up');
};
const responses = new Set<string>();

test('the first commit is built on a node, and its log has no value', async () => {
  mkdirSync(join(machine.directory, 'data/serai.hcl.d'), { recursive: true });
  machine.file(
    'data/serai.hcl.d/build.hcl',
    'plugin "build" {\nconfig {\nenabled = true\ndisk_mb = 128\nmemory_mb = 256\n}\n}\n',
  );
  await restart();
  await machine.until('node status -self -verbose', /^driver\.build += 1/m);
  await machine.ok('namespace apply dev');
  await machine.ok('ingress reserve -namespace=dev dev.test');
  copyFileSync('/bin/busybox', join(shop.directory, 'busybox'));
  const commit = push('v1', { 'compose.yaml': compose });
  await machine.serai(`${await shop.createCommand()} -build-node=${hostname()}`);
  await machine.serai('compose env set -namespace=dev -p shop KEY=correct-horse');
  assert.match((await shop.until(commit, 'released')).Log, /^key is \[redacted\]$/m);
  await shop.serves('v1');
  void (async () => {
    for (; !traffic.signal.aborted; await systemClock.sleep(50)) responses.add(await shop.page());
  })();
});

test('a broken Dockerfile and a failing migration leave the old commit serving', async () => {
  const broken = push('v2', { Dockerfile: dockerfile('echo no compiler; exit 3') });
  assert.equal(await sync(), 1);
  assert.match((await shop.until(broken, 'failed')).Log, /^no compiler$/m);
  const migration = push('v3', { 'app/migrate': 'echo no such table >&2; exit 4' });
  assert.equal(await sync(), 1);
  assert.match((await shop.until(migration, 'failed')).Reason, /migrate/);
  assert.match(await machine.ok('git status -log=latest dev'), /^ +no such table$/m);
  assert.equal(await shop.page(), 'v1');
});

test('of quick pushes the newest wins, and stops the running build', async () => {
  const slow = push('v4', { Dockerfile: dockerfile('/busybox sleep 600') });
  await shop.until(slow, 'building');
  push('v5');
  await shop.until(push('v6'), 'released');
  await shop.serves('v6');
  assert.equal((await shop.source()).Commits?.find(({ Commit }) => Commit === slow)?.State, 'superseded');
});

test('a force push is released', async () => {
  shop.git('reset', '-q', '--hard', 'HEAD~3');
  push('v7');
  assert.equal(await sync(), 0);
  await shop.serves('v7');
});

test('a commit waits for its build node', async () => {
  await machine.ok('node eligibility -self -disable');
  const commit = push('v8');
  assert.equal(await sync(), 1);
  assert.match((await shop.until(commit, 'queued')).Reason, /can't build now/);
  await machine.ok('node eligibility -self -enable');
  await shop.until(commit, 'released');
  await shop.serves('v8');
});

test('a new leader finishes a build or a release, once', async () => {
  for (const [version, state] of [
    ['v9', 'building'],
    ['v10', 'releasing'],
  ] as const) {
    const before = (await shop.source()).Commits?.[0]?.Release ?? 0;
    const commit = push(version, state === 'building' ? { Dockerfile: dockerfile('/busybox sleep 4') } : {});
    await shop.until(commit, state);
    await restart();
    assert.equal((await shop.until(commit, 'released')).Release, before + 1);
    await shop.serves(version);
    assert.equal((await shop.source()).Commits?.filter(({ Commit }) => Commit === commit).length, 1);
  }
});

test('deleting the source stops its build, and no request has failed', async () => {
  push('v11', { Dockerfile: dockerfile('/busybox sleep 600') });
  await machine.until('job status -namespace=dev', /serai-build-dev .*running/);
  await machine.ok('git delete dev');
  assert.doesNotMatch(await machine.ok('job status -namespace=dev'), /serai-build-dev/);
  assert.deepEqual(
    [...responses].filter((each) => each !== 'v5'),
    ['v1', 'v6', 'v7', 'v8', 'v9', 'v10'],
  );
});
