// SPDX-License-Identifier: MPL-2.0
// The URI SAN that Serai's CA adds to a certificate in addition to the role name. It identifies the cluster and the
// node.

import type { Role } from './role-name.ts';

/** The cluster, region, role and holder that Serai's CA writes into a certificate's URI SAN to identify its owner. */
export interface CertifiedIdentity {
  readonly clusterId: string;
  readonly region: string;
  readonly role: Role;
  /** A client's node ID, a server's ID, or the label of a CLI certificate. */
  readonly holder: string;
}

const scheme = 'serai://';
/** Excludes characters that are special in URIs or in OpenSSL's text form of SANs. */
const part = /^[A-Za-z0-9_.-]{1,128}$/;

/** Builds a certificate's identity URI: `serai://<cluster>/<region>/<role>/<holder>`. */
export function identityUri(identity: CertifiedIdentity): string {
  const parts = [identity.clusterId, identity.region, identity.role, identity.holder];
  for (const each of parts) {
    if (!part.test(each)) throw new Error(`${JSON.stringify(each)} can't be part of an identity`);
  }
  return scheme + parts.join('/');
}

/**
 * Builds the URI of a server's etcd peer certificate: `serai://<cluster>/<region>/etcd/<server id>`. That certificate
 * lives for years, so it grants no other access.
 */
export function etcdPeerUri({ clusterId, region, holder }: Omit<CertifiedIdentity, 'role'>): string {
  return identityUri({ clusterId, region, role: 'server', holder }).replace(/\/server\/([^/]*)$/, '/etcd/$1');
}

/** Whether a URI SAN marks an etcd peer certificate. */
export const isEtcdPeerUri = (uri: string): boolean =>
  uri.startsWith(scheme) && uri.slice(scheme.length).split('/')[2] === 'etcd';

/** Parses a certificate's identity URI. Returns undefined for any other URI. */
export function parseIdentityUri(uri: string): CertifiedIdentity | undefined {
  if (!uri.startsWith(scheme)) return undefined;
  const parts = uri.slice(scheme.length).split('/');
  if (parts.length !== 4 || !parts.every((each) => part.test(each))) return undefined;
  const [clusterId, region, role, holder] = parts as [string, string, string, string];
  if (role !== 'server' && role !== 'client' && role !== 'cli') return undefined;
  return { clusterId, region, role, holder };
}
