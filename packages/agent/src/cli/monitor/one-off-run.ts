// SPDX-License-Identifier: MPL-2.0
// Follows a one-off run to its output and exit code, across lost connections to the agent or to the run's node.

import { type AllocListStub, ApiError, routes, type TaskEvent } from '@serai/api';
import { AppError, must } from '#base';
import { awaitsSessionDetail, isClientTerminal } from '#model';
import type { CommandContext } from '../command.ts';
import type { Api } from '../connection/api.ts';
import { hasPlacementFailures } from '../sections/placement-failures.ts';
import { explainEvaluation } from './missing-drivers.ts';
import { taskProblems } from './task-problems.ts';
import { Timeline } from './timeline.ts';

/** Number of times in a row that a request is repeated, and the milliseconds between them. */
const retries = { attempts: 120, everyMs: 1_000 };

/** It is certain that the command of a one-off run has not started. */
export class NotStartedError extends Error {
  override readonly name = 'NotStartedError';
}

/** A registered one-off run. */
interface Run {
  readonly job: {
    readonly params: { readonly id: string };
    readonly options: { readonly namespace: string };
  };
  readonly task: string;
  readonly evalId: string;
  /** For a run that waits for a session: connects to its standard streams until they end or the connection breaks. */
  readonly attach?: ((allocId: string) => Promise<AttachOutcome>) | undefined;
}

/** How the session of a one-off run has ended. */
export interface AttachOutcome {
  readonly isComplete: boolean;
  /** Why the logs can't stand in for the rest of a session that broke, or ''. */
  readonly loss: string;
  /** Number of bytes that it has copied, by stream. */
  readonly copied: Readonly<Record<string, number>>;
}

const awaitsSession = ({ Details }: TaskEvent): boolean => Boolean(Details?.[awaitsSessionDetail]);

/** Copies the output of a one-off run until it ends, and returns its exit code. @throws NotStartedError */
export async function followOneOffRun(api: Api, outer: CommandContext, run: Run): Promise<number> {
  const over = new AbortController();
  const context = { ...outer, signal: AbortSignal.any([outer.signal, over.signal]) };
  try {
    await untilPlaced(api, context, run.evalId);
    return await followTask(api, context, run);
  } finally {
    // If one log fails, the other is still being followed.
    over.abort();
  }
}

/** The servers respond with 404 or 500 while a node reconnects. */
function mayPass(error: unknown): boolean {
  if (error instanceof ApiError) return error.status >= 500 || [404, 429].includes(error.status);
  return error instanceof AppError && error.code === 'unavailable';
}

/** Repeats a read after errors that may pass. It calls `progressed` to get all of its attempts back. */
async function persisting<T>(
  { clock, signal }: CommandContext,
  read: (progressed: () => void) => Promise<T>,
): Promise<T> {
  let failures = 0;
  const progressed = (): void => {
    failures = 0;
  };
  for (;;) {
    try {
      return await read(progressed);
    } catch (error) {
      if (!mayPass(error) || ++failures > retries.attempts) throw error;
      await clock.sleep(retries.everyMs, signal);
    }
  }
}

async function untilPlaced(api: Api, context: CommandContext, id: string): Promise<void> {
  const watch = { route: routes.evaluations.get, input: { params: { id } } };
  const evaluation = await persisting(context, () =>
    new Timeline(context).follow(api, watch, async (found) =>
      found.Status === 'pending' ? undefined : found,
    ),
  );
  if (evaluation.Status === 'complete' && !hasPlacementFailures(evaluation)) return;
  const { groups, advice } = await explainEvaluation(api, context, evaluation);
  const reasons = [...groups.flatMap((group) => group.reasons), ...advice];
  throw new NotStartedError(
    [`The task could not be placed. ${evaluation.StatusDescription}`, ...reasons].join('\n'),
  );
}

async function followTask(api: Api, context: CommandContext, { job, task, attach }: Run): Promise<number> {
  const printed = new Set<string>();
  const hasStarted = ({ TaskStates }: AllocListStub): boolean =>
    Date.parse(TaskStates?.[task]?.StartedAt ?? '') > 0;
  const watch = { route: routes.jobs.allocations, input: job };
  const until = (isReached: (alloc: AllocListStub) => boolean): Promise<AllocListStub> =>
    persisting(context, (progressed) =>
      new Timeline(context).follow(api, watch, async (allocs) => {
        progressed();
        const alloc = must(allocs?.[0], 'allocation of the run');
        const downloads = (alloc.TaskStates?.[task]?.Events ?? []).filter(
          (event) => event.Type === 'Driver' && !awaitsSession(event),
        );
        const lines = [...downloads.map(({ DisplayMessage }) => DisplayMessage), ...taskProblems([alloc])];
        for (const line of hasStarted(alloc) ? [] : lines.filter((each) => !printed.has(each))) {
          printed.add(line);
          context.ui.warn(line);
        }
        return isReached(alloc) || isClientTerminal(alloc) ? alloc : undefined;
      }),
    );
  const waiting =
    attach &&
    (await until(
      (each) => hasStarted(each) || Boolean(each.TaskStates?.[task]?.Events?.some(awaitsSession)),
    ));
  const session = waiting && !isClientTerminal(waiting) ? await attach(waiting.ID) : undefined;
  context.signal.throwIfAborted();
  let alloc = await until(hasStarted);
  if (!hasStarted(alloc) && alloc.ClientStatus !== 'lost')
    throw new NotStartedError('The task did not start');
  if (session?.isComplete) alloc = await until(() => false);
  else if (session?.loss) throw new Error(`the connection was lost, and with it ${session.loss}`);
  const logs = (session?.isComplete ? [] : ['stdout', 'stderr']).map((type) =>
    logCopier(api, context, { id: alloc.ID, task, type }, session?.copied[type]),
  );
  // A stream that was cut off can look like one that has ended, so only the allocation tells when the log is complete.
  for (let round = 0; !isClientTerminal(alloc); round++) {
    if (round > 0) await context.clock.sleep(Math.min(100 * round, retries.everyMs), context.signal);
    await Promise.all(logs.map((copy) => copy(true)));
    alloc = await until(() => true);
  }
  const end = alloc.TaskStates?.[task]?.Events?.findLast(({ Type }) => Type === 'Terminated');
  if (alloc.ClientStatus !== 'lost' || end) await Promise.all(logs.map((copy) => copy(false)));
  if (!end || end.ExitCode < 0)
    throw new Error(`The task has no exit code: its allocation is ${alloc.ClientStatus}`);
  return end.ExitCode;
}

/** Returns a function that copies the part of a log that it has not copied yet. */
function logCopier(
  { client }: Api,
  context: CommandContext,
  { id, task, type }: { readonly id: string; readonly task: string; readonly type: string },
  copied = 0,
): (follow: boolean) => Promise<void> {
  const { ui, signal } = context;
  let offset = copied;
  return (follow) =>
    persisting(context, async (progressed) => {
      const query = { task, type, plain: true, follow, origin: 'start', offset };
      const log = await client.open(routes.fs.logs, { params: { id }, query, signal });
      // A quiet task may lose its connection any number of times.
      if (follow) progressed();
      for await (const piece of log.chunks()) {
        await (type === 'stdout' ? ui.write(piece) : ui.writeError(piece));
        offset += piece.length;
        progressed();
      }
    });
}
