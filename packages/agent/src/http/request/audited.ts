// SPDX-License-Identifier: MPL-2.0
// Describes an HTTP request for the audit log. Its query, its body and all headers but one are left out.

import type { IncomingMessage } from 'node:http';
import { needsOf, type Route, requirementText } from '@serai/api';
import { type AuditedCall, type AuditedSubject, operationName } from '#audit';
import type { PeerIdentity } from '#pki';
import type { Identity } from '../dependencies.ts';
import type { Outcome } from '../response/outcome.ts';

/** The parts of an HTTP request from which its audit record is built. */
export interface AuditedRequest {
  readonly request: IncomingMessage;
  readonly route: Route;
  readonly path: string;
  readonly params: Readonly<Record<string, string>>;
  readonly namespace: string;
  readonly identity: Identity;
  readonly peer: PeerIdentity | undefined;
}

/** Describes an HTTP request for the audit log. */
export function auditedCall(parts: AuditedRequest): AuditedCall {
  const { request, route, path, params, namespace, identity, peer } = parts;
  const { audit } = route.security;
  const userAgent = request.headers['user-agent'];
  const certificate = peer?.names[0];
  const holder = peer?.certified?.holder;
  return {
    entry: 'http',
    weight: audit,
    operation: operationName(route.name),
    capability: requirementText(needsOf(route)),
    object: Object.values(params)[0] ?? '',
    namespace,
    verb: request.method ?? '',
    endpoint: path,
    caller: {
      ...identity,
      address: request.socket.remoteAddress ?? '',
      ...(userAgent === undefined ? {} : { userAgent }),
      ...(certificate === undefined ? {} : { certificate }),
      ...(holder === undefined ? {} : { holder }),
    },
  };
}

/** The body fields that identify an object. No other field is recorded. */
const names = ['ID', 'Name', 'AccessorID', 'Path'] as const;

/**
 * Identifies, for the audit log, the job or other object that an HTTP request body refers to. Returns undefined if the
 * body names none.
 */
export function subjectOf(body: unknown, namespace: string): AuditedSubject | undefined {
  const whole = fieldsOf(body);
  const inner = Object.keys(fieldsOf(whole['Job'])).length > 0 ? fieldsOf(whole['Job']) : whole;
  const object = names.map((name) => inner[name]).find((value) => typeof value === 'string' && value !== '');
  if (typeof object !== 'string') return undefined;
  const own = inner['Namespace'];
  return { object, namespace: typeof own === 'string' && own !== '' ? own : namespace };
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

/**
 * Returns the accessor ID of the ACL token in an HTTP response, for the audit log, since a newly created token has none
 * in the request. Returns undefined if there is none.
 */
export function createdToken(outcome: Outcome): string | undefined {
  const accessor = outcome.kind === 'json' ? fieldsOf(outcome.value)['AccessorID'] : undefined;
  return typeof accessor === 'string' && accessor !== '' ? accessor : undefined;
}
