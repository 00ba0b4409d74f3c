// SPDX-License-Identifier: MPL-2.0
// A server that is cut off can't know whether a token was revoked, so it gives users no secrets.

import { returnsSecretFor } from '#audit';
import type { AccessGuard } from './guard.ts';
import type { IncomingCall } from './incoming-call.ts';

/** Returns a call's arguments, without `AllowStale` if a user reads a secret. Nodes and tasks keep their stale reads. */
export function withoutStaleSecrets<Args>(
  { method, args }: Pick<IncomingCall, 'method'> & { readonly args: Args },
  guard: () => Pick<AccessGuard, 'knownCaller'>,
): Args {
  const { AllowStale: isStale } = args as { readonly AllowStale?: boolean };
  if (!isStale || !returnsSecretFor(method, args) || isNodeOrTask(guard())) return args;
  return { ...args, AllowStale: false };
}

function isNodeOrTask(guard: Pick<AccessGuard, 'knownCaller'>): boolean {
  try {
    const kind = guard.knownCaller?.kind;
    return kind === 'node' || kind === 'workload';
  } catch {
    // An unknown token is denied later, where the denial is audited.
    return false;
  }
}
