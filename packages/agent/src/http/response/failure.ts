// SPDX-License-Identifier: MPL-2.0
// Maps an error to an HTTP status and a plain-text message, as Nomad does. Some messages determine the status
// regardless of their source.

import { DecodeError } from '@serai/api';
import { AppError } from '#base';
import type { Meta } from './outcome.ts';

export interface Failure {
  readonly status: number;
  readonly text: string;
  /** under which an operator finds why it was refused */
  readonly requestId?: string;
  /** what is known about an answer that found nothing */
  readonly meta?: Meta;
  /** undefined: the caller's fault, or one that is expected to happen. Otherwise worth a log line. */
  readonly bug: unknown;
}

/** A text that ends so is cut to this end, whatever a hop has put before it. */
const knownEndings: readonly (readonly [text: string, status: number])[] = [
  ['Permission denied', 403],
  ['ACL token not found', 403],
  ['ACL token expired', 403],
  ['Job registration, dispatch, and scale are disabled by the scheduler configuration', 403],
  ['Filter expression cannot be used with other filter parameters', 400],
];

export function describeFailure(error: unknown): Failure {
  if (error instanceof DecodeError) return { status: 400, text: error.message, bug: undefined };
  if (!(error instanceof AppError)) {
    // Its message may tell of the inside of the program.
    return { status: 500, text: 'internal error: the log of the agent has the details', bug: error };
  }
  const { message, status, code, context } = error;
  // Found out here, about an object that the path names: its own status is right.
  if (code === 'not-found') {
    const meta = context['meta'] as Meta | undefined;
    return { status, text: message, bug: undefined, ...(meta && { meta }) };
  }
  const id = context['requestId'];
  const known = typeof id === 'string' ? { requestId: id } : {};
  for (const [ending, fixed] of knownEndings)
    if (message.endsWith(ending)) return { status: fixed, text: ending, bug: undefined, ...known };
  return { status: isErrorStatus(status) ? status : 500, text: message, bug: undefined, ...known };
}

function isErrorStatus(status: number): boolean {
  return Number.isInteger(status) && status >= 400 && status <= 599;
}
