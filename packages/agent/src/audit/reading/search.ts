// SPDX-License-Identifier: MPL-2.0
// Parses and searches the calls in an audit log.

import { any, decode, map, ptr, type Static, str, struct } from '@serai/api';
import { glob } from '../filter.ts';
import { searchNamesOf } from '../operation.ts';

/** An API call as read back from the audit log: who made it, when, and on which object. */
export interface LoggedCall {
  readonly id: string;
  /** RFC 3339 */
  readonly time: string;
  readonly stage: string;
  readonly accessorId: string;
  readonly name: string;
  readonly certificate: string;
  readonly address: string;
  readonly operation: string;
  readonly verb: string;
  readonly endpoint: string;
  readonly capability: string;
  readonly object: string;
  /** Job and command, without arguments, of an exec session; '' for other calls. */
  readonly job: string;
  readonly program: string;
  /** The commit that a Git source applied with this call. */
  readonly commit?: string;
  /** Set if the call purges a job instead of only stopping it. */
  readonly purge?: true;
  readonly namespace: string;
  /** 0 while the call is not complete */
  readonly status: number;
  /** '' when it succeeded */
  readonly error: string;
  readonly explanationId: string;
  /** The permissions that the caller used. Empty if unknown. */
  readonly rights: readonly string[];
}

/** Filters for searching the audit log. A call must match all that are set. */
export interface SearchCriteria {
  readonly sinceMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** Matches by prefix. */
  readonly accessor?: string | undefined;
  /** `job.register`, `token.*` */
  readonly operation?: string | undefined;
  readonly namespace?: string | undefined;
  readonly outcome?: 'ok' | 'denied' | 'failed' | undefined;
}

const Request = struct('Request', {
  operation: str,
  endpoint: str,
  namespace: struct('Namespace', { id: str }),
  request_meta: struct('RequestMeta', { remote_address: str }),
});
const Payload = struct('Payload', {
  id: str,
  stage: str,
  timestamp: str,
  auth: map(any),
  request: Request,
  action: map(any),
  response: map(any),
});
const RawLine = struct('RawLine', { event_type: str, payload: ptr(Payload) });

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');

const textsOf = (value: unknown): string[] => (Array.isArray(value) ? value.map(textOf) : []);

/** Parses an audit log line. Returns undefined if it does not describe a call. */
export function readCall(line: string): LoggedCall | undefined {
  let raw: Static<typeof RawLine>;
  try {
    raw = decode(RawLine, JSON.parse(line));
  } catch {
    return undefined;
  }
  const { payload } = raw;
  if (raw.event_type !== 'audit' || !payload) return undefined;
  const { request } = payload;
  const auth = payload.auth ?? {};
  const action = payload.action ?? {};
  const response = payload.response ?? {};
  return {
    id: payload.id,
    time: payload.timestamp,
    stage: payload.stage,
    accessorId: textOf(auth['accessor_id']),
    name: textOf(auth['name']),
    certificate: textOf(auth['certificate']),
    address: request.request_meta.remote_address,
    operation: textOf(action['name']),
    verb: request.operation,
    endpoint: request.endpoint,
    capability: textOf(action['capability']),
    object: textOf(action['object']),
    job: textOf(action['job']),
    program: textOf(action['program']),
    ...(action['commit'] === undefined ? {} : { commit: textOf(action['commit']) }),
    ...(action['purge'] !== undefined && { purge: true }),
    namespace: request.namespace.id,
    status: Number(response['status_code'] ?? 0),
    error: textOf(response['error']),
    explanationId: textOf(response['explanation_id']),
    rights: textsOf(response['rights']),
  };
}

/**
 * Formats the object that a call in the audit log acted on, for display. An exec session also shows its job and
 * command.
 */
export function objectText({ object, job, program, commit }: LoggedCall): string {
  const details = [job && `job ${job}`, program, commit && `commit ${commit.slice(0, 12)}`]
    .filter(Boolean)
    .join(': ');
  return details === '' ? object : `${object} (${details})`;
}

/** Returns a predicate that tests whether a call read from the audit log matches the search criteria. */
export function matcher(criteria: SearchCriteria): (call: LoggedCall) => boolean {
  const operation = criteria.operation === undefined ? undefined : glob(criteria.operation);
  return (call) => {
    const { sinceMs, untilMs, accessor, namespace, outcome } = criteria;
    const atMs = Date.parse(call.time);
    if (sinceMs !== undefined && atMs < sinceMs) return false;
    if (untilMs !== undefined && atMs > untilMs) return false;
    if (accessor !== undefined && !call.accessorId.startsWith(accessor)) return false;
    if (operation && !searchNamesOf(call.operation).some(operation)) return false;
    if (namespace !== undefined && call.namespace !== namespace) return false;
    return outcome === undefined || outcome === outcomeOf(call);
  };
}

/**
 * Classifies a call read from the audit log as `ok`, `denied` or `failed`. Returns undefined if it has not completed.
 */
export function outcomeOf(call: LoggedCall): SearchCriteria['outcome'] {
  if (call.status === 0) return undefined;
  if (call.status === 401 || call.status === 403) return 'denied';
  return call.status >= 400 ? 'failed' : 'ok';
}
