// SPDX-License-Identifier: MPL-2.0
// Routes of the region's built-in CA. Not in Nomad.

import { ContextGrant, JoinTokenStub, PkiCertificate, TrustBundle } from '../objects/pki.ts';
import {
  Pki_Bundle,
  Pki_CreateJoinToken,
  Pki_DeleteJoinToken,
  Pki_IssueCli,
  Pki_ListCertificates,
  Pki_ListJoinTokens,
  Pki_ReplaceGossipKey,
  Pki_Revoke,
  Pki_RevokeStolen,
  Pki_Rotate,
  Pki_Status,
  StolenMachineBody,
} from '../rpc/pki.ts';
import { bool, duration, int, list, opt, str, struct } from '../schema.ts';
import {
  body,
  emptyResponse,
  json,
  noBody,
  putOnly,
  read,
  remove,
  route,
  type Security,
  smallBodyBytes,
} from './route.ts';

const reads: Security = {
  callers: 'user',
  bodyLimitBytes: 0,
  rate: 'read',
  audit: 'read',
};
const manages: Security = {
  callers: 'user',
  bodyLimitBytes: smallBodyBytes,
  rate: 'write',
  audit: 'critical',
};
const reading = {
  methods: read,
  query: {},
  request: noBody,
  blocking: false,
  paginated: false,
  security: reads,
} as const;
const changing = {
  methods: putOnly,
  query: {},
  blocking: false,
  paginated: false,
  security: manages,
} as const;

/**
 * Body of a CA rotation request, with the fields of Pki.Rotate. If all are empty, the cluster generates a new root
 * itself.
 */
export const PkiRotateBody = struct('', {
  Finish: bool,
  Force: bool,
  Request: bool,
  CertificatePEM: str,
  KeyPEM: str,
});
/** Body of a certificate revocation request. Set one of Serial, NodeID and Holder (`<role>/<name>`). */
export const PkiRevokeBody = struct('', { Serial: str, NodeID: str, Holder: str, Reason: str });
/** Request body with a certificate signing request for a CLI client certificate. */
export const PkiCliBody = struct('', { RequestPEM: str, Label: str, TTL: duration });
/** Request body that creates a join token, which a new machine exchanges for its first TLS certificate. */
export const JoinTokenBody = struct('', {
  Role: str,
  Grant: opt(ContextGrant),
  NodePool: str,
  NodeName: str,
  TTL: duration,
  Uses: int,
});

/** HTTP route declarations for the certificate authority, certificates and join tokens. */
export const pkiRoutes = {
  status: route({
    ...reading,
    name: 'pki.status',
    by: Pki_Status,
    path: '/v1/pki/status',
    response: json(Pki_Status.reply),
  }),
  certificates: route({
    ...reading,
    name: 'pki.certificates',
    by: Pki_ListCertificates,
    path: '/v1/pki/certificates',
    response: json(list(PkiCertificate)),
    blocking: true,
  }),
  bundle: route({
    ...reading,
    name: 'pki.bundle',
    by: Pki_Bundle,
    path: '/v1/pki/bundle',
    response: json(TrustBundle),
    blocking: true,
  }),
  rotate: route({
    ...changing,
    name: 'pki.rotate',
    by: Pki_Rotate,
    path: '/v1/pki/rotate',
    request: body(PkiRotateBody),
    response: json(Pki_Rotate.reply),
  }),
  revoke: route({
    ...changing,
    name: 'pki.revoke',
    by: Pki_Revoke,
    path: '/v1/pki/revoke',
    request: body(PkiRevokeBody),
    response: json(Pki_Revoke.reply),
  }),
  revokeStolen: route({
    ...changing,
    name: 'pki.revoke-stolen',
    by: Pki_RevokeStolen,
    path: '/v1/pki/revoke-stolen',
    request: body(StolenMachineBody),
    response: json(Pki_RevokeStolen.reply),
  }),
  replaceGossipKey: route({
    ...changing,
    name: 'pki.replace-gossip-key',
    by: Pki_ReplaceGossipKey,
    path: '/v1/pki/gossip-key',
    request: noBody,
    response: json(Pki_ReplaceGossipKey.reply),
  }),
  cli: route({
    ...changing,
    name: 'pki.cli',
    by: Pki_IssueCli,
    path: '/v1/pki/cli',
    request: body(PkiCliBody),
    response: json(Pki_IssueCli.reply),
  }),
  joinTokens: route({
    ...reading,
    name: 'pki.join-tokens',
    by: Pki_ListJoinTokens,
    path: '/v1/pki/join-tokens',
    response: json(list(JoinTokenStub)),
    security: reads,
  }),
  createJoinToken: route({
    ...changing,
    name: 'pki.create-join-token',
    by: Pki_CreateJoinToken,
    path: '/v1/pki/join-tokens',
    request: body(JoinTokenBody),
    response: json(Pki_CreateJoinToken.reply),
  }),
  deleteJoinToken: route({
    ...changing,
    methods: remove,
    name: 'pki.delete-join-token',
    by: Pki_DeleteJoinToken,
    path: '/v1/pki/join-token/:id',
    request: noBody,
    response: emptyResponse,
    security: { ...manages, bodyLimitBytes: 0 },
  }),
};
