// SPDX-License-Identifier: MPL-2.0

import type { OperationCase } from './case.ts';

/** Together they must take every step of every kind. */
export const cases: readonly OperationCase[] = [];
