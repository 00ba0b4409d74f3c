// SPDX-License-Identifier: MPL-2.0
// The interface through which templates get their data. The client gives each task one source per `SourceName`, which
// reads with the task's permissions. It calls `watch` once per dependency, however many of the task's templates use it,
// and aborts the signal when none does any longer.
//
// Rules for a source:
//   - `watch` yields the current value as soon as it has it, then each new one, until the signal is aborted. Yielding an
//     equal value again has no effect.
//   - `index` must not decrease during a watch. A reading with a lower index is stale and is ignored.
//   - On failure it throws an AppError. The caller backs off and watches again according to the agent's `vault_retry`,
//     `consul_retry` and `nomad_retry`, so a source neither retries nor stops a task. The last data stays in use
//     meanwhile. `denied` means that the task lacks permission; the caller retries within 30 s.
//   - Error messages may be shown to users. They name the query and the cause, and never contain a value.
//   - The source renews a lease for as long as the watch lasts. When renewal is no longer possible, it fetches the secret
//     again and yields it, which triggers the template's `change_mode`. On abort it does not revoke the lease, because
//     the task may keep running under the next agent. Leases expire with the task's token.

import type { Dependency } from './dependency.ts';

/** One version of a piece of external data that a template watches, such as a variable or secret. */
export interface SourceReading {
  /** grows with each change */
  readonly index: number;
  /** Plain data without class instances, in the shape documented on `Dependency`. Null if it does not exist. */
  readonly value: unknown;
  /** Returns false once the value is known to have expired or been revoked. A task is not started with such a value. */
  readonly isUsable?: () => boolean;
  /**
   * Set for a secret that stops working. Called when its replacement arrives, it returns the remaining lifetime in
   * milliseconds, which limits the template's `wait` and `splay`. It returns 0 if the secret may have ended already.
   */
  readonly validForMs?: () => number;
}

/**
 * The interface through which task templates watch external data in one system, such as Vault. It streams the current
 * and future values of each lookup.
 */
export interface TemplateSource {
  watch(dependency: Dependency, signal: AbortSignal): AsyncIterable<SourceReading>;
}
