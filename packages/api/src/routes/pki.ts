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
  Pki_ReplaceSealingKey,
  Pki_Revoke,
  Pki_RevokeStolen,
  Pki_Rotate,
  Pki_Status,
  StolenMachineBody,
} from '../rpc/pki.ts';
import { bool, duration, int, list, opt, str, struct, zero } from '../schema.ts';
import { routeGroup } from './declare.ts';
import { forward, listed } from './forward.ts';
import { body, json, putOnly, remove, smallBodyBytes } from './route.ts';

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
  Ingress: opt(bool),
  NodePool: str,
  NodeName: str,
  TTL: duration,
  Uses: int,
});

/** HTTP route declarations for the certificate authority, certificates and join tokens. */
export const pkiRoutes = routeGroup('pki', {
  status: forward({ by: Pki_Status, path: '/v1/pki/status', response: json(Pki_Status.reply) }),
  certificates: forward({
    by: Pki_ListCertificates,
    path: '/v1/pki/certificates',
    response: json(list(PkiCertificate)),
    blocking: true,
    result: (reply) => listed(reply.Certificates),
  }),
  bundle: forward({
    by: Pki_Bundle,
    path: '/v1/pki/bundle',
    response: json(TrustBundle),
    blocking: true,
    result: (reply) => reply.Bundle ?? zero(TrustBundle),
  }),
  rotate: forward({
    by: Pki_Rotate,
    methods: putOnly,
    path: '/v1/pki/rotate',
    request: body(PkiRotateBody),
    response: json(Pki_Rotate.reply),
    security: { audit: 'critical' },
    args: ({ body }) => body,
  }),
  revoke: forward({
    by: Pki_Revoke,
    methods: putOnly,
    path: '/v1/pki/revoke',
    request: body(PkiRevokeBody),
    response: json(Pki_Revoke.reply),
    security: { audit: 'critical' },
    args: ({ body }) => body,
  }),
  revokeStolen: forward({
    by: Pki_RevokeStolen,
    methods: putOnly,
    path: '/v1/pki/revoke-stolen',
    request: body(StolenMachineBody),
    response: json(Pki_RevokeStolen.reply),
    security: { audit: 'critical' },
    args: ({ body }) => body,
  }),
  replaceGossipKey: forward({
    by: Pki_ReplaceGossipKey,
    methods: putOnly,
    path: '/v1/pki/gossip-key',
    response: json(Pki_ReplaceGossipKey.reply),
    security: { bodyLimitBytes: smallBodyBytes, audit: 'critical' },
  }),
  replaceSealingKey: forward({
    by: Pki_ReplaceSealingKey,
    methods: putOnly,
    path: '/v1/pki/sealing-key',
    security: { bodyLimitBytes: smallBodyBytes, audit: 'critical' },
  }),
  cli: forward({
    by: Pki_IssueCli,
    methods: putOnly,
    path: '/v1/pki/cli',
    request: body(PkiCliBody),
    response: json(Pki_IssueCli.reply),
    security: { audit: 'critical' },
    args: ({ body }) => body,
  }),
  joinTokens: forward({
    by: Pki_ListJoinTokens,
    path: '/v1/pki/join-tokens',
    response: json(list(JoinTokenStub)),
    result: (reply) => listed(reply.Tokens),
  }),
  createJoinToken: forward({
    by: Pki_CreateJoinToken,
    methods: putOnly,
    path: '/v1/pki/join-tokens',
    request: body(JoinTokenBody),
    response: json(Pki_CreateJoinToken.reply),
    security: { audit: 'critical' },
    args: ({ body }) => body,
  }),
  deleteJoinToken: forward({
    by: Pki_DeleteJoinToken,
    methods: remove,
    path: '/v1/pki/join-token/:id',
    security: { audit: 'critical' },
    args: ({ params }) => ({ ID: params.id }),
  }),
});
