// SPDX-License-Identifier: MPL-2.0
// Rejects requests for a Consul partition or peer, and for a namespace of anything but services. The catalog has one store,
// and serving it under any name would let a user mistake it for separate data.

import { AppError } from '#base';
import { consulDialect } from '../../dialects/consul.ts';
import type { Call } from '../../request/call.ts';

/** The routes whose data Consul keeps per namespace. The others ignore `ns`, as in Consul. */
const namespacedPath =
  /^\/v1\/(kv|txn|session|health|acl|agent\/(service|check|health)|catalog\/(?!nodes$|datacenters$))/;

/** The routes that read services, which belong to the namespaces of their jobs. */
const serviceReadPath = /^\/v1\/(health|catalog\/(services?|connect|node|node-services))(\/|$)/;

/** Returns the namespace whose services a Consul API request selects, or '' if it names none. */
export function requestedNamespace({ search, head }: Call): string {
  return consulDialect.namespace(head.headers, search);
}

const scopes = [
  {
    parameter: 'ns',
    header: 'X-Consul-Namespace',
    field: 'Namespace',
    own: 'default',
    why: 'Namespaces is a Consul Enterprise feature',
  },
  {
    parameter: 'partition',
    header: 'X-Consul-Partition',
    field: 'Partition',
    own: 'default',
    why: 'Partitions are a Consul Enterprise feature',
  },
  {
    parameter: 'peer',
    header: undefined,
    field: 'PeerName',
    own: '',
    why: 'Cluster peering is not supported',
  },
] as const;

function checkValue(scope: (typeof scopes)[number], value: unknown, source: string, name: string): void {
  if (value && value !== scope.own)
    throw new AppError('invalid', `Bad request: Invalid ${source}: "${name}" - ${scope.why}`);
}

/**
 * Returns a check for a Consul API route that throws an AppError with status 400 if a request's query parameters or
 * headers select an unsupported Consul namespace, partition or peer.
 */
export function scopeCheck(path: string): (call: Call) => void {
  const checked = scopes
    .filter(
      ({ parameter }) => parameter !== 'ns' || (namespacedPath.test(path) && !serviceReadPath.test(path)),
    )
    .map((scope) => ({ scope, key: scope.header?.toLowerCase() ?? '' }));
  return ({ search, head }) => {
    for (const { scope, key } of checked) {
      checkValue(scope, search.get(scope.parameter), 'query parameter', scope.parameter);
      if (scope.header) checkValue(scope, head.headers[key], 'header', scope.header);
    }
  };
}

/** The fields of request bodies that hold objects with a scope of their own. */
const nestedFields = ['KV', 'Node', 'Service', 'Check', 'Checks', 'ServiceChecks'] as const;

/**
 * Checks a decoded Consul API request body and returns it unchanged.
 * @throws AppError with status 400 if it names an unsupported Consul namespace, partition or peer
 */
export function checkBodyScope<T>(body: T): T {
  if (Array.isArray(body)) for (const item of body) checkBodyScope(item);
  else if (typeof body === 'object' && body !== null) {
    const fields = body as Readonly<Record<string, unknown>>;
    for (const scope of scopes) checkValue(scope, fields[scope.field], 'field', scope.field);
    for (const name of nestedFields) checkBodyScope(fields[name]);
  }
  return body;
}
