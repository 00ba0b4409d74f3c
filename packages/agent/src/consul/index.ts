// SPDX-License-Identifier: MPL-2.0
// The Consul-compatible catalog: reads, ACL permissions, services registered with the local agent, and DNS. Reaches the
// state only through RPC. Must not know about the server, client, state or HTTP modules.

export * from './acl/agent-tokens.ts';
export * from './acl/authorizer.ts';
export * from './acl/compile-rights.ts';
export * from './acl/demand.ts';
export * from './acl/identities.ts';
export { KnownRights } from './acl/known-rights.ts';
export * from './acl/parse-rules.ts';
export * from './acl/privileges.ts';
export * from './acl/rule.ts';
export * from './acl/sensitive-routes.ts';
export type { CatalogAgent } from './agent/catalog-agent.ts';
export type { AgentIdentity } from './agent/catalog-sync.ts';
export type { RunProgram } from './agent/check-runner.ts';
export * from './agent/http-access.ts';
export * from './agent/local-catalog.ts';
export * from './catalog/distance.ts';
export * from './catalog/input/decode.ts';
export * from './catalog/input/definitions.ts';
export { type Offers, offersOf } from './catalog/input/offers.ts';
export * from './catalog/query-template.ts';
export { rpcSource } from './catalog/rpc-source.ts';
export type * from './catalog/source.ts';
export { DnsServer, type DnsServerOptions } from './dns/dns-server.ts';
export { type DnsSettings, defaultDnsSettings } from './dns/settings.ts';
