// SPDX-License-Identifier: MPL-2.0
// The service mesh: service identities, intentions, the workload CA, `connect` blocks of jobs, and the node's proxy.
// Must not know about the cluster state, RPC or HTTP routes. See docs/adr/0017-service-mesh.md.

export * from './certificates/authority.ts';
export * from './certificates/consul-views.ts';
export * from './certificates/leaf-cache.ts';
export * from './certificates/native-task.ts';
export * from './certificates/workload-api.ts';
export * from './identity.ts';
export * from './intentions.ts';
export * from './job/alloc-plan.ts';
export * from './job/defaults.ts';
export * from './job/services.ts';
export * from './job/transparent.ts';
export * from './job/validate.ts';
export * from './proxy/config.ts';
export { failWhenPeerDies } from './proxy/dead-peers.ts';
export * from './proxy/dial.ts';
export * from './proxy/proxy.ts';
export * from './proxy/traffic.ts';
