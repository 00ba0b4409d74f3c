// SPDX-License-Identifier: MPL-2.0
// The HTTP API's route table, with one declaration per route, shared by the agent, the API client and tests. Must not
// know how routes are handled.

export * from './acl.ts';
export * from './acl-login.ts';
export * from './acl-sessions.ts';
export * from './agent.ts';
export * from './allocations.ts';
export { gitHookPath, maxApplyBytes, maxGitHookBytes } from './apply.ts';
export * from './client.ts';
export * from './events.ts';
export { type Forwarding, isForwarding, Lookup } from './forward.ts';
export { maxImageLayerBytes } from './images.ts';
export * from './jobs.ts';
export * from './nodes.ts';
export * from './pki.ts';
export type { QueryInput, QueryKind, QueryOf, QueryParam, QuerySpec } from './query.ts';
export type {
  AgentPermission,
  BodyOf,
  HttpMethod,
  ParamsOf,
  PathOf,
  QuerySpecOf,
  RequestSpec,
  ResponseOf,
  ResponseSpec,
  Route,
  Security,
} from './route.ts';
export { agentPermissions, needsOf } from './route.ts';
export * from './scaling.ts';
export * from './search.ts';
export * from './services.ts';
export { allRoutes, routes } from './table.ts';
export * from './variables.ts';
