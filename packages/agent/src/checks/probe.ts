// SPDX-License-Identifier: MPL-2.0
// Runs one probe under a timeout and turns whatever happens into an outcome.

import { AppError, type Clock } from '#base';
import type { CheckConventions } from './conventions.ts';

/** The status of a health check. */
export type CheckStatus = 'passing' | 'warning' | 'critical';

/** The status and output of one run of a health check. */
export interface CheckOutcome {
  readonly status: CheckStatus;
  readonly output: string;
  /** The response status of an HTTP probe. */
  readonly statusCode?: number;
}

/**
 * The clock, abort signal and Nomad or Consul conventions for one run of a health check. The signal aborts on timeout
 * and when the check stops.
 */
export interface ProbeContext {
  readonly conventions: CheckConventions;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** The TLS fields of a check, which Nomad and Consul name alike. */
export interface CheckTls {
  readonly TLSSkipVerify: boolean;
  /** Empty: the host of the target. */
  readonly TLSServerName: string;
}

/**
 * Runs a health check once, under a timeout. An error or a timeout is a critical outcome; only an abort of the given
 * signal rejects.
 */
export async function runProbe(
  probe: (context: ProbeContext) => Promise<CheckOutcome>,
  options: ProbeContext & { readonly timeoutMs: number; readonly maxOutputBytes?: number | undefined },
): Promise<CheckOutcome> {
  const { conventions, clock, signal, timeoutMs, maxOutputBytes = conventions.maxOutputBytes } = options;
  const timeout = new AbortController();
  const timer = clock.after(timeoutMs, () =>
    timeout.abort(new AppError('timeout', conventions.text.timeout(timeoutMs / 1000))),
  );
  let outcome: CheckOutcome;
  try {
    outcome = await probe({ conventions, clock, signal: AbortSignal.any([signal, timeout.signal]) });
  } catch (error) {
    if (signal.aborted) throw error;
    outcome = failureOutcome(timeout.signal.aborted ? timeout.signal.reason : error, conventions);
  } finally {
    timer.cancel();
  }
  return { ...outcome, output: truncate(outcome.output, maxOutputBytes) };
}

/** Converts an error to a critical health check result, with the error's message as the output. */
export function failureOutcome(error: unknown, { text }: CheckConventions): CheckOutcome {
  return { status: 'critical', output: text.failure(AppError.from(error).message) };
}

/** A check's TLS fields as options of Node's TLS client. */
export function checkTlsOptions(tls: CheckTls): { rejectUnauthorized: boolean; servername?: string } {
  return {
    rejectUnauthorized: !tls.TLSSkipVerify,
    ...(tls.TLSServerName === '' ? {} : { servername: tls.TLSServerName }),
  };
}

function truncate(text: string, maxBytes: number): string {
  const bytes = Buffer.from(text, 'utf8');
  if (bytes.length <= maxBytes) return text;
  // The cut may split a character.
  return bytes
    .subarray(0, maxBytes)
    .toString('utf8')
    .replace(/\uFFFD+$/, '');
}
