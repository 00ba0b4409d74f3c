// SPDX-License-Identifier: MPL-2.0
// Maps an error to an HTTP status and a plain-text message, as Nomad does. Some messages determine the status
// regardless of their source.

import { DecodeError } from '@serai/api';
import { AppError, type ReasonCode } from '#base';
import type { Meta } from './outcome.ts';

/** The status and message of an HTTP error response. */
export interface Failure {
  readonly status: number;
  readonly text: string;
  readonly reason?: ReasonCode;
  /** The ID with which `acl explain` can look up a denial. */
  readonly requestId?: string;
  /** The query metadata of a not-found response. */
  readonly meta?: Meta;
  /** The unexpected error to log, or undefined for an expected failure. */
  readonly bug: unknown;
}

/** Messages that determine the status. Prefixes added by forwarding agents are removed. */
const knownEndings: readonly (readonly [text: string, status: number])[] = [
  ['Permission denied', 403],
  ['ACL token not found', 403],
  ['ACL token expired', 403],
  ['Job registration, dispatch, and scale are disabled by the scheduler configuration', 403],
  ['Filter expression cannot be used with other filter parameters', 400],
];

/** Converts an error to the status and message that Nomad's API returns. */
export function describeFailure(error: unknown): Failure {
  if (error instanceof DecodeError) return { status: 400, text: error.message, bug: undefined };
  if (!(error instanceof AppError)) {
    // Its message may reveal internals.
    return { status: 500, text: 'internal error: the log of the agent has the details', bug: error };
  }
  const { message, status, code, context, reasonCode: reason } = error;
  // A local error about the object named in the path keeps its own status.
  if (code === 'not-found') {
    const meta = context['meta'] as Meta | undefined;
    return { status, text: message, bug: undefined, ...(meta && { meta }), ...(reason && { reason }) };
  }
  const id = context['requestId'];
  const known = { ...(typeof id === 'string' && { requestId: id }), ...(reason && { reason }) };
  for (const [ending, fixed] of knownEndings)
    if (message.endsWith(ending)) return { status: fixed, text: ending, bug: undefined, ...known };
  return { status: isErrorStatus(status) ? status : 500, text: message, bug: undefined, ...known };
}

function isErrorStatus(status: number): boolean {
  return Number.isInteger(status) && status >= 400 && status <= 599;
}
