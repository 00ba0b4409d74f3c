// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AttentionItem, make } from '@serai/api';
import { isEventIssue } from './issues.ts';

test('a rollback happened at one time, while a crash loop lasts', () => {
  assert.equal(isEventIssue(make(AttentionItem, { Kind: 'deployment-rolled-back' })), true);
  assert.equal(isEventIssue(make(AttentionItem, { Kind: 'task-crashing' })), false);
});
