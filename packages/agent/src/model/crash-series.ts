// SPDX-License-Identifier: MPL-2.0
// The one reading of a task's events as a history of crashes. Whoever asks whether that is a crash loop passes a rule
// with their own thresholds. Pure.

import {
  crashRestarts,
  isRequestedRestart,
  millisecond,
  rootCauseEvent,
  type TaskEvent,
  type TaskState,
} from '@serai/api';

/** Number of crashes from which a task can be in a crash loop. */
export const loopCrashes = 2;
/** A task that runs for this long has ended its series of crashes, in milliseconds. */
export const steadyRunMs = 60_000;
/** A task that exits with 0 after this many milliseconds has done its work, as one that sleeps between rounds does. */
const workingRunMs = 10_000;

/** How often a task has crashed, and how long it ran in between. */
export interface CrashHistory {
  /** Its restarts after failures. */
  readonly count: number;
  /** The event that says why it last failed. */
  readonly lastFailure: TaskEvent | undefined;
  /** How long it had run before that failure and each earlier one that is known, newest first, in milliseconds. */
  readonly runsMs: readonly number[];
}

/** When a history of crashes counts as a crash loop. */
export interface CrashLoopRule {
  readonly minCrashes: number;
  /** If set, this many of the latest runs must also have been shorter than `underMs`. */
  readonly shortRuns?: { readonly count: number; readonly underMs: number };
}

/** Whether a task's crashes are a crash loop by this rule. */
export function isCrashLoop(
  { count, runsMs }: CrashHistory,
  { minCrashes, shortRuns }: CrashLoopRule,
): boolean {
  if (count < minCrashes) return false;
  if (!shortRuns) return true;
  const latest = runsMs.slice(0, shortRuns.count);
  return latest.length === shortRuns.count && latest.every((ms) => ms < shortRuns.underMs);
}

/** Reads a task's crashes from its events. A failure to start counts as a run of 0 milliseconds. */
export function crashHistory(state: TaskState): CrashHistory {
  const events = state.Events ?? [];
  const count = crashRestarts(state);
  const lastFailure = lastFailureEvent(state);
  if (!lastFailure) return { count, lastFailure, runsMs: [] };

  const earlierMs = restartedExits(events)
    .filter(({ Time }) => Time < lastFailure.Time)
    .flatMap((exit) => runMsAt(events, exit) ?? []);
  return { count, lastFailure, runsMs: [runMsAt(events, lastFailure) ?? 0, ...earlierMs.reverse()] };
}

/** Returns how long a task had run at one of its events, in milliseconds, if that is known. */
function runMsAt(events: readonly TaskEvent[], event: TaskEvent): number | undefined {
  const began = events
    .slice(0, events.indexOf(event))
    .findLast(({ Type }) => Type === 'Started' || Type === 'Restarting');
  return began?.Type === 'Started' ? (event.Time - began.Time) / millisecond : undefined;
}

/** Returns the exits after which a task was restarted, although nobody had stopped it. */
const restartedExits = (events: readonly TaskEvent[]): TaskEvent[] =>
  events.filter(({ Type }, at) => {
    const before = events[at - 1];
    const next = events[at + 1];
    const wasStopped = before?.Type === 'Killing' || before?.Type === 'Restart Signaled';
    return Type === 'Terminated' && !wasStopped && next?.Type === 'Restarting' && !isRequestedRestart(next);
  });

/** Returns the event of a task's last failure. Even exit code 0 counts as a failure if it ends the second short run in a row. */
function lastFailureEvent(state: TaskState): TaskEvent | undefined {
  const events = state.Events ?? [];
  const cause = rootCauseEvent(state);
  const isShort = (exit: TaskEvent | undefined): boolean =>
    exit !== undefined && (runMsAt(events, exit) ?? Infinity) < workingRunMs;
  const exit = restartedExits(events).findLast((each, at, all) => isShort(each) && isShort(all[at - 1]));
  return events.findLast((each) => each === cause || each === exit);
}

/** Returns the next `CrashingSince` of a task whose last event is a restart. Only the last few events are kept. */
export function crashingSince({
  CrashingSince,
  StartedAt,
  LastRestart,
  Events,
}: TaskState): number | undefined {
  const restart = Events?.at(-1);
  if (!restart) return undefined;
  const startedMs = Date.parse(StartedAt);
  const wasSteady =
    startedMs >= Date.parse(LastRestart) && restart.Time / millisecond - startedMs >= steadyRunMs;
  return (!wasSteady && CrashingSince) || (isRequestedRestart(restart) ? undefined : restart.Time);
}
