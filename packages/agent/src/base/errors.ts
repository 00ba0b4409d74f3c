// SPDX-License-Identifier: MPL-2.0
// AppError, the one error class for all failures that callers need to distinguish.

/** The category of an AppError. It determines the HTTP status (see `httpStatus`) and the CLI exit code. */
export type ErrorCode =
  /** Invalid input that the caller must change. */
  | 'invalid'
  /** The caller's identity is unknown. */
  | 'unauthenticated'
  /** The caller is known but lacks permission. */
  | 'denied'
  | 'not-found'
  /** The object changed since it was read, or already exists. */
  | 'conflict'
  /** A size, queue or connection limit was reached. */
  | 'limit'
  /** A temporary failure: no leader, no path to the node, or shutting down. */
  | 'unavailable'
  | 'timeout'
  /** The caller canceled the operation. */
  | 'canceled'
  /** A method or mode that this agent does not support. */
  | 'unsupported'
  /** A bug or a system failure. */
  | 'internal';

const statusOf: Readonly<Record<ErrorCode, number>> = {
  invalid: 400,
  unauthenticated: 401,
  denied: 403,
  'not-found': 404,
  conflict: 409,
  limit: 429,
  unavailable: 500,
  timeout: 500,
  canceled: 500,
  unsupported: 501,
  internal: 500,
};

const reasonCodes = [
  'audit-failed',
  'ingress-node-excluded',
  'join-token-invalid',
  'label-revoked',
  'node-identity-in-use',
  'rule-refused',
  'sealing-key-external',
  'secret-in-use',
  'server-silent',
  'server-stopping',
  'unencodable',
  'unnamed-loss',
  'value-copied',
  'write-refused',
  'write-too-large',
] as const;

/** A specific cause of an AppError that some caller acts on. RPC and HTTP responses carry it, so never rename one. */
export type ReasonCode = (typeof reasonCodes)[number];

/** Returns a value as a reason code, or undefined if this release does not know it. */
export const knownReason = (value: unknown): ReasonCode | undefined =>
  reasonCodes.find((code) => code === value);

/** The optional parts of an `AppError`: a reason code, an HTTP status override, log fields and the cause. */
export interface AppErrorOptions {
  readonly reason?: ReasonCode | undefined;
  /** Overrides the code's HTTP status where Nomad returns a different one. */
  readonly status?: number;
  /** Structured fields for the log. Must not contain secrets. */
  readonly context?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

/**
 * An error with a code and an HTTP status. Its message reaches the user unchanged, so it should name the object, the
 * cause and the fix.
 */
export class AppError extends Error {
  override readonly name = 'AppError';
  readonly code: ErrorCode;
  readonly reasonCode: ReasonCode | undefined;
  readonly status: number;
  readonly context: Readonly<Record<string, unknown>>;

  constructor(code: ErrorCode, message: string, options: AppErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.reasonCode = options.reason;
    this.status = options.status ?? statusOf[code];
    this.context = options.context ?? {};
  }

  /** Converts any thrown value to an AppError. Call it once, at a boundary such as a request handler. */
  static from(error: unknown): AppError {
    if (error instanceof AppError) return error;
    if (error instanceof Error) {
      if (error.name === 'AbortError') return new AppError('canceled', error.message, { cause: error });
      const reason = 'reasonCode' in error ? knownReason(error.reasonCode) : undefined;
      return new AppError('internal', error.message, { reason, cause: error });
    }
    return new AppError('internal', String(error));
  }
}

/** Returns `value`, or throws if it is null or undefined. Use it only where a missing value would be a bug in Serai. */
export function must<T>(value: T | null | undefined, what: string): T {
  if (value === null || value === undefined) throw new Error(`missing ${what}`);
  return value;
}

/** Invalid arguments or flags. The CLI prints the message and a pointer to the command's help. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Whether an error only reports that the operation was canceled or aborted. */
export function isCanceled(error: unknown): boolean {
  if (error instanceof AppError) return error.code === 'canceled';
  return error instanceof Error && error.name === 'AbortError';
}

/** Creates the error for a request that Nomad or Consul rejects with status 500, although the caller is at fault. */
export const rejected500 = (message: string, code: ErrorCode = 'invalid'): AppError =>
  new AppError(code, message, { status: 500 });
