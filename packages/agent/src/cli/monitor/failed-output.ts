// SPDX-License-Identifier: MPL-2.0
// Fetches the last output of the tasks that made a deployment fail.

import { type AllocListStub, ApiError, failingAllocs, failingTask, rootCauseEvent, routes } from '@serai/api';
import type { Api } from '../connection/api.ts';
import { isCanceled } from '../failure.ts';
import { shortId } from '../output/format.ts';

/** Number of allocations whose output is shown, and of lines and bytes from the end of each log. */
const shown = { allocs: 3, lines: 20, bytes: 8_192 };

/** A heading, and the lines of a task's log below it. */
export interface Excerpt {
  readonly title: string;
  readonly lines: readonly string[];
}

/** Returns the end of the logs of each group's failing task, from the allocations of a deployment. */
export function failedOutput(
  api: Pick<Api, 'client'>,
  allocs: readonly AllocListStub[],
  signal: AbortSignal,
): Promise<Excerpt[]> {
  return outputOf(api, failingAllocs(allocs).slice(0, shown.allocs), signal);
}

/** Returns a function that gives the output of each group's task once, at the first crash after which it has any. */
export function firstCrashOutput(
  api: Pick<Api, 'client'>,
  signal: AbortSignal,
): (allocs: readonly AllocListStub[]) => Promise<Excerpt[]> {
  const printed = new Set<string>();
  const tried = new Set<string>();
  return async (allocs) => {
    const excerpts: Excerpt[] = [];
    for (const alloc of allocs) {
      const task = failingTask(alloc);
      const state = task === undefined ? undefined : alloc.TaskStates?.[task];
      const cause = state && rootCauseEvent(state);
      if (cause?.Type !== 'Terminated' || alloc.DeploymentStatus?.Healthy === true) continue;
      const key = `${alloc.TaskGroup}/${task}`;
      const crash = `${alloc.ID}/${task}/${cause.Time}`;
      if (printed.has(key) || tried.has(crash)) continue;
      tried.add(crash);
      const found = await outputOf(api, [alloc], signal);
      if (found.length > 0) printed.add(key);
      excerpts.push(...found);
    }
    return excerpts;
  };
}

async function outputOf(
  { client }: Pick<Api, 'client'>,
  allocs: readonly AllocListStub[],
  signal: AbortSignal,
): Promise<Excerpt[]> {
  const excerpts: Excerpt[] = [];
  for (const alloc of allocs) {
    // If only a health check fails, the task that runs may still say why.
    const running = Object.entries(alloc.TaskStates ?? {}).find(([, { State }]) => State === 'running');
    const task = failingTask(alloc) ?? running?.[0] ?? Object.keys(alloc.TaskStates ?? {})[0];
    if (task === undefined) continue;
    const of = `task ${JSON.stringify(task)} of allocation "${shortId(alloc.ID)}"`;
    for (const type of ['stdout', 'stderr']) {
      const query = { task, type, plain: true, follow: false, origin: 'end', offset: shown.bytes };
      try {
        const response = await client.open(routes.fs.logs, { params: { id: alloc.ID }, query, signal });
        const lines = lastLines(await response.text());
        if (lines.length > 0) excerpts.push({ title: `Last ${type} of ${of}:`, lines });
      } catch (error) {
        if (isCanceled(error)) throw error;
        // Other errors mean that the task never started, or that its node is gone.
        if (error instanceof ApiError && error.status === 403)
          return [{ title: `The token needs read-logs to show the output of ${of}`, lines: [] }];
      }
    }
  }
  return excerpts;
}

/** Removes colors, and keeps a task's other control characters from the terminal. */
function lastLines(text: string): string[] {
  const plain = text.replace(/\p{Cc}\[[\d;]*m/gu, '').trimEnd();
  const lines = plain === '' ? [] : plain.split(/\r?\n/).slice(-shown.lines);
  return lines.map((line) => line.replaceAll('\t', '  ').replace(/\p{Cc}/gu, '?'));
}
