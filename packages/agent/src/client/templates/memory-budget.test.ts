// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import v8 from 'node:v8';
import { NamespaceBudgets, TaskBudget } from './memory-budget.ts';

test('the tasks of a namespace share a limit that does not affect other namespaces', () => {
  const budgets = new NamespaceBudgets(100);
  const first = new TaskBudget(budgets, 'a');
  const second = new TaskBudget(budgets, 'a');
  first.hold('x', 90);
  first.hold('x', 60);
  assert.throws(() => second.hold('x', 41), { code: 'limit', message: /namespace "a"/ });
  second.hold('x', 40);
  new TaskBudget(budgets, 'b').hold('x', 100);
  first.close();
  first.close();
  first.hold('late', 50);
  second.hold('x', 100);
  assert.throws(() => second.hold('y', 1), { code: 'limit' });
});

test('the tasks of a namespace share a limit on watched dependencies', () => {
  const budgets = new NamespaceBudgets();
  const first = new TaskBudget(budgets, 'a');
  const second = new TaskBudget(budgets, 'a');
  first.holdWatches(15_000);
  second.holdWatches(5_000);
  assert.throws(() => second.holdWatches(5_001), { code: 'limit', message: /"a".* 20000 dependencies/ });
  new TaskBudget(budgets, 'b').holdWatches(20_000);
  first.close();
  second.holdWatches(20_000);
});

test('the templates of one task hold at most 64 MiB', () => {
  const budget = new TaskBudget(new NamespaceBudgets(2 ** 30), 'a');
  budget.hold('x', 64 * 2 ** 20);
  assert.throws(() => budget.hold('y', 1), { code: 'invalid', message: /exceed the limit of 64 MiB/ });
});

test('the templates of a namespace hold at most 512 MiB, or a quarter of a small heap', (t) => {
  const statistics = { ...v8.getHeapStatistics() };
  const { mock } = t.mock.method(v8, 'getHeapStatistics', () => statistics);
  syncBuiltinESMExports();
  t.after(() => {
    mock.restore();
    syncBuiltinESMExports();
  });
  for (const [heapMib, limitMib] of [
    [8_192, 512],
    [1_024, 256],
  ] as const) {
    statistics.heap_size_limit = heapMib * 2 ** 20;
    const budgets = new NamespaceBudgets();
    budgets.add('a', limitMib * 2 ** 20);
    assert.throws(() => budgets.add('a', 1), { code: 'limit', message: new RegExp(`of ${limitMib} MiB`) });
  }
});
