// SPDX-License-Identifier: MPL-2.0
// Objects of the region's built-in CA: issued certificates, join tokens and revocations. Not in Nomad.

import { duration, int, list, type Static, str, struct, time, uint } from '../schema.ts';

/** A CA certificate that the region knows. Its key never leaves the servers. */
export const PkiAuthority = struct('PkiAuthority', {
  ID: str,
  /** root, or signing: the intermediate that signs leaves */
  Kind: str,
  /** active: signs; trusted: still believed while holders move to the active one; retired: believed no longer */
  State: str,
  CertificatePEM: str,
  /** a new root once more, signed by the one before it; '' for the first */
  CrossSignedPEM: str,
  NotAfter: time,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface PkiAuthority extends Static<typeof PkiAuthority> {}

/** An unexpired leaf certificate that the region's CA has issued. */
export const PkiCertificate = struct('PkiCertificate', {
  /** hex, upper case */
  Serial: str,
  /** server, client or cli */
  Role: str,
  Region: str,
  /** node id of a client, server id of a server, a user's label of a cli certificate */
  Holder: str,
  Name: str,
  /** hex SHA-256 of the public key */
  KeyID: str,
  /** root that it chains to */
  RootID: str,
  Issued: time,
  NotAfter: time,
  /** zero time: not revoked */
  Revoked: time,
  RevokedReason: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface PkiCertificate extends Static<typeof PkiCertificate> {}

/** A join token's metadata, without its secret. */
export const JoinTokenStub = struct('JoinTokenStub', {
  ID: str,
  Role: str,
  Region: str,
  /** '' : any */
  NodePool: str,
  /** glob of node names; '' : any */
  NodeName: str,
  Expires: time,
  UsesLeft: int,
  Created: time,
  CreatedBy: str,
  CreateIndex: uint,
  ModifyIndex: uint,
});
export interface JoinTokenStub extends Static<typeof JoinTokenStub> {}

/** The trusted CAs and the revocation list that every agent keeps in sync. */
export const TrustBundle = struct('TrustBundle', {
  ClusterID: str,
  /** roots, and cross-signed roots while they change */
  CAPEM: str,
  /** root that new certificates chain to: a holder with another one renews soon */
  ActiveRootID: str,
  /** serials of revoked certificates that have not expired */
  RevokedSerials: list(str),
  /** `<role>/<holder>` whose certificates are all refused */
  RevokedHolders: list(str),
  /** of new leaves, nanoseconds */
  LeafTTL: duration,
});
export interface TrustBundle extends Static<typeof TrustBundle> {}
