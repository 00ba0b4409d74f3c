// SPDX-License-Identifier: MPL-2.0
// The `-wait` flag of the migration commands.

import { millisecond, parseDuration } from '@serai/api';
import { AppError } from '#base';

/** Parses the value of `-wait` into milliseconds. @throws AppError `invalid` unless it is a positive duration */
export function waitFlagMs(text: string): number {
  const value = parseDuration(text);
  if (value === undefined || value <= 0)
    throw new AppError('invalid', `-wait is not a duration: ${text} (use a value such as 90s or 5m)`);
  return value / millisecond;
}
