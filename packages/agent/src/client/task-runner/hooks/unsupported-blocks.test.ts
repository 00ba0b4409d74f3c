// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decode, TaskGroup } from '@serai/api';
import { unsupportedBlocks } from './unsupported-blocks.ts';

const parts = (group: unknown): string[] => unsupportedBlocks(decode(TaskGroup, group));

test('each unsupported block is reported instead of being silently ignored', () => {
  assert.deepEqual(parts({ Services: [{ Connect: { Native: true } }] }), []);
  assert.deepEqual(parts({ Services: [{ Connect: { Gateway: {} } }] }), ['gateway']);
});
