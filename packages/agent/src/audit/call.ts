// SPDX-License-Identifier: MPL-2.0
// The fields that the audit log records about a call: who made it, what it was, its source and its outcome. Bodies,
// query strings, headers and error messages are deliberately excluded, since they may contain secrets.

import type { ErrorCode } from '#base';
import type { AuditedOperation } from './operation.ts';

/** The caller of an audited request, as far as it is known when the request arrives. */
export interface AuditedCaller {
  /** The token's accessor ID, or '' for the anonymous identity. */
  readonly accessorId: string;
  readonly name?: string | undefined;
  /** The names of the person who has the token, such as the subject, email address and user name of a login. */
  readonly users?: readonly string[] | undefined;
  readonly policies?: readonly string[] | undefined;
  readonly roles?: readonly string[] | undefined;
  /** Whether the token is a management token. */
  readonly management?: boolean | undefined;
  readonly global?: boolean | undefined;
  /** The name in the peer's verified certificate, such as `client.global.nomad`. */
  readonly certificate?: string | undefined;
  /** The node or server that the certificate was issued to. */
  readonly holder?: string | undefined;
  readonly address: string;
  readonly userAgent?: string | undefined;
  /** The agent that passed the call on, and so vouches for the address. Absent if a server took it. */
  readonly relay?: string | undefined;
  /** Whether the caller is a task with its workload identity. */
  readonly isTask?: boolean | undefined;
}

/** The object that an audited call acts on. */
export interface AuditedSubject {
  /** The object's ID or name, or '' for lists. */
  readonly object: string;
  readonly namespace: string;
}

/** An HTTP request or RPC as the audit log records it. */
export interface AuditedCall extends AuditedSubject, AuditedOperation {
  /** The interface that received the call, or `operation` for the result of work that the leader carried out. */
  readonly entry: 'http' | 'rpc' | 'task-api' | 'operation';
  /**
   * How the call is recorded. `none`: only if denied. `critical`: flushed to disk before it runs. `rescue`: recorded
   * when possible but never rejected, because operators need it to diagnose and fix a failing audit log.
   */
  readonly weight: 'none' | 'read' | 'write' | 'critical' | 'rescue';
  readonly capability: string;
  /** The name of an object that is identified by an ID, such as a token. */
  readonly objectName?: string | undefined;
  /** What was granted or changed. It never holds a value that may be secret. */
  readonly detail?: string | undefined;
  /** The command of an exec session, without its arguments, which may be secret. */
  readonly program?: string | undefined;
  /** ID of the job of the allocation that the call addresses. */
  readonly job?: string | undefined;
  /** The Git commit that a Git source applied with this call. */
  readonly commit?: string | undefined;
  /** Set if the call purges a job instead of only stopping it. */
  readonly purge?: true;
  /** HTTP method, or RPC */
  readonly verb: string;
  /** The path without its query, or the RPC method. */
  readonly endpoint: string;
  readonly caller: AuditedCaller;
}

/** Why an audited call failed: an error code, or the later failure of the operation that it started. */
type Failure = ErrorCode | 'operation-failed';

/** The result of an audited call. */
export interface AuditedOutcome {
  readonly status: number;
  /** The error code, or undefined on success. */
  readonly failure?: Failure;
  /** The ID with which `acl explain` can look up a denial. */
  readonly explanation?: string;
  /** The rule that refused the call. */
  readonly deniedBy?: string | undefined;
  /** The permissions that the caller used, in policy terms. Absent if another agent authorized the call. */
  readonly rights?: readonly string[];
}

/**
 * The audit log's fixed description of each error code. Actual error messages are not logged, because they may echo the
 * request.
 */
export const failureTexts: Readonly<Record<Failure, string>> = {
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
  'operation-failed': 'operation failed',
};

/** The values of an audit event's `stage` field. */
export const stages = { received: 'OperationReceived', complete: 'OperationComplete' } as const;
/** The point at which an audit log event records a request: when it was received, or when it completed. */
export type Stage = (typeof stages)[keyof typeof stages];

/** Whether a call was refused, because of its token or by a rule. */
export const isRefusal = ({ failure }: AuditedOutcome): boolean =>
  failure === 'denied' || failure === 'unauthenticated';

/** A call that has been decided, or a number of its repeats. */
export interface Decision {
  readonly call: AuditedCall;
  readonly outcome: AuditedOutcome;
  /** The number of repeats that it stands for. */
  readonly count?: number | undefined;
  /** When it, or the first of its repeats, happened, if that was before it is recorded. RFC 3339. */
  readonly since?: string | undefined;
}

/** Returns the namespace that the permissions of a call name, or undefined if they name none or several. */
export function namespaceOfRights(rights: readonly string[]): string | undefined {
  let only: string | undefined;
  for (const right of rights) {
    const named: string | undefined = / namespace "([^"\\]+)"$/.exec(right)?.[1] ?? only;
    if (only !== undefined && named !== only) return undefined;
    only = named;
  }
  return only;
}
