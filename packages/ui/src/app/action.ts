// SPDX-License-Identifier: MPL-2.0
// Runs the request behind a button, reports the result, and refreshes the page's data.

import { showToast } from '../design/index.ts';
import { type LiveCache, useLiveCache } from '../live/index.ts';
import { problemMessage } from './problem.tsx';

/**
 * Runs an API write for the web UI, shows the message `done` as a toast and refreshes the displayed data. Rethrows
 * failures with a readable message.
 */
export async function change<T>(live: LiveCache, run: () => Promise<T>, done: string): Promise<T> {
  try {
    const result = await run();
    if (done !== '') showToast('good', done);
    live.refresh();
    return result;
  } catch (error) {
    throw new Error(problemMessage(error), { cause: error });
  }
}

/** The functions with which a web UI button or dialog runs an API write, reports its result and refreshes the page. */
export interface ClusterActions {
  /** Runs the request and throws on failure, so that a dialog can show the error. */
  readonly change: <T>(run: () => Promise<T>, done: string) => Promise<T>;
  /** Runs the request and shows a failure as a toast. */
  readonly act: (run: () => Promise<unknown>, done: string) => Promise<void>;
}

/** Web UI hook that returns functions that run an API write, report its result and refresh the page. */
export function useClusterActions(): ClusterActions {
  const live = useLiveCache();
  return {
    change: (run, done) => change(live, run, done),
    act: async (run, done) => {
      try {
        await change(live, run, done);
      } catch (error) {
        showToast('bad', error instanceof Error ? error.message : String(error));
      }
    },
  };
}
