// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import fc from 'fast-check';
import { findLinearizabilityViolation, type RegisterOperation } from './register-history.ts';

const write = (value: string, startMs: number, endMs: number): RegisterOperation => ({
  kind: 'write',
  value,
  startMs,
  endMs,
  by: 'a',
});
const read = (value: string, startMs: number, endMs: number): RegisterOperation => ({
  kind: 'read',
  value,
  startMs,
  endMs,
  by: 'b',
});

describe('linearizability of a register history', () => {
  const cases: readonly [name: string, fine: boolean, history: readonly RegisterOperation[]][] = [
    ['nothing happened', true, []],
    [
      'reads before, during and after a write',
      true,
      [read('', 0, 1), write('x', 2, 6), read('', 3, 4), read('x', 4, 5), read('x', 7, 8)],
    ],
    [
      'an old value after the write was answered',
      false,
      [write('x', 0, 1), write('y', 2, 3), read('x', 4, 5)],
    ],
    ['an acknowledged write that is lost', false, [write('x', 0, 1), read('', 2, 3)]],
    ['new, then old again', false, [write('x', 0, 1), write('y', 2, 9), read('y', 3, 4), read('x', 5, 6)]],
    [
      'a write without an answer that happened',
      true,
      [write('x', 0, Infinity), read('', 1, 2), read('x', 9, 10)],
    ],
    ['… and one that did not', true, [write('x', 0, Infinity), read('', 9, 10)]],
    ['… but not one that comes and goes', false, [write('x', 0, Infinity), read('x', 1, 2), read('', 3, 4)]],
    ['a value that nobody wrote', false, [read('z', 0, 1)]],
  ];
  for (const [name, fine, history] of cases) {
    test(`${fine ? 'has an order' : 'has none'}: ${name}`, () => {
      assert.equal(findLinearizabilityViolation(history) === undefined, fine);
    });
  }

  test('the history of a real register is always linearizable, however calls overlap', () => {
    const step = fc.record({
      isWrite: fc.boolean(),
      early: fc.integer({ min: 0, max: 5 }),
      late: fc.integer({ min: 0, max: 5 }),
    });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        let value = '';
        const history = steps.map(({ isWrite, early, late }, i): RegisterOperation => {
          if (isWrite) value = String(i);
          const startMs = i - early - 0.1;
          const endMs = i + late + 0.1;
          return isWrite ? write(value, startMs, endMs) : read(value, startMs, endMs);
        });
        assert.equal(findLinearizabilityViolation(history), undefined);
      }),
    );
  });
});
