// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consulConventions, nomadConventions } from './conventions.ts';
import { applyThresholds, initialStreak, type Thresholds } from './thresholds.ts';

/** Returns the status after each probe. P: passing, W: warning, F: critical, ?: none yet. */
function statusesAfter(probes: string, thresholds: Thresholds, conventions = consulConventions): string {
  const letters = { passing: 'P', warning: 'W', critical: 'F' } as const;
  let streak = initialStreak(thresholds, conventions);
  let status = '?';
  return probes.replace(/./g, (probe) => {
    const result = probe === 'P' ? 'passing' : probe === 'W' ? 'warning' : 'critical';
    const next = applyThresholds(streak, result, { thresholds, conventions });
    streak = next.streak;
    if (next.status !== undefined) status = letters[next.status];
    return status;
  });
}

test('with thresholds of 2, the first result counts at once and later ones after two probes', () => {
  const check = { SuccessBeforePassing: 2, FailuresBeforeWarning: 0, FailuresBeforeCritical: 2 };
  // Recorded from Consul 1.7.3.
  assert.equal(statusesAfter('PFFPFPPFF', check), 'PPFFFFPPF');
  assert.equal(statusesAfter('FPPFPFFPP', check), 'FFPPPPFFP');
  assert.equal(statusesAfter('FFFPPWWFF', check), 'FFFFPWWWF');
});

test('a failing check is a warning between its two failure thresholds', () => {
  const check = { SuccessBeforePassing: 0, FailuresBeforeWarning: 2, FailuresBeforeCritical: 3 };
  assert.equal(statusesAfter('PFFFP', check), 'PPWFP');
});

test("with Nomad's conventions, the first result waits and a warning counts as a failure", () => {
  const check = { SuccessBeforePassing: 2, FailuresBeforeCritical: 2 };
  assert.equal(statusesAfter('PPWFPWW', check, nomadConventions), '?PPFFFW');
});
