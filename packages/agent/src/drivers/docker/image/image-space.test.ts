// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { requireImageSpace } from './image-space.ts';

const daemonIn = (DockerRootDir: string) => ({ read: async () => ({ DockerRootDir }) }) as never;

test("an image that can't fit on the daemon's disk is refused", async () => {
  await requireImageSpace(daemonIn(tmpdir()), 1, 'the image');
  await assert.rejects(
    requireImageSpace(daemonIn(tmpdir()), 2 ** 60, 'the image'),
    /the image needs at least/,
  );
  await requireImageSpace(daemonIn('/on/another/machine'), 2 ** 60, 'the image');
});
