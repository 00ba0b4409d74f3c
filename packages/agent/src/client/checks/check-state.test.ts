// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { CheckRestart, ServiceCheck } from '@serai/api';
import fc from 'fast-check';
import type { CheckStatus } from '#checks';
import { mockCheck } from '#testing';
import {
  type CheckState,
  evaluateCheckRestart,
  initialCheckState,
  isAwaited,
  nextCheckState,
} from './check-state.ts';

const letters: Readonly<Record<string, CheckStatus>> = { p: 'passing', w: 'warning', c: 'critical' };

/** Returns the state after each result in a string such as "ccp". */
function states(results: string, overrides: Partial<ServiceCheck> = {}): CheckState[] {
  const check = mockCheck(overrides);
  let state = initialCheckState(check, 0);
  return [...results].map((letter, i) => {
    state = nextCheckState(
      state,
      { status: letters[letter] ?? 'critical' },
      { check, nowMs: (i + 1) * 1000 },
    );
    return state;
  });
}
const kinds = (results: string, overrides: Partial<ServiceCheck> = {}): string =>
  states(results, overrides)
    .map(({ kind }) => (kind === 'pending' ? '-' : kind[0]))
    .join('');

describe('check state', () => {
  test('starts in its initial_status, or else pending', () => {
    const first = (InitialStatus: string) => initialCheckState(mockCheck({ InitialStatus }), 7);
    assert.deepEqual([first('').kind, first('').healthySinceMs], ['pending', undefined]);
    assert.deepEqual([first('passing').kind, first('passing').healthySinceMs], ['passing', 7]);
    assert.deepEqual([first('warning').kind, first('warning').healthySinceMs], ['warning', undefined]);
    assert.equal(first('critical').kind, 'critical');
  });

  test('follows each result when there are no thresholds', () => {
    assert.equal(kinds('pcwp'), 'pcwp');
  });

  test('needs success_before_passing consecutive passing results', () => {
    const overrides = { SuccessBeforePassing: 3 };
    assert.equal(kinds('pppp', overrides), '--pp');
    assert.equal(kinds('ppcppp', overrides), '--cccp');
  });

  test('needs failures_before_critical consecutive failures', () => {
    const overrides = { FailuresBeforeCritical: 2 };
    assert.equal(kinds('pcpcc', overrides), 'ppppc');
    assert.equal(kinds('cc', overrides), '-c');
  });

  test('is healthy from its first pass, and resets that time after a failure', () => {
    assert.deepEqual(
      states('ppcpp').map(({ healthySinceMs }) => healthySinceMs),
      [1000, 1000, undefined, 4000, 4000],
    );
  });

  test('treats a warning as healthy only if warnings are ignored', () => {
    const since = (OnUpdate: string) => states('w', { OnUpdate })[0]?.healthySinceMs;
    assert.deepEqual([since('require_healthy'), since('ignore_warnings')], [undefined, 1000]);
    assert.deepEqual(
      ['require_healthy', 'ignore_warnings', 'ignore'].map((OnUpdate) => isAwaited({ OnUpdate })),
      [true, true, false],
    );
  });

  test('is never healthy without the required number of passes', () => {
    const results = fc.string({ unit: fc.constantFrom('p', 'w', 'c'), maxLength: 30 });
    fc.assert(
      fc.property(results, fc.integer({ min: 0, max: 5 }), fc.integer({ min: 0, max: 5 }), (text, s, f) => {
        const list = states(text, { SuccessBeforePassing: s, FailuresBeforeCritical: f });
        list.forEach((state, i) => {
          assert.equal(state.healthySinceMs !== undefined, state.kind === 'passing');
          const row = text.slice(0, i + 1).match(/p*$/)?.[0].length ?? 0;
          if (row >= Math.max(1, s)) assert.equal(state.kind, 'passing');
        });
      }),
    );
  });
});

describe('check_restart', () => {
  const policy: CheckRestart = { Limit: 3, Grace: 5e9, IgnoreWarnings: false };

  /**
   * Feeds one result per second for a task that started at 0, and returns the seconds at which a restart is requested.
   */
  function restarts(results: string, CheckRestart: CheckRestart | null, startedMs: number | undefined = 0) {
    const check = mockCheck({ CheckRestart });
    let state = initialCheckState(check, 0);
    return [...results].flatMap((letter, i) => {
      const nowMs = (i + 1) * 1000;
      state = nextCheckState(state, { status: letters[letter] ?? 'critical' }, { check, nowMs });
      const asked = evaluateCheckRestart(state, { check, taskStartedMs: startedMs, nowMs });
      state = asked.state;
      return asked.restart ? [i + 1] : [];
    });
  }

  test('requests a restart after the limit of consecutive failures, excluding the grace period', () => {
    assert.deepEqual(restarts('cccccccccc', policy), [7, 10]);
    assert.deepEqual(restarts('cccccccccc', { ...policy, Grace: 0 }), [3, 6, 9]);
    assert.deepEqual(restarts('ccpccpccc', { ...policy, Grace: 0 }), [9]);
    assert.deepEqual(restarts('c', { ...policy, Grace: 0, Limit: 1 }), [1]);
  });

  test('counts warnings unless they are ignored', () => {
    assert.deepEqual(restarts('wcw', { ...policy, Grace: 0 }), [3]);
    assert.deepEqual(restarts('wcw', { ...policy, Grace: 0, IgnoreWarnings: true }), []);
  });

  test('never requests a restart without a limit or for a task that is not running', () => {
    assert.deepEqual(restarts('cccccc', null), []);
    assert.deepEqual(restarts('cccccc', { ...policy, Grace: 0, Limit: 0 }), []);
    const check = mockCheck({ CheckRestart: { ...policy, Grace: 0, Limit: 1 } });
    const state = nextCheckState(initialCheckState(check, 0), { status: 'critical' }, { check, nowMs: 1 });
    assert.equal(evaluateCheckRestart(state, { check, taskStartedMs: undefined, nowMs: 1 }).restart, false);
  });
});

test('a failing check is a warning from failures_before_warning until failures_before_critical', () => {
  assert.deepEqual(
    states('pccc', { FailuresBeforeWarning: 2, FailuresBeforeCritical: 3 }).map(({ kind }) => kind),
    ['passing', 'passing', 'warning', 'critical'],
  );
});
