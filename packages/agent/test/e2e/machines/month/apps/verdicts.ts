// SPDX-License-Identifier: MPL-2.0
// Judges the exit codes and restarts of one step.

import type { Finding } from '../track.ts';
import { type App, apply, type Change } from './model.ts';
import type { Container } from './observer.ts';
import type { Event } from './scene.ts';
import { commandSeconds } from './site.ts';

/** Whether another part of the step may have interrupted a command. */
export const isUpset = (event: Event, step: readonly Event[]): boolean =>
  step.some((other) => other !== event && other.from <= event.to && other.upsets?.(event.part));

/** The refusals that a concurrent action of these kinds explains. */
const conflicts: readonly { readonly beside: readonly string[]; readonly output: RegExp }[] = [];

/** Returns what the commands of a step did to a team's app. One that failed without a disturbance did nothing. */
export function changesOf(team: string, step: readonly Event[], settledAt: number): Change[] {
  return step.flatMap((event) => {
    const { effect, exit, part } = event;
    if (!effect || !exit || part.team !== team) return [];
    if (exit.code === 0) return { effect, span: { from: exit.from, to: exit.to }, isCertain: true };
    return isUpset(event, step) ? { effect, span: { from: exit.from, to: settledAt }, isCertain: false } : [];
  });
}

/** `before` has the states of the command's app at the start of the step. */
export function wrongExit(event: Event, step: readonly Event[], before: readonly App[]): Finding | undefined {
  const { exit, effect, part, mustFail } = event;
  if (!exit) return undefined;
  const said = exit.output.split('\n').slice(-3).join(' | ');
  if (exit.to - exit.from >= commandSeconds * 1_000)
    return { promise: 'ends', text: `${part.text} did not end: ${said}` };
  if (exit.code === 0)
    return mustFail ? { promise: 'effect', text: `${part.text} exited with 0` } : undefined;
  const others = step.filter(
    (other) => other !== event && (other.part.team ?? part.team) === (part.team ?? other.part.team),
  );
  const isExplained =
    mustFail ||
    isUpset(event, step) ||
    (effect && before.some((app) => apply(app, effect, exit).length === 0)) ||
    conflicts.some(
      ({ beside, output }) =>
        others.some((other) => beside.includes(other.part.kind)) && output.test(exit.output),
    );
  return isExplained
    ? undefined
    : { promise: 'works', text: `${part.text} exited with ${exit.code}: ${said}` };
}

/** Returns the containers that are gone although no part of the step may replace them. */
export function wronglyReplaced(
  before: readonly Container[],
  after: readonly Container[],
  step: readonly Event[],
): Container[] {
  return before.filter(
    (old) => !after.some(({ id }) => id === old.id) && !step.some(({ replaces }) => replaces?.(old)),
  );
}
