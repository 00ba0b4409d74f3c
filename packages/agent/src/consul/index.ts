// SPDX-License-Identifier: MPL-2.0
// The Consul-compatible catalog: reads (catalog/), the ACL language (acl/), services registered with the local agent
// (agent/), DNS (dns/) and Consul's configuration files (config/). Reaches the state only through RPC. Must not know about
// the server, client, state or HTTP modules, which each keep their adapter in a directory named `consul`.

export * from './acl/agent-tokens.ts';
export * from './acl/authorizer.ts';
export { AuthorizerCache } from './acl/authorizer-cache.ts';
export * from './acl/compile-permissions.ts';
export * from './acl/identities.ts';
export * from './acl/parse-rules.ts';
export * from './acl/privileges.ts';
export * from './acl/require-permission.ts';
export * from './acl/rule.ts';
export * from './acl/sensitive-routes.ts';
export type { CatalogAgent } from './agent/catalog-agent.ts';
export type { AgentIdentity } from './agent/catalog-sync.ts';
export type { RunProgram } from './agent/check-runner.ts';
export * from './agent/http-access.ts';
export type { JobServiceSource } from './agent/job-services.ts';
export * from './agent/local-catalog.ts';
export { worstOf } from './agent/local-check.ts';
export * from './catalog/distance.ts';
export * from './catalog/event-filter.ts';
export {
  type ConfiguredRegistrations,
  parseConfiguredRegistrations,
} from './catalog/input/configured-registrations.ts';
export * from './catalog/input/decode.ts';
export * from './catalog/input/definitions.ts';
export * from './catalog/input/proxy.ts';
export { serviceMetaProblem } from './catalog/input/service-limits.ts';
export * from './catalog/query-template.ts';
export { rpcSource } from './catalog/rpc-source.ts';
export type * from './catalog/source.ts';
export { type CatalogOptions, catalogOptions } from './config/catalog-options.ts';
export { type ConsulConfig, loadConsulConfig } from './config/load.ts';
export { parseConsul } from './config/read.ts';
export { type ConsulService, readConsulServices } from './config/services.ts';
export { ownApiPort } from './config/translate.ts';
export { DnsServer, type DnsServerOptions } from './dns/dns-server.ts';
export type { DnsResponder } from './dns/respond.ts';
export { type DnsSettings, defaultDnsSettings } from './dns/settings.ts';
export { clusterNameKey } from './dns/tasks/cluster-names.ts';
export { DnsProxy } from './dns/tasks/dns-proxy.ts';
export { readHostResolvers } from './dns/tasks/host-resolvers.ts';
export type { DnsProxyConfig, DnsProxyQuery, DnsProxyReply } from './dns/tasks/protocol.ts';
export { taskResponder, taskResponderOptions } from './dns/tasks/task-responder.ts';
export { meshVirtualAddress } from './dns/virtual-address.ts';
