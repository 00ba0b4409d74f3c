// SPDX-License-Identifier: MPL-2.0
// Retries across a CA change. After a snapshot restore changes the CA, an agent briefly serves its old certificate.

import { AppError, type Clock, retry } from '#base';
import { explainTlsError } from './tls-error.ts';

/** How long to retry, in milliseconds. A follower must first get its new certificate from the leader. */
const retryWindowMs = 20_000;
/** Delay between attempts, in milliseconds. */
const retryDelayMs = 200;

/**
 * Retries a CLI request for up to 20 seconds while it fails with a TLS error, as it does briefly after a snapshot
 * restore changes the cluster's CA. Other errors are thrown immediately.
 */
export async function retryDuringCaChange<T>(clock: Clock, work: () => Promise<T>): Promise<T> {
  return await retry({ clock }, { everyMs: retryDelayMs, forMs: retryWindowMs, when: isTlsFailure }, work);
}

function isTlsFailure(error: unknown): boolean {
  const { code, cause } = AppError.from(error);
  return code === 'unavailable' && cause instanceof Error && explainTlsError(cause, true) !== undefined;
}
