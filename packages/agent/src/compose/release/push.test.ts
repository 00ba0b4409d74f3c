// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { checkImagePlatforms, checkPlatform, pushProject } from './push.ts';

test('a platform that no node has is rejected, however the others are spelled', () => {
  for (const platform of [undefined, 'linux', 'amd64', 'linux/x86_64', 'linux/amd64/v2'])
    checkPlatform('web', { platform }, ['linux/amd64']);
  assert.throws(
    () => checkPlatform('web', { platform: 'linux/arm64' }, ['linux/amd64']),
    /web has "platform: linux\/arm64", but the nodes run linux\/amd64/,
  );
});

test('the platform of a service that is not built is checked too', async () => {
  const session = { client: { value: async () => ['linux/amd64'] } } as never;
  const check = (platform: string): Promise<void> => {
    const text = JSON.stringify({ services: { db: { image: 'postgres:17', platform } } });
    return checkImagePlatforms(session, convertCompose({ text }));
  };
  await check('linux/amd64');
  await assert.rejects(check('linux/arm64'), /db has "platform: linux\/arm64"/);
});

test('an interrupted upload says that nothing was released', async () => {
  const warnings: string[] = [];
  const stack = { job: 'shop', builds: new Map(), uploads: new Map([['web', [{ paths: [] }]]]) } as never;
  const pushing = (): Promise<never> => Promise.reject(new Error('ended'));
  const warn = (text: string): number => warnings.push(text);
  for (const signal of [new AbortController().signal, AbortSignal.abort()])
    await assert.rejects(pushProject({ signal, pushing, warn } as never, stack), /ended/);
  assert.deepEqual(warnings, ['Interrupted: nothing was released.']);
});

test('-no-build takes the last build from the servers, and fails without one', async ({ signal }) => {
  const ID = `sha256:${'1'.repeat(64)}`;
  const stack = { job: 'shop', builds: new Map([['web', { name: 'shop/web' }]]), uploads: new Map() };
  const pushWith = (name: string) => {
    const session = {
      client: { value: async () => [{ ID, Names: [name] }] },
      signal,
      note() {},
      suggested: String,
    };
    return pushProject(session as never, stack as never, { request: { noBuild: true } });
  };
  assert.ok((await pushWith('shop/web:latest')).images.get('web')?.endsWith(`shop/web:latest@${ID}`));
  await assert.rejects(pushWith('shop/web:files'), /web is not built/);
});
