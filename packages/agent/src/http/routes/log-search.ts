// SPDX-License-Identifier: MPL-2.0
// Searches a job's current and retained task logs.

import { type Logs_Search, millisecond, parseDuration, type routes } from '@serai/api';
import { AppError } from '#base';
import type { Call } from '../request/call.ts';
import { json, type Outcome } from '../response/outcome.ts';

/** Handles a request to search a job's task logs by time and text. */
export async function searchJobLogs(
  call: Call<typeof routes.overview.searchLogs>,
  method: typeof Logs_Search,
): Promise<Outcome> {
  const { group = '', task = '', type = '', text = '', since = '', until = '', limit } = call.query;
  const nowMs = call.services.clock.nowMs();
  const args = {
    ...call.read(),
    JobID: call.params.id,
    Group: group,
    Task: task,
    Stream: type,
    Text: text,
    SinceMs: parseTime('since', since, nowMs),
    UntilMs: parseTime('until', until, nowMs),
    Cursor: call.query.cursor ?? '',
    Limit: limit,
    ViaNodeID: '',
  };
  return json((await call.services.rpc.call(method, args, call)).Result);
}

/** Converts an RFC 3339 time, or a duration before now, to Unix milliseconds. Returns 0 only for an empty string. */
function parseTime(name: string, text: string, nowMs: number): number {
  if (text === '') return 0;
  const isTime = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text);
  const ago = text.startsWith('-') ? undefined : parseDuration(text);
  const ms = isTime ? Date.parse(text) : nowMs - (ago ?? Number.NaN) / millisecond;
  if (!Number.isNaN(ms)) return Math.max(1, Math.floor(ms));
  throw new AppError(
    'invalid',
    `${name} must be a duration such as 2h, or a time such as 2026-01-31T08:00:00Z`,
  );
}
