// SPDX-License-Identifier: MPL-2.0
// Nomad's API: every declared route with its handler.

import { isForwarding, type Route, routes } from '@serai/api';
import type { HttpApi } from '../dialects/dialect.ts';
import { nomadDialect } from '../dialects/nomad.ts';
import type { Entry, HandlersOf } from '../request/call.ts';
import { aclAuthMethodHandlers, loginHandlers } from './acl/auth-methods.ts';
import { aclBindingRuleHandlers } from './acl/binding-rules.ts';
import { aclPolicyHandlers } from './acl/policies.ts';
import { aclRoleHandlers } from './acl/roles.ts';
import { sessionHandlers } from './acl/sessions.ts';
import { aclTokenHandlers } from './acl/tokens.ts';
import { agentHandlers } from './agent.ts';
import { allocationHandlers } from './allocations.ts';
import { backupHandlers } from './backup.ts';
import { catalogHandlers } from './catalog.ts';
import { clientHandlers } from './client.ts';
import { csiHandlers } from './csi-volumes.ts';
import { deploymentHandlers } from './deployments.ts';
import { evaluationHandlers } from './evaluations.ts';
import { eventHandlers } from './events.ts';
import { forwardCall } from './forward.ts';
import { fsHandlers } from './fs.ts';
import { gitSourceHandlers } from './git-hook.ts';
import { imageHandlers } from './images.ts';
import { jobHandlers } from './jobs.ts';
import { keyringHandlers, wellKnownHandlers } from './keyring.ts';
import { meshHandlers } from './mesh.ts';
import { namespaceHandlers } from './namespaces.ts';
import { nodePoolHandlers } from './node-pools.ts';
import { nodeHandlers } from './nodes.ts';
import { operatorHandlers } from './operator.ts';
import { overviewHandlers } from './overview.ts';
import { projectHandlers } from './project.ts';
import { quotaHandlers } from './quotas.ts';
import { scalingHandlers } from './scaling.ts';
import { sentinelHandlers } from './sentinel.ts';
import { serviceHandlers } from './services.ts';
import { variableHandlers } from './variables.ts';
import { volumeHandlers } from './volumes.ts';

type Groups = typeof routes;
/** The handlers of every group of routes that needs any. A missing group is a type error. */
type Handlers = {
  readonly [G in keyof Groups as keyof HandlersOf<Groups[G]> extends never ? never : G]: HandlersOf<
    Groups[G]
  >;
};

const handlers: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  project: projectHandlers,
  jobs: jobHandlers,
  allocations: allocationHandlers,
  evaluations: evaluationHandlers,
  deployments: deploymentHandlers,
  nodes: nodeHandlers,
  nodePools: nodePoolHandlers,
  namespaces: namespaceHandlers,
  quotas: quotaHandlers,
  mesh: meshHandlers,
  catalog: catalogHandlers,
  sentinel: sentinelHandlers,
  client: clientHandlers,
  fs: fsHandlers,
  agent: agentHandlers,
  operator: operatorHandlers,
  overview: overviewHandlers,
  events: eventHandlers,
  scaling: scalingHandlers,
  services: serviceHandlers,
  backup: backupHandlers,
  gitSources: gitSourceHandlers,
  images: imageHandlers,
  volumes: volumeHandlers,
  csi: csiHandlers,
  aclPolicies: aclPolicyHandlers,
  aclTokens: aclTokenHandlers,
  aclRoles: aclRoleHandlers,
  aclAuthMethods: aclAuthMethodHandlers,
  aclBindingRules: aclBindingRuleHandlers,
  login: loginHandlers,
  sessions: sessionHandlers,
  variables: variableHandlers,
  keyring: keyringHandlers,
  wellKnown: wellKnownHandlers,
} satisfies Handlers;

function entryOf(route: Route, handler: unknown): Entry {
  if (isForwarding(route)) return { route, handle: (call) => forwardCall(route, call) };
  if (!handler) throw new Error(`route ${route.name} has no handler`);
  return { route, handle: handler as Entry['handle'] };
}

/** The Nomad-compatible HTTP API: all its routes, and the Nomad conventions that its requests and responses follow. */
export const nomadApi: HttpApi = {
  dialect: nomadDialect,
  routes: Object.entries(routes).flatMap(([group, members]) =>
    Object.entries<Route>(members).map(([key, route]) => entryOf(route, handlers[group]?.[key])),
  ),
};
