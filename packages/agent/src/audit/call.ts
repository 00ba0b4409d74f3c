// SPDX-License-Identifier: MPL-2.0
// The fields that the audit log records about a call: who made it, what it was, its source and its outcome. Bodies,
// query strings, headers and error messages are deliberately excluded, since they may contain secrets.

import type { ErrorCode } from '#base';

/** The caller of an audited request, as far as it is known when the request arrives. */
export interface AuditedCaller {
  /** public half of the token; '' for the anonymous identity */
  readonly accessorId: string;
  readonly name?: string;
  readonly policies?: readonly string[];
  readonly roles?: readonly string[];
  /** of a management token */
  readonly management?: boolean;
  readonly global?: boolean;
  /** what the other end proved to be by its certificate: `client.global.nomad` */
  readonly certificate?: string;
  /** node or server that the certificate was issued to */
  readonly holder?: string;
  readonly address: string;
  readonly userAgent?: string;
}

export interface AuditedSubject {
  /** id or name; '' for lists */
  readonly object: string;
  readonly namespace: string;
}

export interface AuditedCall extends AuditedSubject {
  /** the door it came in by */
  readonly entry: 'http' | 'rpc' | 'task-api';
  /**
   * `none`: only when it was refused; `critical`: has to be on the disk before anything happens; `rescue`: recorded as soon as
   * that is possible, and never refused for it, since it is how an operator finds out what is wrong and helps
   */
  readonly weight: 'none' | 'read' | 'write' | 'critical' | 'rescue';
  /** `job.register` */
  readonly operation: string;
  readonly capability: string;
  /** that is run in a task, without its arguments: these may be secret */
  readonly program?: string;
  /** ID of the job in which an exec session runs. */
  readonly job?: string;
  /** HTTP method, or RPC */
  readonly verb: string;
  /** path without query, or RPC method */
  readonly endpoint: string;
  readonly caller: AuditedCaller;
}

export interface AuditedOutcome {
  readonly status: number;
  /** undefined: it succeeded */
  readonly failure?: ErrorCode;
  /** under which the decision can be explained */
  readonly explanation?: string;
  /** what the caller needed and had, in the words of policies; missing where another agent decided */
  readonly rights?: readonly string[];
}

/**
 * The audit log's fixed description of each error code. Actual error messages are not logged, because they may echo the
 * request.
 */
export const failureTexts: Readonly<Record<ErrorCode, string>> = {
  invalid: 'invalid request',
  unauthenticated: 'authentication failed',
  denied: 'permission denied',
  'not-found': 'not found',
  conflict: 'conflict',
  limit: 'limit reached',
  unavailable: 'unavailable',
  timeout: 'timeout',
  canceled: 'canceled',
  unsupported: 'unsupported',
  internal: 'internal error',
};

export const stages = { received: 'OperationReceived', complete: 'OperationComplete' } as const;
export type Stage = (typeof stages)[keyof typeof stages];
