// SPDX-License-Identifier: MPL-2.0
// Parses the events in an audit log.

import { type AuditEvent, any, decode, int, map, ptr, type Static, str, struct } from '@serai/api';
import { must } from '#base';
import { type Decision, failureTexts } from '../call.ts';
import { formatDecision } from '../event-text.ts';

const Request = struct('Request', {
  operation: str,
  endpoint: str,
  namespace: struct('Namespace', { id: str }),
  request_meta: struct('RequestMeta', { remote_address: str }),
});
const Payload = struct('Payload', {
  id: str,
  timestamp: str,
  auth: map(any),
  request: Request,
  action: map(any),
  response: map(any),
});
const RawLine = struct('RawLine', { event_type: str, payload: ptr(Payload), count: int, since: str });

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');

const textsOf = (value: unknown): string[] => (Array.isArray(value) ? value.map(textOf) : []);

/**
 * Parses an audit log line that the agent `Agent` wrote. Returns undefined if it does not describe a call. The line of a
 * call that was only received has the status 0.
 */
export function readEvent(line: string, Agent = ''): AuditEvent | undefined {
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
  const error = textOf(response['error']);
  const Status = Number(response['status_code'] ?? 0);
  // Only the server that ran a rule knows its name.
  const unnamedRule = error === failureTexts.denied && Status !== 403 ? 'an admission rule' : '';
  return {
    ID: payload.id,
    Time: payload.timestamp,
    Kind: textOf(action['kind']),
    Operation: textOf(action['name']),
    Purge: action['purge'] !== undefined,
    Object: textOf(action['object']),
    ObjectName: textOf(action['object_name']),
    Namespace: request.namespace.id,
    Job: textOf(action['job']),
    Program: textOf(action['program']),
    Commit: textOf(action['commit']),
    Detail: textOf(action['detail']),
    AccessorID: textOf(auth['accessor_id']),
    TokenName: textOf(auth['name']),
    Users: textsOf(auth['users']),
    Address: request.request_meta.remote_address,
    Certificate: textOf(auth['certificate']),
    Verb: request.operation,
    Endpoint: request.endpoint,
    Capability: textOf(action['capability']),
    Rights: textsOf(response['rights']),
    Status,
    Error: error,
    DeniedBy: textOf(response['denied_by']) || unnamedRule,
    ExplanationID: textOf(response['explanation_id']),
    Count: raw.count,
    ...(raw.since !== '' && { Since: raw.since }),
    Agent,
  };
}

/** Returns the event that the log would have for a decision. */
export function eventOf(
  decision: Decision,
  of: { readonly id: string; readonly at: string; readonly agent?: string },
): AuditEvent {
  return must(readEvent(`${formatDecision(of.id, of.at, decision)}}`, of.agent), 'audit event');
}

/** Formats the object of an event for display, with its name, job, command or commit. */
export function objectText({ Object: object, ObjectName, Job, Program, Commit }: AuditEvent): string {
  const details = [ObjectName, Job && `job ${Job}`, Program, Commit && `commit ${Commit.slice(0, 12)}`]
    .filter(Boolean)
    .join(': ');
  return details === '' ? object : `${object} (${details})`.trim();
}
