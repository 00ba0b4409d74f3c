// SPDX-License-Identifier: MPL-2.0
// Every RPC method, declared once with its name, request and reply, shared by the client, the server and the codec.
// Must not know how methods are handled.

export * from './access.ts';
export * from './acl.ts';
export * from './acl-login.ts';
export * from './acl-may.ts';
export * from './acl-nomad.ts';
export * from './acl-replication.ts';
export * from './acl-session.ts';
export * from './agent.ts';
export * from './agent-tls.ts';
export * from './alloc.ts';
export * from './catalog.ts';
export * from './catalog-acl.ts';
export * from './client-allocations.ts';
export * from './client-csi.ts';
export * from './csi-volume.ts';
export * from './deployment.ts';
export * from './eval.ts';
export * from './event.ts';
export * from './file-system.ts';
export * from './host-volume.ts';
export * from './ingress.ts';
export * from './job.ts';
export * from './mesh.ts';
export * from './method.ts';
export * from './namespace.ts';
export * from './node.ts';
export * from './node-meta.ts';
export * from './notify.ts';
export * from './operator.ts';
export * from './overview.ts';
export * from './periodic.ts';
export * from './pki.ts';
export * from './posture.ts';
export * from './quota.ts';
export * from './scaling.ts';
export * from './search.ts';
export * from './sentinel.ts';
export * from './server-join.ts';
export * from './service.ts';
export * from './status.ts';
export * from './stream-frames.ts';
export * from './system.ts';
export * from './usage.ts';
export * from './variables.ts';
