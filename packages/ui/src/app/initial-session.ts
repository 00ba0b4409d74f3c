// SPDX-License-Identifier: MPL-2.0
// Determines the user at startup, from a sign-in link, an existing session, or anonymous access.

import { ApiError, routes } from '@serai/api';
import { problemMessage } from './problem.tsx';
import { type CurrentUser, client, fetchCurrentUser, signInFromUrl } from './session/session.ts';

/** The web UI's sign-in state at startup: the current user, or the reason why a sign-in is required. */
export interface InitialSession {
  /** Undefined if a sign-in is required. */
  readonly user: CurrentUser | undefined;
  /** Why the automatic sign-in failed, or ''. */
  readonly reason: string;
  /** Whether the agent could not say who the user is, so that a session may still exist. */
  readonly isUnknown?: boolean;
}

/** Determines the web UI's user at startup, from a sign-in link in the URL, an existing session or anonymous access. */
export async function loadInitialSession(): Promise<InitialSession> {
  let reason = await signInFromUrl().then(
    () => '',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
  const found = await fetchCurrentUser().catch((error: unknown) => {
    reason = problemMessage(error);
    return undefined;
  });
  const isLockedOut = found?.kind === 'nobody' && !(await hasAnonymousAccess());
  return { user: isLockedOut ? undefined : found, reason, isUnknown: found === undefined };
}

/** Whether the anonymous policy allows listing jobs. */
async function hasAnonymousAccess(): Promise<boolean> {
  return await client()
    .value(routes.aclExplain.may, { body: { Actions: ['list-jobs on any namespace'] } })
    .then(
      ({ Answers }) => Answers?.[0]?.Allowed === true,
      // The browser port denies every request without a token.
      (error: unknown) => !(error instanceof ApiError) || (error.status !== 403 && error.status !== 401),
    );
}
