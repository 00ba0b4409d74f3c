// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { imageIdsToRecord } from './stale-images.ts';

async function idOf(facts: { current?: string; recorded?: string; running?: string; tag?: string }) {
  const { current, recorded, running, tag = 'app:1' } = facts;
  const ids = await imageIdsToRecord([{ Name: 'app', Config: { image: 'app:1' } }], {
    previous: [{ Name: 'app', Config: { image: tag }, Meta: recorded ? { compose_image: recorded } : null }],
    containers: running ? [{ service: 'app', imageId: running }] : [],
    imageIdOf: async () => current,
  });
  return ids.get('app');
}

test('a rebuilt image changes the recorded ID, also of a service that has exited', async () => {
  assert.equal(await idOf({ current: 'new', recorded: 'old', running: 'old' }), 'new');
  assert.equal(await idOf({ current: 'new', running: 'old' }), 'new');
  assert.equal(await idOf({ current: 'new', recorded: 'old' }), 'new');
});

test('the record stays if the container already runs the image, or the image is unknown here', async () => {
  assert.equal(await idOf({ current: 'pulled', running: 'pulled' }), undefined);
  assert.equal(await idOf({ current: 'pulled' }), undefined);
  assert.equal(await idOf({ current: 'new', recorded: 'old', running: 'new' }), 'old');
  assert.equal(await idOf({ recorded: 'old', running: 'old' }), 'old');
});

test('a new tag starts a new record', async () => {
  assert.equal(await idOf({ current: 'new', tag: 'app:0' }), 'new');
  assert.equal(await idOf({ recorded: 'old', tag: 'app:0' }), undefined);
});
