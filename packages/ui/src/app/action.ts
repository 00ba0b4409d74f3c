// SPDX-License-Identifier: MPL-2.0
// Runs the request behind a button, reports the result, and refreshes the page's data.

import { ApiError } from '@serai/api';
import { useRef } from 'preact/hooks';
import { showToast } from '../design/index.ts';
import { type LiveCache, useLiveCache } from '../live/index.ts';
import { problemStrings } from '../strings/problems.ts';
import { problemMessage } from './problem.tsx';
import { fetchCurrentUser } from './session/session.ts';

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
    // The cause may be someone else's change, which the page then shows.
    live.refresh();
    throw new Error(await failureMessage(error), { cause: error });
  }
}

async function failureMessage(error: unknown): Promise<string> {
  // After a network error, it is unknown whether the agent received the request.
  if (error instanceof TypeError) return `${problemStrings.offline}. ${problemStrings.unconfirmedHint}`;
  return (await wasSignedOut(error)) ? problemStrings.signedOut : problemMessage(error);
}

/** Whether a request was denied for lack of a session, rather than of a permission. */
export async function wasSignedOut(error: unknown): Promise<boolean> {
  if (!(error instanceof ApiError) || (error.status !== 401 && error.status !== 403)) return false;
  return (await fetchCurrentUser().catch(() => undefined))?.kind === 'nobody';
}

/** The functions with which a web UI button or dialog runs an API write, reports its result and refreshes the page. */
export interface ClusterActions {
  /** Runs the request and throws on failure, so that a dialog can show the error. */
  readonly change: <T>(run: () => Promise<T>, done: string) => Promise<T>;
  /** Runs the request and shows a failure as a toast. Does nothing while the same action is still running. */
  readonly act: (run: () => Promise<unknown>, done: string) => Promise<void>;
}

/** Web UI hook that returns functions that run an API write, report its result and refresh the page. */
export function useClusterActions(): ClusterActions {
  const live = useLiveCache();
  const running = useRef(new Set<string>()).current;
  return {
    change: (run, done) => change(live, run, done),
    act: async (run, done) => {
      if (running.has(done)) return;
      running.add(done);
      try {
        await change(live, run, done);
      } catch (error) {
        showToast('bad', error instanceof Error ? error.message : String(error), done || undefined);
      } finally {
        running.delete(done);
      }
    },
  };
}

/**
 * Awaits an API read in the web UI and returns its response, or undefined if the object does not exist (404). Use it to
 * check before a write that would replace an object.
 */
export async function findExisting<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined;
    throw error;
  }
}
