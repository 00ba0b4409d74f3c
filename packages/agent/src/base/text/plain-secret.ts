// SPDX-License-Identifier: MPL-2.0
// The heuristic by which the posture audit and the built-in Sentinel policy recognize secrets in environment variables.

/** Case-insensitive patterns for environment variables. They have no backslashes, so they fit in a Sentinel string. */
export const plainSecret = {
  name: '(passw(or)?d|_pass$|_pwd$|secret|token|api_?key|private_?key|credential)',
  /** Names that match `name`, but say where a secret is or how long it lasts. */
  harmlessName: '(_(file|path|url|ttl)|proxy_pass)$',
  /** A value such as `postgres://user:password@host`, unless the password is interpolated. */
  urlWithPassword: '://[^/:@ ]*:[^/@$ ][^/@ ]*@',
} as const;
