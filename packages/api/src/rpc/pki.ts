// SPDX-License-Identifier: MPL-2.0
// Pki.*: certificates of the region's own CA. Join.*: what a machine without a certificate may call, on the join
// channel of the RPC port only (TLS without a client certificate, after a selector byte of its own).

import { ContextGrant, JoinTokenStub, PkiAuthority, PkiCertificate, TrustBundle } from '../objects/pki.ts';
import { clientOnly, manages, openWrites, readsShared, readsWithClients } from '../permissions/access.ts';
import { bool, duration, int, list, map, opt, ptr, str, struct } from '../schema.ts';
import {
  GenericRequest,
  GenericResponse,
  method,
  queryMeta,
  queryOptions,
  writeMeta,
  writeRequest,
} from './method.ts';

/**
 * The built-in CA's reply to a certificate request: the new certificate, its serial number, and the trusted CAs with
 * the revocation list.
 */
export const IssuedCertificate = struct('IssuedCertificate', {
  /** The leaf certificate, followed by the signing CA. */
  CertificatePEM: str,
  Serial: str,
  Bundle: ptr(TrustBundle),
});

const names = {
  /** Names and addresses of the HTTP API in addition to the role name and localhost. Only for servers and clients. */
  DNSNames: list(str),
  IPAddresses: list(str),
} as const;

/**
 * RPC that renews the caller's TLS certificate from the built-in CA. The names and identity come from the certificate
 * that authenticates the call.
 */
export const Pki_Renew = method(
  'Pki.Renew',
  { ...clientOnly('write'), audit: 'write', envelope: 'ServerJoin.Renew' },
  {
    request: struct('PkiRenewRequest', { RequestPEM: str, ...names, ...writeRequest }),
    reply: struct('PkiRenewResponse', { Issued: ptr(IssuedCertificate), ...writeMeta }),
    actsFor: () => [],
  },
);
/** RPC with which a user gets a TLS client certificate for the CLI from the built-in CA. */
export const Pki_IssueCli = method('Pki.IssueCli', manages, {
  request: struct('PkiIssueCliRequest', { RequestPEM: str, Label: str, TTL: duration, ...writeRequest }),
  reply: struct('PkiIssueCliResponse', { Issued: ptr(IssuedCertificate), ...writeMeta }),
});
/** Blocking query RPC for the region's trusted CA certificates and revocation list. */
export const Pki_Bundle = method('Pki.Bundle', readsWithClients(readsShared('operator:read')), {
  request: GenericRequest,
  reply: struct('PkiBundleResponse', { Bundle: ptr(TrustBundle), ...queryMeta }),
});
/** RPC that returns the status of the cluster's certificate authority. */
export const Pki_Status = method('Pki.Status', readsShared('operator:read'), {
  request: GenericRequest,
  reply: struct('PkiStatusResponse', {
    Enabled: bool,
    ClusterID: str,
    Authorities: list(PkiAuthority),
    LeafTTL: duration,
    /** The number of certificate holders per root ID, which shows the progress of a rotation. */
    HoldersByRoot: map(int),
    /** The names of up to 100 holders that do not use the active root yet. */
    Waiting: list(str),
    /** The same for holders whose certificates have expired. They can return only while their root is trusted. */
    Absent: opt(list(str)),
    /** Whether the active root can't sign its successor, so that peers must trust a new root before it is used. */
    CannotCrossSign: opt(bool),
    ...queryMeta,
  }),
});
/** RPC that lists the certificates that the region's built-in CA has issued. */
export const Pki_ListCertificates = method('Pki.ListCertificates', readsShared('operator:read'), {
  request: struct('PkiListRequest', { ...queryOptions }),
  reply: struct('PkiListResponse', { Certificates: list(PkiCertificate), ...queryMeta }),
});
/**
 * Starts or finishes a root CA rotation. `Finish` drops the old root if no certificate depends on it, and `Force` drops
 * it regardless.
 */
export const Pki_Rotate = method('Pki.Rotate', manages, {
  request: struct('PkiRotateRequest', {
    Finish: bool,
    Force: bool,
    /** Whether to create a signing request for a CA certificate, to be signed externally. */
    Request: bool,
    /** An imported root or intermediate with its key, or only the certificate for a pending request. */
    CertificatePEM: str,
    KeyPEM: str,
    ...writeRequest,
  }),
  reply: struct('PkiRotateResponse', { ActiveRootID: str, RequestPEM: str, ...writeMeta }),
});
/** Revokes certificates, selected by one of Serial, NodeID and Holder (`<role>/<holder>`). */
export const Pki_Revoke = method('Pki.Revoke', manages, {
  request: struct('PkiRevokeRequest', {
    Serial: str,
    NodeID: str,
    Holder: str,
    Reason: str,
    ...writeRequest,
  }),
  reply: struct('PkiRevokeResponse', { Serials: list(str), ...writeMeta }),
});
/**
 * RPC that creates a join token, which a new client or server exchanges for its TLS certificate. The token is returned
 * only this once.
 */
export const Pki_CreateJoinToken = method('Pki.CreateJoinToken', manages, {
  request: struct('JoinTokenCreateRequest', {
    /** `client`, `server`, or `cli` for a CLI context. */
    Role: str,
    Grant: opt(ContextGrant),
    Ingress: opt(bool),
    NodePool: str,
    NodeName: str,
    TTL: duration,
    Uses: int,
    ...writeRequest,
  }),
  /** Token: the only time it is shown */
  reply: struct('JoinTokenCreateResponse', {
    Token: str,
    Stub: ptr(JoinTokenStub),
    Warnings: opt(list(str)),
    ...writeMeta,
  }),
});
/** RPC that lists the join tokens with which new machines get a TLS certificate, without their secrets. */
export const Pki_ListJoinTokens = method('Pki.ListJoinTokens', readsShared('management', 'list'), {
  request: GenericRequest,
  reply: struct('JoinTokenListResponse', { Tokens: list(JoinTokenStub), ...queryMeta }),
});
/** RPC that deletes a join token, so that new machines can no longer exchange it for a TLS certificate. */
export const Pki_DeleteJoinToken = method('Pki.DeleteJoinToken', manages, {
  request: struct('JoinTokenDeleteRequest', { ID: str, ...writeRequest }),
  reply: GenericResponse,
});

/**
 * RPC with which a new machine exchanges a join token for its TLS certificate, over a connection that requires no
 * client certificate.
 */
export const Join_Claim = method(
  'Join.Claim',
  { ...openWrites, envelope: 'ServerJoin.Claim' },
  {
    request: struct('JoinClaimRequest', {
      TokenID: str,
      Secret: str,
      /** A client's node ID or a server's ID. The joining agent chooses it, and the certificate binds it. */
      Holder: str,
      NodeName: str,
      NodePool: str,
      RequestPEM: str,
      ...names,
      ...writeRequest,
    }),
    reply: struct('JoinClaimResponse', {
      Issued: ptr(IssuedCertificate),
      Region: str,
      /** RPC addresses */
      Servers: list(str),
      /** For the role `cli`: the new ACL token's secret, or '' without ACLs, and the port of the HTTP API. */
      Context: opt(struct('JoinedContext', { SecretID: str, HTTPPort: int })),
      ...writeMeta,
    }),
  },
);
/**
 * RPC that issues a new certificate to a machine whose certificate expired and that proves it still has the key, over a
 * connection that requires no client certificate.
 */
export const Join_Rejoin = method(
  'Join.Rejoin',
  { ...openWrites, envelope: 'ServerJoin.Rejoin' },
  {
    request: struct('JoinRejoinRequest', {
      Role: str,
      Holder: str,
      /** A proof over this connection's channel binding. See machine-proof in the pki module. */
      Proof: str,
      /** For the role `cli`: the secret of the context's ACL token. */
      TokenSecret: opt(str),
      RequestPEM: str,
      ...names,
      ...writeRequest,
    }),
    reply: struct('JoinRejoinResponse', {
      Issued: ptr(IssuedCertificate),
      Servers: list(str),
      /** The token's new secret, if its invitation asked for rotation. */
      TokenSecret: opt(str),
      ...writeMeta,
    }),
  },
);

/** RPC that gives all servers a new sealing key over mTLS, and wraps the root keys with it. */
export const Pki_ReplaceSealingKey = method('Pki.ReplaceSealingKey', manages, {
  request: struct('ReplaceSealingKeyRequest', { ...writeRequest }),
  reply: GenericResponse,
});

/** RPC that replaces the gossip key on all servers over mTLS. It fails if a member of the pool can't be reached that way. */
export const Pki_ReplaceGossipKey = method('Pki.ReplaceGossipKey', manages, {
  request: struct('ReplaceGossipKeyRequest', { ...writeRequest }),
  reply: struct('ReplaceGossipKeyResponse', { Servers: int, ...writeMeta }),
});

/** The fields of a request to lock out a stolen machine. */
const stolenFields = {
  /** The name of a node or server, or a prefix of its ID. */
  Machine: str,
  Reason: str,
  /**
   * Whether to start the lockout and wait for its next step. Otherwise nothing changes. After the last one, it has
   * tasks replace the Vault tokens that the caller has revoked.
   */
  Advance: bool,
} as const;
/** The body of a request to lock out a stolen machine. */
export const StolenMachineBody = struct('StolenMachineBody', stolenFields);

/** RPC that locks out a stolen machine, or previews that. A repeated call reports the progress, and resumes after a failure. */
export const Pki_RevokeStolen = method('Pki.RevokeStolen', manages, {
  request: struct('RevokeStolenRequest', { ...stolenFields, ...writeRequest }),
  reply: struct('RevokeStolenResponse', {
    /** `<role>/<ID>`, which identifies it in later calls. */
    Holder: str,
    Name: str,
    /** Describes the steps that remain. */
    Pending: list(str),
    /** What the next step waits for, or ''. */
    Waiting: str,
    /** What the operator has to replace or do. */
    Remaining: list(str),
    /** The auth methods through which it got Vault tokens, and its jobs as `<namespace>/<job>`. `*` stands for all jobs. */
    VaultMounts: list(str),
    VaultJobs: list(str),
    VaultAddress: str,
    /** The number of running tasks that the remaining steps restart. */
    Restarts: opt(int),
    /** Why every step is taken, if the servers don't know all that the machine held. */
    MissingHistory: opt(str),
    /** The latest operation that locks it out. */
    OperationID: opt(str),
    ...writeMeta,
  }),
});
