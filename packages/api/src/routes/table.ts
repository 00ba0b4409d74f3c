// SPDX-License-Identifier: MPL-2.0
// Every route, by noun.

import { aclExplainRoutes, aclPolicyRoutes, aclRoleRoutes, aclTokenRoutes } from './acl.ts';
import { aclAuthMethodRoutes, aclBindingRuleRoutes, loginRoutes } from './acl-login.ts';
import { aclSessionRoutes } from './acl-sessions.ts';
import { agentRoutes, statusRoutes, systemRoutes } from './agent.ts';
import { allocationRoutes, deploymentRoutes, evaluationRoutes } from './allocations.ts';
import { applyRoutes, gitSourceRoutes } from './apply.ts';
import { auditRoutes } from './audit.ts';
import { backupRoutes } from './backup.ts';
import { catalogRoutes } from './catalog.ts';
import { clientRoutes, fsRoutes } from './client.ts';
import { csiRoutes } from './csi-volumes.ts';
import { eventRoutes } from './events.ts';
import { imageRoutes } from './images.ts';
import { ingressRoutes } from './ingress.ts';
import { jobRoutes } from './jobs.ts';
import { machineRoutes } from './machine.ts';
import { meshRoutes } from './mesh.ts';
import { networkRoutes } from './network.ts';
import { namespaceRoutes, nodePoolRoutes, nodeRoutes } from './nodes.ts';
import { notifyRoutes } from './notify.ts';
import { operationRoutes } from './operation.ts';
import { operatorRoutes } from './operator.ts';
import { overviewRoutes } from './overview.ts';
import { pkiRoutes } from './pki.ts';
import { projectRoutes } from './project.ts';
import { quotaRoutes } from './quotas.ts';
import { rebalanceRoutes } from './rebalance.ts';
import type { Route } from './route.ts';
import { scalingRoutes } from './scaling.ts';
import { searchRoutes } from './search.ts';
import { sentinelRoutes } from './sentinel.ts';
import { serviceRoutes } from './services.ts';
import { usageRoutes } from './usage.ts';
import { keyringRoutes, variableRoutes, wellKnownRoutes } from './variables.ts';
import { volumeRoutes } from './volumes.ts';

/** The declarations of all HTTP API routes, grouped by resource. */
export const routes = {
  project: projectRoutes,
  jobs: jobRoutes,
  allocations: allocationRoutes,
  evaluations: evaluationRoutes,
  deployments: deploymentRoutes,
  nodes: nodeRoutes,
  nodePools: nodePoolRoutes,
  namespaces: namespaceRoutes,
  quotas: quotaRoutes,
  client: clientRoutes,
  fs: fsRoutes,
  agent: agentRoutes,
  status: statusRoutes,
  system: systemRoutes,
  operator: operatorRoutes,
  overview: overviewRoutes,
  machine: machineRoutes,
  rebalance: rebalanceRoutes,
  usage: usageRoutes,
  events: eventRoutes,
  search: searchRoutes,
  scaling: scalingRoutes,
  sentinel: sentinelRoutes,
  services: serviceRoutes,
  mesh: meshRoutes,
  catalog: catalogRoutes,
  ingress: ingressRoutes,
  network: networkRoutes,
  notify: notifyRoutes,
  apply: applyRoutes,
  audit: auditRoutes,
  gitSources: gitSourceRoutes,
  images: imageRoutes,
  volumes: volumeRoutes,
  backup: backupRoutes,
  operation: operationRoutes,
  csi: csiRoutes,
  pki: pkiRoutes,
  aclPolicies: aclPolicyRoutes,
  aclTokens: aclTokenRoutes,
  aclRoles: aclRoleRoutes,
  aclExplain: aclExplainRoutes,
  aclAuthMethods: aclAuthMethodRoutes,
  aclBindingRules: aclBindingRuleRoutes,
  login: loginRoutes,
  sessions: aclSessionRoutes,
  variables: variableRoutes,
  keyring: keyringRoutes,
  wellKnown: wellKnownRoutes,
} as const;

/** The declarations of all HTTP API routes, as a flat list. */
export const allRoutes: readonly Route[] = Object.values(routes).flatMap((group) =>
  Object.values(group as Readonly<Record<string, Route>>),
);
