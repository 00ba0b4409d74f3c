// SPDX-License-Identifier: MPL-2.0
// Describes an HTTP request for the audit log. Of its query, body and headers, only the names of the object,
// a job's purge flag and the user agent are kept.

import type { IncomingMessage } from 'node:http';
import { needsOf, type Route, requirementText } from '@serai/api';
import { type AuditedCall, type AuditedSubject, operationOfRoute } from '#audit';
import { peerNameOf } from '#base';
import type { PeerIdentity } from '#pki';
import type { Identity } from '../dependencies.ts';
import type { Outcome } from '../response/outcome.ts';
import { isTrueText } from './parameters.ts';

/** The parts of an HTTP request from which its audit record is built. */
export interface AuditedRequest {
  readonly request: IncomingMessage;
  readonly route: Route;
  readonly path: string;
  readonly search: URLSearchParams;
  readonly params: Readonly<Record<string, string>>;
  readonly namespace: string;
  readonly peer: PeerIdentity | undefined;
}

/** Describes an HTTP request for the audit log. */
export function auditedCall(parts: AuditedRequest, identity: Identity): AuditedCall {
  const { request, route, path, params, namespace, peer } = parts;
  const { audit } = route.security;
  return {
    entry: 'http',
    weight: audit,
    ...operationOfRoute(route),
    capability: requirementText(needsOf(route)),
    object: Object.values(params)[0] ?? '',
    namespace,
    ...(route.name === 'jobs.deregister' && isTrueText(parts.search.get('purge') ?? '') && { purge: true }),
    verb: request.method ?? '',
    endpoint: path,
    caller: {
      accessorId: identity.accessorId,
      name: identity.name,
      users: identity.users,
      policies: identity.policies,
      roles: identity.roles,
      management: identity.management,
      global: identity.global,
      address: peerNameOf(request.socket),
      userAgent: request.headers['user-agent'],
      certificate: peer?.names[0],
      holder: peer?.certified?.holder,
    },
  };
}

/** The body fields that identify an object. No other field is recorded. */
const names = ['ID', 'Name', 'AccessorID', 'Path', 'VolumeID'] as const;

/**
 * Identifies, for the audit log, the job or other object that an HTTP request refers to outside its path. Returns
 * undefined if it names none.
 */
export function requestSubject(
  route: Route,
  { body, search }: { readonly body: unknown; readonly search: URLSearchParams },
  namespace: string,
): AuditedSubject | undefined {
  if (route.name === 'mesh.delete-intention')
    return { object: `${search.get('source') ?? ''} → ${search.get('destination') ?? ''}`, namespace };
  if (body === undefined) return undefined;
  const whole = fieldsOf(body);
  if (textOf(whole['DestinationName']) !== '') return intentionSubject(whole, namespace);
  const volume = fieldsOf(whole['Volume']);
  const inner = [fieldsOf(whole['Job']), volume].find((fields) => Object.keys(fields).length > 0) ?? whole;
  const volumeIds = [whole['VolumeIDs']].flat().map(textOf).join(' ');
  const object = [volume['Name'], ...names.map((name) => inner[name]), volumeIds]
    .map(textOf)
    .find((text) => text !== '');
  if (object === undefined) return undefined;
  // As in the job routes, the namespace of the request overrides that of its job.
  const override = inner === whole['Job'] ? search.get('namespace') || textOf(whole['Namespace']) : '';
  return { object, namespace: override || textOf(inner['Namespace']) || namespace };
}

/** Returns the ID of the allocation that an HTTP request names in its path, if any. */
export function allocationOf({ route, params }: AuditedRequest): string | undefined {
  return /^\/v1\/(allocation|client\/allocation|client\/fs)\//.test(route.path) ? params['id'] : undefined;
}

const textOf = (value: unknown): string => (typeof value === 'string' ? value : '');

/** Names a service mesh intention, as in `a/web → a/api (allow)`. */
function intentionSubject(fields: Readonly<Record<string, unknown>>, namespace: string): AuditedSubject {
  const service = (side: 'Source' | 'Destination'): string =>
    [textOf(fields[`${side}NS`]), textOf(fields[`${side}Name`])].filter((part) => part !== '').join('/');
  const action = textOf(fields['Action']);
  return {
    object: `${service('Source')} → ${service('Destination')}${action === '' ? '' : ` (${action})`}`,
    namespace: textOf(fields['DestinationNS']) || namespace,
  };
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
