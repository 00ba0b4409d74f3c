// SPDX-License-Identifier: MPL-2.0
// Searches a job's current and retained task logs.

import type { Logs_Search, routes } from '@serai/api';
import { logPeriodOf } from '../logs/period.ts';
import type { Call } from '../request/call.ts';
import { json, type Outcome } from '../response/outcome.ts';

/** Handles a request to search a job's task logs by time and text. */
export async function searchJobLogs(
  call: Call<typeof routes.overview.searchLogs>,
  method: typeof Logs_Search,
): Promise<Outcome> {
  const { group = '', task = '', type = '', text = '', limit } = call.query;
  const args = {
    ...call.read(),
    JobID: call.params.id,
    Group: group,
    Task: task,
    Stream: type,
    Text: text,
    ...logPeriodOf(call.query, call.services.clock.nowMs()),
    Cursor: call.query.cursor ?? '',
    Limit: limit,
    Allocs: call.query.alloc ?? [],
    Except: call.query.except ?? [],
    ViaNodeID: '',
  };
  return json((await call.services.rpc.call(method, args, call)).Result);
}
