// SPDX-License-Identifier: MPL-2.0
// The identity of a mesh service, and its forms as a key and as a SPIFFE ID. Pure.

import { AppError } from '#base';

/** A service in the mesh. The same name in two namespaces is two identities. */
export interface MeshIdentity {
  readonly namespace: string;
  readonly name: string;
}

/** Lowercase only, because Consul's SDK and the catalog compare names without regard to case. */
const namePattern = /^[a-z0-9][a-z0-9_-]{0,127}$/;
const namespacePattern = /^[\w-]{1,128}$/;
const spiffePattern = /^spiffe:\/\/([^/]+)\/ns\/([\w-]+)\/dc\/[^/]+\/svc\/([a-z0-9_-]+)$/;

/** Whether a string can be the name of a mesh service. */
export const isMeshName = (name: string): boolean => namePattern.test(name);

/** Returns a mesh identity as `namespace/name`. */
export const meshKey = ({ namespace, name }: MeshIdentity): string => `${namespace}/${name}`;

/** Returns the key of one allocation's instance of a mesh service, whose identity is `namespace/name`. */
export const meshInstanceKey = (of: { readonly allocId: string; readonly identity: string }): string =>
  `${of.identity} ${of.allocId}`;

/** Splits `namespace/name`, or a bare name in the namespace `home`, without validating it. */
export function splitMeshKey(text: string, home = ''): MeshIdentity {
  const slash = text.indexOf('/');
  return { namespace: slash < 0 ? home : text.slice(0, slash), name: text.slice(slash + 1) };
}

/**
 * Parses a mesh service as `name` (in the namespace `home`) or `namespace/name`. With `wildcards`, the name or both parts
 * may be `*`, and the name's case is ignored, as in Consul's intentions. If `home` is `*`, a bare name is invalid.
 * @throws AppError `invalid`
 */
export function parseMeshIdentity(text: string, home: string, { wildcards = false } = {}): MeshIdentity {
  if (home === '*' && !text.includes('/'))
    throw new AppError(
      'invalid',
      `${JSON.stringify(text.slice(0, 300))} needs a namespace: write namespace/name, or select one namespace instead of "*"`,
    );
  const { namespace, name: given } = splitMeshKey(text, home);
  const name = wildcards ? given.toLowerCase() : given;
  const isAny = wildcards && name === '*';
  if ((isAny || isMeshName(name)) && (namespacePattern.test(namespace) || (isAny && namespace === '*')))
    return { namespace, name };
  const forms = wildcards ? 'name, namespace/name, namespace/* or */*' : 'name or namespace/name';
  throw new AppError(
    'invalid',
    `${JSON.stringify(text.slice(0, 300))} is not a mesh service: write ${forms}, with lowercase letters, digits, "-" and "_" in the name`,
  );
}

/** Returns a mesh service's SPIFFE ID, in Consul's form. The datacenter is there for Consul's clients and grants nothing. */
export function spiffeId({ namespace, name }: MeshIdentity, trustDomain: string, datacenter: string): string {
  return `spiffe://${trustDomain}/ns/${namespace}/dc/${encodeURIComponent(datacenter)}/svc/${name}`;
}

/** Returns the mesh service that a SPIFFE ID names, or undefined if it is malformed or of another trust domain. */
export function parseSpiffeId(uri: string, trustDomain: string): MeshIdentity | undefined {
  const [, domain, namespace = '', name = ''] = spiffePattern.exec(uri) ?? [];
  return domain === trustDomain ? { namespace, name } : undefined;
}

/** Returns the keys of the destinations whose intentions cover a service. */
export const coveringKeys = (service: MeshIdentity): string[] => [
  ...new Set([meshKey(service), `${service.namespace}/*`, '*/*']),
];
