// SPDX-License-Identifier: MPL-2.0
// Converts between AppError and RPC error strings. An HTTP status is preserved as the prefix `RPC Error::
// <status>,<message>`.

import { AppError, type ErrorCode } from '#base';

const codedPrefix = 'RPC Error:: ';
/** Go's connection pool puts this before every error without a status, once per hop. */
const hopPrefix = 'rpc error: ';

const codeOfStatus: Readonly<Record<number, ErrorCode>> = {
  400: 'invalid',
  401: 'unauthenticated',
  403: 'denied',
  404: 'not-found',
  409: 'conflict',
  413: 'limit',
  429: 'limit',
  501: 'unsupported',
};

/** The error with which a stopping server ends its blocking queries. They can be retried on any other server. */
export const leavingText = 'this server is stopping';

/** Texts without a status whose meaning a caller must still be able to tell. Matched anywhere in the text. */
const knownTexts: readonly (readonly [string, ErrorCode])[] = [
  ['No cluster leader', 'unavailable'],
  ['Not ready to serve consistent reads', 'unavailable'],
  ['No path to region', 'unavailable'],
  [leavingText, 'unavailable'],
  ['No path to node', 'not-found'],
  ["rpc: can't find", 'unsupported'],
  ['Unknown rpc method', 'unsupported'],
];
/** Nomad's HTTP layer looks at the end of the text for these. */
const knownEndings: readonly (readonly [string, ErrorCode])[] = [
  ['Permission denied', 'denied'],
  ['ACL token not found', 'denied'],
  ['ACL token expired', 'denied'],
];

export function codeForStatus(status: number): ErrorCode {
  return codeOfStatus[status] ?? 'internal';
}

/** Before the text of a refusal: under which id its reason is kept. Who knows nothing of it looks at the end only. */
const refusalPrefix = /^request ([0-9a-f]{1,64}): /;

/** Returns an error's message for another agent, prefixed with its request ID if it has one. */
export function withRequestId(error: AppError): string {
  const id = error.context['requestId'];
  return typeof id === 'string' ? `request ${id}: ${error.message}` : error.message;
}

/** Splits the request ID prefix that `withRequestId` added from an error message. */
export function withoutRequestId(text: string): {
  readonly message: string;
  readonly context: { requestId?: string };
} {
  const found = refusalPrefix.exec(text);
  if (!found?.[1]) return { message: text, context: {} };
  return { message: text.slice(found[0].length), context: { requestId: found[1] } };
}

/** Encodes an error for the RPC wire. Errors with status 500 are sent as plain strings, as in Nomad. */
export function toWireText(error: AppError): string {
  return error.status === 500 ? error.message : `${codedPrefix}${error.status},${withRequestId(error)}`;
}

/**
 * Decodes an RPC error string from a peer. With `hop`, it came through a connection pool, so a plain string gets the
 * pool's prefix.
 */
export function fromWireText(text: string, options: { hop?: boolean } = {}): AppError {
  const coded = /^RPC Error:: (\d{3}),/.exec(text);
  if (coded) {
    const status = Number(coded[1]);
    const { message, context } = withoutRequestId(text.slice(coded[0].length));
    return new AppError(codeForStatus(status), message, { status, context });
  }
  const message = options.hop ? hopPrefix + text : text;
  const known =
    knownTexts.find(([part]) => text.includes(part)) ?? knownEndings.find(([end]) => text.endsWith(end));
  return new AppError(known?.[1] ?? 'internal', message);
}

/** Creates the error for a connection that failed before a call was sent (`dial`) or during it (`lost`). */
export function connectionError(
  kind: 'dial' | 'lost',
  text: string,
  options: { cause?: unknown; address?: string } = {},
): AppError {
  return new AppError('unavailable', hopPrefix + text, {
    context: { connection: kind, ...(options.address === undefined ? {} : { address: options.address }) },
    cause: options.cause,
  });
}

/**
 * Classifies a connection error: `dial` if nothing was sent, `lost` if the peer may have acted on the call, and
 * undefined for other errors.
 */
export function connectionFailure(error: unknown): 'dial' | 'lost' | undefined {
  if (!(error instanceof AppError)) return undefined;
  const kind = error.context['connection'];
  return kind === 'dial' || kind === 'lost' ? kind : undefined;
}

export function isLeaving(error: AppError): boolean {
  return error.message.includes(leavingText);
}

/**
 * Whether a server failed to forward a call because it could not reach the target. Nothing was sent there, so another
 * server can be tried.
 */
export function isStranded(error: AppError): boolean {
  return connectionFailure(error) === undefined && error.message.includes('failed to get conn');
}
