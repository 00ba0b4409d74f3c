// SPDX-License-Identifier: MPL-2.0
// Determines the user at startup, from a sign-in link, an existing session, or anonymous access.

import { ApiError, routes } from '@serai/api';
import { problemText } from '../problem.tsx';
import { client, enterByAddress, type Who, who } from './session.ts';

/** The session at startup: a user, or the reason why a sign-in is required. */
export interface Entry {
  /** Undefined if a sign-in is required. */
  readonly who: Who | undefined;
  /** Why the automatic sign-in failed, or ''. */
  readonly reason: string;
}

/** Completes any sign-in from the URL and returns the session to start with. */
export async function enter(): Promise<Entry> {
  let reason = await enterByAddress().then(
    () => '',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
  const found = await who().catch((error: unknown) => {
    reason = problemText(error);
    return undefined;
  });
  if (found?.kind === 'nobody' && !(await mayLook())) return { who: undefined, reason };
  return { who: found, reason };
}

/** Whether the anonymous policy allows listing jobs. */
async function mayLook(): Promise<boolean> {
  return await client()
    .value(routes.jobs.list, { options: { namespace: '*', perPage: 1 } })
    .then(
      () => true,
      (error: unknown) => !(error instanceof ApiError) || (error.status !== 403 && error.status !== 401),
    );
}
