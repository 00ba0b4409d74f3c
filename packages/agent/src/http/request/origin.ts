// SPDX-License-Identifier: MPL-2.0
// CSRF protection: a page from another origin must not make changes through a user's browser. Without ACLs, no missing
// token would stop it.

import type { IncomingHttpHeaders } from 'node:http';
import type { Route } from '@serai/api';
import { AppError } from '#base';

/**
 * Rejects a cross-origin browser request that would change something. Browsers always send `Origin` with cross-origin
 * requests other than GET, and other clients send none. A proxy that changes Host must forward the original.
 */
export function checkOrigin(method: string, headers: IncomingHttpHeaders, route: Route): void {
  const { origin } = headers;
  if (!changes(method, route)) return;
  if (headers['sec-fetch-site'] === 'cross-site') throw refused();
  if (origin !== undefined && origin !== '' && !isOwnOrigin(headers)) throw refused();
}

/** Whether a request's `Origin` header names the agent itself, by Host or X-Forwarded-Host. */
export function isOwnOrigin({ origin = '', host, ...headers }: IncomingHttpHeaders): boolean {
  const named = hostOf(origin);
  return named !== undefined && (named === host || named === headers['x-forwarded-host']);
}

function changes(method: string, route: Route): boolean {
  const { audit } = route.security;
  return method !== 'GET' || audit === 'write' || audit === 'critical';
}

/** `https://ui.example:8080` → `ui.example:8080`. Returns undefined for "null" and other non-origins. */
function hostOf(origin: string): string | undefined {
  const start = origin.indexOf('://');
  return start < 0 ? undefined : origin.slice(start + 3);
}

function refused(): AppError {
  return new AppError('denied', 'cross-origin requests may not make changes');
}
