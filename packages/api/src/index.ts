// SPDX-License-Identifier: MPL-2.0
// Nomad's API objects, each declared once, and a decoder that follows Go's rules. Runs in Node and in browsers, so it
// must not depend on Node or the DOM.

export * from './client/index.ts';
export * from './decode.ts';
export * from './duration.ts';
export * from './exact-json.ts';
export * from './objects/acl.ts';
export * from './objects/acl-session.ts';
export * from './objects/agent-tls.ts';
export * from './objects/allocation.ts';
export * from './objects/attention.ts';
export * from './objects/autopilot.ts';
export * from './objects/catalog.ts';
export * from './objects/catalog-acl.ts';
export * from './objects/catalog-txn.ts';
export * from './objects/changes.ts';
export * from './objects/csi-plugin.ts';
export * from './objects/csi-volume.ts';
export * from './objects/deployment.ts';
export * from './objects/diff.ts';
export * from './objects/evaluation.ts';
export * from './objects/fleet-map.ts';
export * from './objects/impact.ts';
export * from './objects/import.ts';
export * from './objects/ingress.ts';
export * from './objects/job.ts';
export * from './objects/job-overview.ts';
export * from './objects/mesh.ts';
export * from './objects/node.ts';
export * from './objects/pki.ts';
export * from './objects/placement.ts';
export * from './objects/posture.ts';
export * from './objects/quota.ts';
export * from './objects/scaling.ts';
export * from './objects/sentinel.ts';
export * from './objects/service.ts';
export * from './objects/stats.ts';
export * from './objects/tls-status.ts';
export * from './objects/usage.ts';
export * from './objects/variable.ts';
export * from './objects/volume.ts';
export * from './permissions/index.ts';
export * from './routes/index.ts';
export * from './rpc/index.ts';
export * from './schema.ts';
export * from './task-failure.ts';
