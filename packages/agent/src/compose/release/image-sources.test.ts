// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Job } from '@serai/api';
import type { LocalImage } from '#images';
import { digestOf, mockJob, mockTask, mockTaskGroup } from '#testing';
import { chooseImageSources, storedTagOf } from './image-sources.ts';

const built = (code: string, date = ''): LocalImage => ({
  engine: 'docker',
  id: digestOf(code + date),
  digests: [],
  platform: 'linux/amd64',
  layers: [code],
});
const pulled = (code: string): LocalImage => ({ ...built(code), digests: [`app@${digestOf(code)}`] });

function jobOf(image: string, Reference = ''): Job {
  const Tasks = [mockTask({ Name: 'app', Driver: 'docker', Config: { image } })];
  const Release = { StartVersion: 0, Groups: { app: { Images: { app: { Reference } } } } };
  return mockJob({ TaskGroups: [mockTaskGroup({ Name: 'app', Tasks })], Release });
}

/** Returns the source of `app:1` on a machine where the first of `images` has that tag. */
async function choose(
  job: Job | undefined,
  images: readonly LocalImage[],
  {
    onNode = '',
    pull = false,
    inRegistry = false,
    isDown = false,
    isPrivate = false,
    isLimited = false,
  } = {},
): Promise<string> {
  const node = { isThisMachine: onNode !== '', pin: { id: onNode } };
  const inspection = { job, node, request: { pull }, allocs: [{ TaskGroup: 'app', NodeID: 'own' }] };
  const sources = await chooseImageSources(
    inspection as never,
    { job: jobOf('app:1'), stack: { pullPolicies: new Map() } },
    {
      find: async (name) => (name === 'app:1' ? images[0] : images.find(({ id }) => id === name)),
      isLocalOnly: async ({ digests }) => digests.length === 0,
      isInRegistry: async () => (isDown ? undefined : inRegistry),
      needsOwnLogin: async () => (isLimited ? undefined : isPrivate),
      fitsNodes: async ({ platform }) => platform === 'linux/amd64',
    },
  );
  return sources.get('app')?.kind ?? 'nodes';
}

test("a laptop's copy of a registry's image changes nothing, even while the registry is down", async () => {
  assert.equal(await choose(undefined, [pulled('old')]), 'nodes');
  assert.equal(await choose(undefined, [built('mine')], { inRegistry: true }), 'nodes');
  for (const image of [pulled('old'), built('mine')])
    assert.equal(await choose(jobOf('app:1', `app@${digestOf('new')}`), [image]), 'nodes');
});

test('a local-only image is pushed, and stays until another one or -pull replaces it', async () => {
  assert.equal(await choose(undefined, [built('one')]), 'push');
  assert.equal(await choose(jobOf('app:1'), [built('one')]), 'push', 'after a failed pull');
  const storing = (tag: string): Job =>
    jobOf(`serai.invalid/shop/app:${storedTagOf(tag)}@${digestOf('one')}`);
  for (const images of [[], [pulled('old')], [{ ...built('two'), platform: 'linux/arm64' }]])
    assert.equal(await choose(storing('app:1'), images), 'stored');
  assert.equal(await choose(storing('app:1'), [built('two')]), 'push');
  assert.equal(await choose(storing('app:1'), [pulled('two')], { pull: true }), 'nodes');
  assert.equal(await choose(storing('app:1'), [], { pull: true, inRegistry: true }), 'nodes');
  for (const job of [undefined, storing('app:1')])
    assert.equal(await choose(job, [built('old')], { pull: true, isDown: true }), 'nodes');
  assert.equal(await choose(storing('app:0'), []), 'nodes');
});

test("a pin of 0.4.0 to a node's image stays until the tag has other content on that node", async () => {
  for (const pin of [digestOf('one'), `app@${digestOf('one')}`]) {
    const on = (onNode: string, ...images: LocalImage[]) => choose(jobOf('app:1', pin), images, { onNode });
    assert.equal(await on('own', built('one')), 'nodes');
    assert.equal(await on('own', built('one', 'later'), built('one')), 'nodes');
    assert.equal(await on('other', built('two')), 'nodes');
    assert.equal(await on('own', built('two')), 'push', 'the build has deleted the pinned image');
    assert.equal(await on('own', pulled('two'), built('one')), 'pull');
    assert.equal(await on('own', pulled('two')), 'pull', 'built and pushed on the node');
  }
});

test("a private image is pulled with this machine's login once, unless a node has its own", async () => {
  const login = { isPrivate: true, inRegistry: true };
  const stored = jobOf(`serai.invalid/shop/app:${storedTagOf('app:1')}@${digestOf('one')}`);
  assert.equal(await choose(undefined, [], login), 'private');
  assert.equal(await choose(jobOf('app:1'), [], login), 'private', 'after a failed pull');
  assert.equal(await choose(stored, [], login), 'stored');
  assert.equal(await choose(stored, [], { ...login, pull: true }), 'private');
  assert.equal(await choose(jobOf('app:1', `app@${digestOf('one')}`), [], login), 'nodes');
});

test('without the login, -pull does not keep a private image', async () => {
  const stored = jobOf(`serai.invalid/shop/app:${storedTagOf('app:1', true)}@${digestOf('one')}`);
  assert.equal(await choose(stored, []), 'stored');
  assert.equal(await choose(stored, [], { pull: true }), 'private');
  assert.equal(await choose(stored, [], { pull: true, inRegistry: true }), 'nodes');
});

test('a failed probe makes no image private, and no private image public', async () => {
  const limited = { isLimited: true, inRegistry: true, pull: true };
  const stored = jobOf(`serai.invalid/shop/app:${storedTagOf('app:1', true)}@${digestOf('one')}`);
  assert.equal(await choose(undefined, [], limited), 'nodes');
  assert.equal(await choose(stored, [], limited), 'private');
});
