// SPDX-License-Identifier: MPL-2.0
// Public key infrastructure: certificate parsing, peer identities, TLS settings, and the CA that issues certificates.
// Must not know about RPC, HTTP or the cluster state: other modules decide where things are stored and who may request
// a certificate.

export * from './ca/ca.ts';
export * from './ca/certificate-request.ts';
export * from './ca/renewal.ts';
export * from './ca/signing.ts';
export * from './files/certificates.ts';
export * from './files/etcd-peer.ts';
export * from './files/pem.ts';
export * from './files/server-region.ts';
export * from './files/tls-material.ts';
export * from './join/join-connect.ts';
export * from './join/join-token.ts';
export * from './join/key-proof.ts';
export * from './join/pinned-chain.ts';
export * from './names/context-holder.ts';
export * from './names/identity-uri.ts';
export * from './names/name-constraints.ts';
export * from './names/peer-identity.ts';
export * from './names/role-name.ts';
export * from './tls/peer-certificate.ts';
export * from './tls/revoked.ts';
export * from './tls/tls-acceptor.ts';
export * from './tls/tls-connect.ts';
export * from './tls/tls-policy.ts';
export * from './tls/tls-sessions.ts';
export * from './tls/tls-store.ts';
