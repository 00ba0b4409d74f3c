// SPDX-License-Identifier: MPL-2.0
// Converts between AppError and RPC error strings. An HTTP status is preserved as the prefix `RPC Error::
// <status>,<message>`.

import { AppError, type ErrorCode, knownReason, type ReasonCode } from '#base';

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

/** Creates the error with which a stopping server ends its blocking queries. They can be retried on any other server. */
export const serverStoppingError = (): AppError =>
  new AppError('unavailable', 'this server is stopping', { reason: 'server-stopping' });

/**
 * The failures that Nomad and Consul report too, each with the text that identifies it. They send no reason code, and
 * each hop may add a prefix. Their agents and tools match these texts, so they must not change.
 */
const reasonTexts = {
  'no-leader': /No cluster leader/,
  'not-ready': /Not ready to serve consistent reads/,
  'no-path-to-region': /No path to region/,
  'no-path-to-datacenter': /No path to datacenter/,
  'no-path-to-node': /No path to node/,
  // Of a call that another server has passed to a node. The node's own errors have at most one such prefix.
  'node-connection-lost': new RegExp(`^${hopPrefix}${hopPrefix}`),
  'dial-failed': /failed to get conn/,
  'unknown-method': /rpc: can't find|Unknown rpc method/,
  'permission-denied': /Permission denied/,
  'token-not-found': /ACL token not found/,
  'token-expired': /ACL token expired/,
  'consul-acl-not-found': /ACL not found/,
  'consul-token-denied': /Permission denied: .{0,200}token.{0,200} lacks permission '/,
  'node-not-found': /node not found/i,
  'unknown-node': /Unknown node "/,
  'unknown-allocation': /unknown allocation (ID )?"/i,
  'node-secret-mismatch': /node secret ID does not match/i,
  'service-not-found': /service registration not found/,
  // Serai's own text, for streams, which carry no reason code.
  'server-stopping': /this server is stopping/,
  // Serai's own text. It matches only without a hop's prefix, which a code would not express.
  'csi-plugin-failed': /^CSI plugin/,
} as const;

/** A cause of an RPC failure that callers tell apart. */
export type ErrorReason = ReasonCode | keyof typeof reasonTexts;

/** Whether an error has one of the given causes. Works alike for errors from a peer and from a server in this process. */
export function hasReason(error: unknown, ...reasons: readonly ErrorReason[]): boolean {
  const { reasonCode, message } = AppError.from(error);
  const texts: Partial<Record<ErrorReason, RegExp>> = reasonTexts;
  return reasons.some((each) => each === reasonCode || texts[each]?.test(message));
}

/** The codes of errors that arrive without a status. The first match applies. */
const codeOfText: readonly (readonly [RegExp, ErrorCode])[] = [
  [reasonTexts['no-leader'], 'unavailable'],
  [reasonTexts['not-ready'], 'unavailable'],
  [reasonTexts['no-path-to-region'], 'unavailable'],
  [reasonTexts['server-stopping'], 'unavailable'],
  [reasonTexts['no-path-to-node'], 'not-found'],
  [reasonTexts['unknown-method'], 'unsupported'],
  // Nomad's HTTP layer matches these at the end of the text only.
  [/(Permission denied|ACL token not found|ACL token expired)$/, 'denied'],
];

/** Maps the HTTP status in an RPC error to the corresponding AppError code. */
export function codeForStatus(status: number): ErrorCode {
  return codeOfStatus[status] ?? 'internal';
}

/** The prefix of a denial that carries its request ID. Agents that do not know it match only the end of the text. */
const requestIdPrefix = /^request ([0-9a-f]{1,64}): /;

/** Returns an error's message for another agent, prefixed with its request ID if it has one. */
export function withRequestId(error: AppError): string {
  const id = error.context['requestId'];
  return typeof id === 'string' ? `request ${id}: ${error.message}` : error.message;
}

/** Splits the message of an RPC error from another agent into its request ID prefix, if any, and the remaining text. */
export function withoutRequestId(text: string): {
  readonly message: string;
  readonly context: { requestId?: string };
} {
  const found = requestIdPrefix.exec(text);
  if (!found?.[1]) return { message: text, context: {} };
  return { message: text.slice(found[0].length), context: { requestId: found[1] } };
}

const codeForText = (text: string): ErrorCode | undefined =>
  codeOfText.find(([pattern]) => pattern.test(text))?.[1];

/**
 * Encodes an error for the RPC wire. Errors with status 500 are sent as plain strings, as in Nomad. The exception is a
 * temporary failure that its text does not identify: an explicit 500 tells the caller that it can be retried.
 */
export function toWireText(error: AppError): string {
  const { code, message, status } = error;
  const needsMark = code === 'unavailable' && !connectionFailure(error) && !codeForText(message);
  return status === 500 && !needsMark ? message : `${codedPrefix}${status},${withRequestId(error)}`;
}

/**
 * Converts the error string in another agent's RPC response to an AppError. Set `hop` if the call went through a
 * connection pool: a string without an HTTP status then gets the pool's error prefix.
 */
export function fromWireText(
  text: string,
  options: { hop?: boolean; reason?: string | undefined } = {},
): AppError {
  const reason = knownReason(options.reason);
  const coded = /^RPC Error:: (\d{3}),/.exec(text);
  if (coded) {
    const status = Number(coded[1]);
    const { message, context } = withoutRequestId(text.slice(coded[0].length));
    const code = status === 500 ? 'unavailable' : codeForStatus(status);
    return new AppError(code, message, { reason, status, context });
  }
  const message = options.hop ? hopPrefix + text : text;
  return new AppError(codeForText(text) ?? 'internal', message, { reason });
}

/** Creates the error for an RPC connection that failed before a call was sent (`dial`) or during it (`lost`). */
export function connectionError(
  kind: 'dial' | 'lost',
  text: string,
  options: { cause?: unknown; address?: string; reason?: ReasonCode } = {},
): AppError {
  return new AppError('unavailable', hopPrefix + text, {
    context: { connection: kind, ...(options.address === undefined ? {} : { address: options.address }) },
    cause: options.cause,
    reason: options.reason,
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

/**
 * Whether a server failed to forward a call because it could not reach the target. Nothing was sent there, so another
 * server can be tried.
 */
export function isForwardingDialFailure(error: AppError): boolean {
  return connectionFailure(error) === undefined && hasReason(error, 'dial-failed');
}
