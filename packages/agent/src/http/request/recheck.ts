// SPDX-License-Identifier: MPL-2.0
// Re-authorizes streams that the agent serves itself, so that they end soon after the caller loses the permission.

import type { Route } from '@serai/api';
import { AppError, type Clock } from '#base';
import type { Authenticator, Credentials } from '../dependencies.ts';

/**
 * Interval in milliseconds at which the ACL permissions of the caller of a streaming HTTP request are checked again.
 */
export const recheckMs = 500;

/**
 * Periodically checks the ACL permissions of a streaming HTTP request's caller again, and calls `refused` once if
 * access is lost. Returns a function that stops the checks.
 */
export function reauthorizePeriodically(
  asked: { readonly credentials: Credentials; readonly route: Route },
  dependencies: { readonly authenticator: Authenticator; readonly clock: Clock },
  refused: (error: AppError) => void,
): () => void {
  const { credentials, route } = asked;
  const { here, rate } = route.security;
  if (here === undefined || rate !== 'stream') return () => {};
  const { authenticator, clock } = dependencies;
  let asking = false;
  const ask = async (): Promise<void> => {
    if (asking) return;
    asking = true;
    try {
      await authenticator.authenticate({ ...credentials, fresh: true }, route);
    } catch (error) {
      timer.cancel();
      refused(AppError.from(error));
    }
    asking = false;
  };
  const timer = clock.every(recheckMs, () => void ask(), { unref: true });
  return () => timer.cancel();
}
