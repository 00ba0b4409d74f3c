// SPDX-License-Identifier: MPL-2.0
// The Consul-compatible catalog: reads, ACL permissions, services registered with the local agent, and DNS. Reaches the
// state only through RPC. Must not know about the server, client, state or HTTP modules.

export type { CatalogAgent } from './agent/catalog-agent.ts';
export type { AgentIdentity } from './agent/catalog-sync.ts';
export type { RunProgram } from './agent/check-runner.ts';
export * from './agent/http-access.ts';
export * from './agent/local-catalog.ts';
export * from './distance.ts';
export { DnsServer, type DnsServerOptions } from './dns/dns-server.ts';
export { type DnsSettings, defaultDnsSettings } from './dns/settings.ts';
export * from './input/decode.ts';
export * from './input/definitions.ts';
export { type Offers, offersOf } from './input/offers.ts';
export * from './query-template.ts';
export * from './rights/agent-tokens.ts';
export * from './rights/authorizer.ts';
export * from './rights/compile-rights.ts';
export * from './rights/demand.ts';
export * from './rights/identities.ts';
export { KnownRights } from './rights/known-rights.ts';
export * from './rights/parse-rules.ts';
export * from './rights/privileges.ts';
export * from './rights/rule.ts';
export * from './rights/sensitive-routes.ts';
export { rpcSource } from './rpc-source.ts';
export type * from './source.ts';
