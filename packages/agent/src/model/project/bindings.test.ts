// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { environmentSizeError } from './bindings.ts';

// maxProjectEnvironmentBytes
test('the items of all services have at most 256 KiB, even if they share their value', () => {
  const items = new Map([...'abcdefgh'].map((name) => [name, 'x'.repeat(32 * 1024 - name.length)]));
  assert.equal(environmentSizeError(items), undefined);
  assert.match(environmentSizeError(items.set('i', '')) ?? '', /256 KiB for all services together/);
});
