// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { digestOf, mockJob, mockTask, mockTaskGroup } from '#testing';
import { withKeptImages } from './kept-groups.ts';

function jobWith(code: string, tag = 'mine') {
  const Config = { image: `serai.invalid/shop/web:${tag}@${digestOf(code)}` };
  return mockJob({
    ID: 'shop',
    TaskGroups: [mockTaskGroup({ Tasks: [mockTask({ Name: 'web', Driver: 'docker', Config })] })],
  });
}

test("a release that only keeps an image doesn't revert the one that was released meanwhile", () => {
  const given = jobWith('old');
  const current = jobWith('new');
  assert.deepEqual(withKeptImages(given, current, ['web']).TaskGroups, current.TaskGroups);
  assert.deepEqual(withKeptImages(given, current, []), given);
  assert.deepEqual(withKeptImages(given, jobWith('new', 'other'), ['web']), given);
});
