// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { parseDockerTaskConfig } from '#model';
import { authHeader } from './credential-helper.ts';
import { findRegistryLogin, loginOf, registryEntry } from './credentials.ts';
import { dockerHubIndex, isMutableTag, parseImage } from './image-reference.ts';
import { PullProgress } from './pull-progress.ts';

const digest = `sha256:${'0a'.repeat(32)}`;

test('image references are parsed in their common forms', () => {
  for (const [text, registry, repository, tag] of [
    ['redis', 'docker.io', 'redis', 'latest'],
    [' redis:7 ', 'docker.io', 'redis', '7'],
    ['team/app:1.2', 'docker.io', 'team/app', '1.2'],
    ['localhost/app', 'localhost', 'localhost/app', 'latest'],
    ['host:5000/team/app', 'host:5000', 'host:5000/team/app', 'latest'],
    ['https://registry.test/app:1', 'registry.test', 'registry.test/app', '1'],
    ['index.docker.io/team/app', 'docker.io', 'index.docker.io/team/app', 'latest'],
    [`app@${digest}`, 'docker.io', 'app', ''],
    [`app:3@${digest}`, 'docker.io', 'app', '3'],
  ] as const) {
    const found = parseImage(text);
    assert.deepEqual([found.registry, found.repository, found.tag], [registry, repository, tag]);
  }
  assert.equal(isMutableTag(parseImage('app')), true);
  assert.equal(isMutableTag(parseImage(`app:latest@${digest}`)), false);
  for (const text of ['', 'a b', 'app:', 'app@sha256:12', 'app:1:2@x@y', '../x?y'])
    assert.throws(() => parseImage(text), /"image" must be like "redis:7"/, text);
});

test('the login header is padded URL-safe Base64, whatever the length of the password', () => {
  for (const password of ['???>>>', '???>>>1', '???>>>12']) {
    const header = authHeader({ password, serveraddress: 'r' })['X-Registry-Auth'] ?? '';
    assert.match(header, /^[\w-]+=*$/);
    assert.equal(header.length % 4, 0);
    assert.ok(Buffer.from(header, 'base64url').includes(password));
  }
});

test('registry credentials are found under every key format that Docker has used', () => {
  const auth = Buffer.from('ann:pa:ss').toString('base64');
  for (const [key, server] of [
    ['registry.test', 'registry.test'],
    ['https://registry.test', 'registry.test'],
    ['https://registry.test/v1/', 'registry.test'],
    [dockerHubIndex, dockerHubIndex],
    ['docker.io', dockerHubIndex],
    ['https://index.docker.io/v1/', dockerHubIndex],
  ] as const)
    assert.deepEqual(loginOf(registryEntry({ 'other.test': {}, [key]: { auth } }, server), server), {
      username: 'ann',
      password: 'pa:ss',
      serveraddress: server,
    });
  assert.equal(registryEntry({ 'registry.test': 1 }, 'registry.test.evil'), undefined);
  assert.equal(loginOf({ auth: '' }, 'x'), undefined);
});

test('credentials come from the task, the file, then the helper, and a failure does not lead to an anonymous pull', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-login-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const config = join(directory, 'config.json');
  const auth = Buffer.from('file:1').toString('base64');
  writeFileSync(config, `\uFEFF${JSON.stringify({ auths: { 'known.test': { auth } } })}`);
  const helper = join(directory, 'docker-credential-serai-test');
  writeFileSync(
    helper,
    '#!/bin/sh\nread server\ncase $server in *helped*) echo \'{"Username":"helper","Secret":"2"}\';; ' +
      "*) echo 'credentials not found in native keychain'; exit 1;; esac\n",
  );
  chmodSync(helper, 0o755);
  const path = process.env['PATH'];
  process.env['PATH'] = `${directory}:${path}`;
  t.after(() => {
    process.env['PATH'] = path;
  });
  const find = async (image: string, task: Record<string, unknown> = {}, sources = {}) =>
    (
      await findRegistryLogin(parseImage(image), parseDockerTaskConfig({ image, ...task }), {
        sources: { config, helper: 'serai-test', ...sources },
        log: nullLogger,
      })
    )?.username;
  const own = { auth: [{ username: 'task', password: '0' }] };
  assert.equal(await find('known.test/a', own), 'task');
  assert.equal(await find('known.test/a'), 'file');
  assert.equal(await find('helped.test/a'), 'helper');
  await assert.rejects(
    find('public.test/a'),
    /helper "serai-test".*has no credentials for public.test.*auth_soft_fail = true/,
  );
  assert.equal(await find('public.test/a', { auth_soft_fail: true }), undefined);
  await assert.rejects(
    find('a', {}, { helper: 'missing' }),
    /docker-credential-missing returned no credentials.*PATH/,
  );
  assert.equal(await find('known.test/a', {}, { helper: 'docker-credential-serai-test' }), 'file');
});

test('a pull counts as fetched while its layers are being extracted', () => {
  const progress = new PullProgress();
  assert.equal(progress.isFetched, false);
  const megabyte = 1024 * 1024;
  progress.add({ status: 'Pulling from library/a', id: '1' });
  progress.add({ status: 'Pulling fs layer', id: 'a' });
  progress.add({ status: 'Already exists', id: 'b' });
  progress.add({
    status: 'Downloading',
    id: 'a',
    progressDetail: { current: 2 * megabyte, total: 8 * megabyte },
  });
  assert.equal(progress.isFetched, false);
  assert.equal(progress.text, '1 of 2 layers, 2 of 8 MB');
  progress.add({ status: 'Extracting', id: 'a' });
  assert.equal(progress.isFetched, true);
  assert.equal(progress.text, '2 of 2 layers, 8 of 8 MB');
});

test("an error about the node's malformed credentials file quotes none of it", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-auth-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const sources = { config: join(directory, 'config.json'), helper: '' };
  const image = 'registry.test/app:1';
  for (const entry of ['{"password": hunter2}', '"hunter2"']) {
    writeFileSync(sources.config, `{"auths": {"registry.test": ${entry}}}`);
    await assert.rejects(
      findRegistryLogin(parseImage(image), parseDockerTaskConfig({ image }), { sources, log: nullLogger }),
      ({ message }: Error) => message.includes(sources.config) && !message.includes('hunter2'),
    );
  }
});
