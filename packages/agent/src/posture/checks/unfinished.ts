// SPDX-License-Identifier: MPL-2.0
// Security checks of work that was begun to take access away.

import type { CheckFinding, SecurityCheck, UnfinishedWork } from '../check.ts';

const findings = (all: readonly UnfinishedWork[], nowMs: number): CheckFinding[] =>
  all
    .filter(({ fromMs = 0 }) => fromMs <= nowMs)
    .map(({ name, why, command }) => ({ where: name, what: why, fix: command }));

/** The security checks of lockouts and CA rotations. */
export const unfinishedChecks: readonly SecurityCheck[] = [
  {
    id: 'lockout-unfinished',
    severity: 'high',
    title: 'Lockouts of machines, people and teams are finished',
    why: 'credentials that they held still work',
    find: ({ unfinishedLockouts = [], nowMs }) => findings(unfinishedLockouts, nowMs),
  },
  {
    id: 'ca-rotation-unfinished',
    severity: 'high',
    title: 'CA rotations are finished within an hour',
    why: 'a rotation protects nothing while the old root is trusted',
    find: ({ unfinishedRotations = [], nowMs }) => findings(unfinishedRotations, nowMs),
  },
];
