// SPDX-License-Identifier: MPL-2.0
// Objects of the region's built-in CA: issued certificates, join tokens and revocations. Not in Nomad.

import { bool, duration, int, list, opt, type Static, str, struct, time, uint } from '../schema.ts';

/** A certificate of the CA behind the agents' mTLS, as the API lists it. Its key never leaves the servers. */
export const PkiAuthority = struct('PkiAuthority', {
  ID: str,
  /** `root`, or `signing` for the intermediate that signs leaf certificates. */
  Kind: str,
  /** `active` signs, `trusted` is still accepted while holders move to the active one, and `retired` is not accepted. */
  State: str,
  CertificatePEM: str,
  /** The root, cross-signed by its predecessor. Empty for the first root. */
  CrossSignedPEM: str,
  NotAfter: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
/** A certificate of the CA behind the agents' mTLS, as the API lists it. */
export interface PkiAuthority extends Static<typeof PkiAuthority> {}

/** An unexpired leaf certificate that the region's CA has issued. */
export const PkiCertificate = struct('PkiCertificate', {
  /** In uppercase hex. */
  Serial: str,
  /** `server`, `client` or `cli`. */
  Role: str,
  Region: str,
  /** A client's node ID, a server's ID, or the user's label for a CLI certificate. */
  Holder: str,
  Name: str,
  /** The SHA-256 hash of the public key, in hex. */
  KeyID: str,
  /** The root that the certificate chains to. */
  RootID: str,
  Issued: time,
  NotAfter: time,
  /** The zero time if not revoked. */
  Revoked: time,
  RevokedReason: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface PkiCertificate extends Static<typeof PkiCertificate> {}

/**
 * The ACL permissions and token lifetime that a user gets, together with a CLI certificate, in exchange for a join
 * token of the role `cli`.
 */
export const ContextGrant = struct('ContextGrant', {
  /** Who the context is for. It names the ACL token and the certificate. */
  Name: str,
  Management: bool,
  Policies: list(str),
  /** The names of ACL roles. */
  Roles: list(str),
  /** The ACL token's lifetime from the exchange on. 0 for no expiration. */
  TokenTTL: duration,
  /** Whether the context gets a new secret for its token whenever it renews its certificate. */
  RotateToken: opt(bool),
});
/** The ACL permissions and token lifetime that a user gets in exchange for a CLI join token. */
export interface ContextGrant extends Static<typeof ContextGrant> {}

/**
 * The metadata of a join token, with which a new agent obtains its first certificate from the built-in CA. The secret
 * is omitted.
 */
export const JoinTokenStub = struct('JoinTokenStub', {
  ID: str,
  Role: str,
  Region: str,
  /** '' : any */
  NodePool: str,
  /** A glob pattern for node names. Empty matches any name. */
  NodeName: str,
  Expires: time,
  UsesLeft: int,
  Created: time,
  CreatedBy: str,
  /** Only for the role `cli`. */
  Grant: opt(ContextGrant),
  /** Whether a client that joins with it may serve the ingress, and so gets the sites' keys. */
  Ingress: opt(bool),
  CreateIndex: uint,
  ModifyIndex: uint,
});
/** The metadata of a join token, which a new machine exchanges for its first TLS certificate, without its secret. */
export interface JoinTokenStub extends Static<typeof JoinTokenStub> {}

/** The trusted CAs and the revocation list that every agent keeps in sync. */
export const TrustBundle = struct('TrustBundle', {
  ClusterID: str,
  /** The roots, and during a rotation the cross-signed roots. */
  CAPEM: str,
  /** The root that new certificates chain to. Holders with a different root renew early. */
  ActiveRootID: str,
  /** The serial numbers of revoked certificates that have not expired. */
  RevokedSerials: list(str),
  /** The `<role>/<holder>` pairs whose certificates are all rejected. */
  RevokedHolders: list(str),
  /** The lifetime of new leaf certificates, in nanoseconds. */
  LeafTTL: duration,
});
export interface TrustBundle extends Static<typeof TrustBundle> {}
