// SPDX-License-Identifier: MPL-2.0
// Web UI sessions. A signed-in browser holds no token, only a cookie that scripts can't read.

import { bool, type Static, str, struct, time } from '../schema.ts';

/** A signed-in web UI session. */
export const UISession = struct('UISession', {
  ID: str,
  /** The token that the session acts as. The session ends with it. */
  AccessorID: str,
  TokenName: str,
  Created: time,
  Expires: time,
  /** Where the session was started. */
  Address: str,
  /** The browser's user agent. */
  Browser: str,
  /** Whether this is the caller's own session. */
  Current: bool,
});
export interface UISession extends Static<typeof UISession> {}

/** The prefix of a session's secret, which is valid only in a browser's cookie. */
const secretPrefix = 'serai-ui-';
/** Builds a web UI session secret from a random string. */
export const sessionSecret = (random: string): string => secretPrefix + random;
/** Whether a string is a web UI session secret rather than an ACL token. */
export const isSessionSecret = (text: string): boolean => text.startsWith(secretPrefix);

/**
 * The header that the web UI sends with each request, as CSRF protection when the browser sends no origin information.
 * Other origins can't set it, since the agent never allows that.
 */
export const uiHeader = 'x-serai-ui';
