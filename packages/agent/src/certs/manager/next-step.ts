// SPDX-License-Identifier: MPL-2.0
// Decides the certificate manager's next step from its current files and the time. Pure.

import { expiryLevel, type Lifetime } from '#pki';
import type { Held } from './certificate-files.ts';

export interface HolderView {
  readonly held: Pick<Held, 'key' | 'caPem' | 'rootId' | 'problems'> & {
    readonly certificate:
      | { readonly lifetime: Lifetime; readonly identity: { readonly notBeforeMs: number } }
      | undefined;
  };
  readonly nowMs: number;
  readonly hasToken: boolean;
  /** … put there since, for a CA that this machine does not know */
  readonly hasNewToken: boolean;
  /** random point of this certificate's life */
  readonly renewAtMs: number;
  /** root that new certificates chain to; '' : not known yet */
  readonly activeRootId: string;
  /** when to move to that root, if it is another one; random, so that not all move at once */
  readonly moveAtMs: number;
  /** after a failure, not before this time; 0: at once */
  readonly retryAtMs: number;
}

/**
 * The certificate manager's next action.
 *
 * ```
 * nothing ──join──▶ certificate ──renew──▶ certificate …
 *                       │ expired, or damaged
 *                       └──rejoin──▶ certificate
 * ```
 */
export type HolderStep =
  /** show the join token */
  | { readonly kind: 'join' }
  /** show the machine's key */
  | { readonly kind: 'rejoin'; readonly why: string }
  /** over the certificate that is still good */
  | { readonly kind: 'renew'; readonly why: 'age' | 'rotation' }
  | { readonly kind: 'wait'; readonly untilMs: number }
  /** this machine's clock is behind: nobody can be trusted by it */
  | { readonly kind: 'clock'; readonly message: string }
  /** only a person can help */
  | { readonly kind: 'stuck'; readonly message: string };

export function nextStep(view: HolderView): HolderStep {
  const { held, nowMs, retryAtMs } = view;
  if (retryAtMs > nowMs) return { kind: 'wait', untilMs: retryAtMs };
  if (view.hasNewToken) return { kind: 'join' };
  const { certificate, caPem, key } = held;
  if (!certificate || caPem === undefined || !key) return withoutCertificate(view);
  const { lifetime, identity } = certificate;
  if (nowMs < identity.notBeforeMs)
    return { kind: 'clock', message: earlyClock(identity.notBeforeMs, nowMs) };
  if (nowMs >= lifetime.notAfterMs) {
    return { kind: 'rejoin', why: `the certificate expired at ${iso(lifetime.notAfterMs)}` };
  }
  const moves = view.activeRootId !== '' && view.activeRootId !== held.rootId;
  if (moves && nowMs >= view.moveAtMs) return { kind: 'renew', why: 'rotation' };
  if (nowMs >= view.renewAtMs) return { kind: 'renew', why: 'age' };
  const untilMs = moves ? Math.min(view.renewAtMs, view.moveAtMs) : view.renewAtMs;
  return { kind: 'wait', untilMs };
}

/** The key is what was certified: who still has it, and the CA, can prove it and needs no token. */
function withoutCertificate({ held, hasToken }: HolderView): HolderStep {
  if (held.key && held.caPem !== undefined && held.problems.length > 0) {
    return { kind: 'rejoin', why: held.problems.join('; ') };
  }
  if (hasToken) return { kind: 'join' };
  const damaged = held.problems.length === 0 ? '' : ` (${held.problems.join('; ')})`;
  return {
    kind: 'stuck',
    message: `this agent has no certificate${damaged} and no join token: make one with "serai join-token create -role client" on a server, write it into a file (mode 0600) and name that file in tls.join_token_file`,
  };
}

const iso = (ms: number): string => new Date(ms).toISOString();

function earlyClock(notBeforeMs: number, nowMs: number): string {
  return `this machine's clock says ${iso(nowMs)}, but its certificate is not valid before ${iso(notBeforeMs)}: set the clock; the agent goes on by itself then`;
}

/** Returns the log level for a failed renewal, which rises as the certificate nears expiry. */
export function renewalUrgency(lifetime: Lifetime, nowMs: number): 'debug' | 'warn' | 'error' {
  const level = expiryLevel(lifetime, nowMs);
  if (level === undefined || level === 50) return level === 50 ? 'warn' : 'debug';
  return level <= 5 ? 'error' : 'warn';
}

/**
 * Returns the time in milliseconds over which agents spread their renewals to a new root: a twentieth of the
 * certificate's lifetime, at most ten minutes.
 */
export function moveSpreadMs({ issuedMs, notAfterMs }: Lifetime): number {
  return Math.min(600_000, (notAfterMs - issuedMs) / 20);
}
