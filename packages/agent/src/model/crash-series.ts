// SPDX-License-Identifier: MPL-2.0
// When a task's crashes began. Its events can't tell, since only the last few are kept. Pure.

import { isRequestedRestart, millisecond, type TaskState } from '@serai/api';

/** A task that runs for this long has ended its series of crashes, in milliseconds. */
export const steadyRunMs = 60_000;

/** Returns the next `CrashingSince` of a task whose last event is a restart. */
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
