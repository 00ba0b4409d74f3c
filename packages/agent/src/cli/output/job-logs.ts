// SPDX-License-Identifier: MPL-2.0
// Prints the merged logs of a job's allocations.

import { decode, JobLogLine, logInterruptedPrefix } from '@serai/api';
import { AppError } from '#base';
import type { FlagSpecs } from '../flags.ts';
import type { Ui } from '../terminal.ts';
import { shortId } from './format.ts';
import { type Color, paint } from './ui.ts';

const colors: readonly Color[] = ['cyan', 'green', 'yellow', 'blue'];

/** The CLI flags for the amount and format of a job's merged logs. */
export const jobLogFlags = {
  bytes: { kind: 'int', hint: 'number', help: 'Number of bytes to read from the end of each log.' },
  json: { kind: 'bool', help: 'Print one JSON object per line.' },
} satisfies FlagSpecs;

/**
 * Prints the response of `/v1/job/:id/logs`, each line with its allocation and task. `tasks` limits it to those.
 * Notices go to standard error, so that a pipe can't drop them. Returns the number of lines that tasks wrote.
 * @throws AppError `denied` if the token may not read a log
 */
export async function printJobLogs(
  { ui, signal }: { readonly ui: Ui; readonly signal: AbortSignal },
  chunks: AsyncIterable<string>,
  {
    json,
    tasks = [],
    format = (line) => formatJobLogLine(ui, line),
  }: {
    readonly format?: (line: JobLogLine) => string;
    readonly json: boolean;
    readonly tasks?: readonly string[];
  },
): Promise<number> {
  let rest = '';
  let printed = 0;
  const reported = new Set<string>();
  for await (const text of untilInterrupted(chunks, signal)) {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const found = decode(JobLogLine, JSON.parse(line));
      if (found.Alloc === '' || (tasks.length > 0 && !tasks.includes(found.Task))) continue;
      if (found.Error) {
        const notice = formatJobLogLine(ui, { ...found, Error: await explainEnd(found) });
        // A task's stdout and stderr usually end for the same reason.
        if (json) ui.output(line);
        else if (!reported.has(notice)) ui.warn(notice);
        reported.add(notice);
        continue;
      }
      reported.clear();
      // Each log is cut by its own size, so its gap can lie between the lines of others.
      if (found.IsCut) {
        const Text = `(Older lines of ${found.Stream} are left out. To print them, raise -bytes.)`;
        ui.warn(formatJobLogLine(ui, { ...found, Text }));
      }
      ui.output(json ? line : format(found));
      printed += 1;
    }
  }
  return printed;
}

/** Returns why a task's log ended. @throws AppError `denied` if the token may not read it */
async function explainEnd({ Task, Node, Error: failure = '' }: Partial<JobLogLine>): Promise<string> {
  const { hasReason } = await import('#rpc');
  if (hasReason(failure, 'permission-denied'))
    throw new AppError('denied', `Error reading the logs of task ${Task}: ${failure}`);
  return hasReason(failure, 'unknown-node') ? `its node ${Node} is no longer in the cluster` : failure;
}

/** Ctrl-C is the normal way to stop following logs, so the error of the canceled request is dropped. */
async function* untilInterrupted(chunks: AsyncIterable<string>, signal: AbortSignal): AsyncIterable<string> {
  try {
    yield* chunks;
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/** Formats a line of a job's logs for the terminal, prefixed with its allocation and task. */
export function formatJobLogLine(
  ui: Ui,
  { Alloc = '', Task, Text, Error: failure }: Partial<JobLogLine>,
): string {
  const color = colors[Number.parseInt(Alloc.slice(0, 2), 16) % colors.length] ?? 'cyan';
  const notice = failure?.startsWith(logInterruptedPrefix) ? failure : `log ended: ${failure}`;
  return `${paint(ui, color, `${shortId(Alloc)} ${Task}`)} | ${failure ? `(${notice})` : Text}`;
}
