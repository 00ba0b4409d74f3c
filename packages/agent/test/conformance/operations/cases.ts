// SPDX-License-Identifier: MPL-2.0

import { backupCases } from './backups.ts';
import type { OperationCase } from './case.ts';
import { lockoutCases } from './lockout-cases.ts';
import { projectCases } from './project-cases.ts';
import { rebootCase } from './reboot-scene.ts';

/** Together they must take every step of every kind. */
export const cases: readonly OperationCase[] = [...projectCases, ...backupCases, ...lockoutCases, rebootCase];
