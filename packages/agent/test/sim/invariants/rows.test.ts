// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RowLedger } from './rows.ts';

/** Returns the rules that a database breaks by its start, after a failed purge has left `onDisk`. */
function brokenRules(onDisk: readonly number[], atStart: readonly number[]): string[] {
  const rules: string[] = [];
  const ledger = new RowLedger({
    running: () => [],
    wasCutOff: () => false,
    nextRow: () => 2,
    violation: (rule) => rules.push(rule),
  });
  ledger.acknowledged = [1];
  ledger.request('purge', { rows: [], isEarly: () => false });
  ledger.settle(onDisk);
  ledger.onStart({ allocId: 'db' } as never, atStart);
  return rules;
}

test('after a failed purge, a database may only start on what the settled disk had', () => {
  assert.deepEqual([brokenRules([1], [1]), brokenRules([], [])], [[], []]);
  assert.deepEqual([brokenRules([1], []), brokenRules([], [1])], [['empty-start'], ['rows']]);
});
