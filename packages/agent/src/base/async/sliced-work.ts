// SPDX-License-Identifier: MPL-2.0
// Splits long-running work into slices, so that one large request does not block the event loop.

/** Long-running work as a generator that yields wherever it can be paused and returns its result. */
export type SlicedWork<T> = Generator<undefined, T, undefined>;

/** Runs a generator that yields at its pause points to the end without pausing, and returns its result. */
export function runToCompletion<T>(work: SlicedWork<T>): T {
  for (let slice = work.next(); ; slice = work.next()) if (slice.done) return slice.value;
}

/** Resolves once the event loop has handled the input that is waiting. */
export const endOfTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/**
 * Runs a generator of long-running work to the end and returns its result, letting the event loop run at each `yield`.
 */
export async function runCooperatively<T>(work: SlicedWork<T>): Promise<T> {
  for (let slice = work.next(); ; slice = work.next()) {
    if (slice.done) return slice.value;
    await endOfTurn();
  }
}
