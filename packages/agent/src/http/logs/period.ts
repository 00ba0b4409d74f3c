// SPDX-License-Identifier: MPL-2.0
// Reads the period of a request for task logs. Pure.

import { millisecond, parseDuration } from '@serai/api';
import { AppError, dayMs } from '#base';

/** Returns the query parameters `since` and `until` in Unix milliseconds. One that is empty becomes 0. */
export function logPeriodOf(
  { since = '', until = '' }: { readonly since?: string | undefined; readonly until?: string | undefined },
  nowMs: number,
): { readonly SinceMs: number; readonly UntilMs: number } {
  const period = { SinceMs: parseTime('since', since, nowMs), UntilMs: parseTime('until', until, nowMs) };
  if (period.UntilMs !== 0 && period.UntilMs < period.SinceMs)
    throw new AppError('invalid', 'until must not be before since');
  return period;
}

/** Converts an RFC 3339 time, or a duration before now. */
function parseTime(name: string, text: string, nowMs: number): number {
  if (text === '') return 0;
  const isTime = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text);
  const ms = isTime ? Date.parse(text) : nowMs - durationMsOf(text);
  if (!Number.isNaN(ms)) return Math.max(1, Math.floor(ms));
  throw new AppError(
    'invalid',
    `${name} must be a duration such as 2h or 7d, or a time such as 2026-01-31T08:00:00Z`,
  );
}

function durationMsOf(text: string): number {
  if (/^\d+d$/.test(text)) return Number.parseInt(text, 10) * dayMs;
  return text.startsWith('-') ? Number.NaN : (parseDuration(text) ?? Number.NaN) / millisecond;
}
