// SPDX-License-Identifier: MPL-2.0
// For tests that combine real files with a virtual clock: alternates between advancing time and letting I/O run.

import type { VirtualClock } from './virtual-clock.ts';

/** Default number of steps before giving up. */
const defaultMaxSteps = 20_000;

/** Advances a virtual clock in small steps until the condition holds. @throws if it never does */
export async function advanceUntil(
  clock: VirtualClock,
  condition: () => boolean,
  options: { readonly stepMs?: number; readonly maxSteps?: number; readonly what?: string } = {},
): Promise<void> {
  const { stepMs = 1, maxSteps = defaultMaxSteps } = options;
  for (let step = 0; step < maxSteps; step++) {
    if (condition()) return;
    await clock.advance(stepMs);
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
  throw new Error(`never came true: ${options.what ?? condition.toString()}`);
}
