// SPDX-License-Identifier: MPL-2.0
// docs/reference/http-api.md: every declared route.

import { needsOf, type Route, requirementText, routes } from '../../packages/api/src/index.ts';
import { bytesText, type Sections, table } from './page.ts';

const titles: Readonly<Record<keyof typeof routes, string>> = {
  jobs: 'Jobs',
  project: 'Compose projects',
  allocations: 'Allocations',
  evaluations: 'Evaluations',
  deployments: 'Deployments',
  nodes: 'Nodes',
  nodePools: 'Node pools',
  namespaces: 'Namespaces',
  quotas: 'Quotas',
  sentinel: 'Sentinel policies',
  mesh: 'Service mesh',
  catalog: 'Catalog services and KV store',
  network: 'Cluster network',
  machine: 'Machines',
  rebalance: 'Rebalancing',
  ingress: 'Ingress',
  notify: 'Notifications',
  apply: 'Declarative configuration',
  audit: 'Audit log',
  gitSources: 'Git sources',
  images: 'Pushed images',
  backup: 'Backups',
  operation: 'Operations',
  client: 'Clients',
  fs: 'Files and logs',
  agent: 'Agent',
  status: 'Status',
  system: 'System',
  operator: 'Operator',
  overview: 'Overview',
  usage: 'Usage history',
  events: 'Event stream',
  search: 'Search',
  scaling: 'Scaling',
  services: 'Services',
  volumes: 'Volumes',
  csi: 'CSI volumes',
  pki: 'Cluster CA',
  aclPolicies: 'ACL policies',
  aclTokens: 'ACL tokens',
  aclRoles: 'ACL roles',
  aclExplain: 'ACL decisions',
  aclAuthMethods: 'ACL auth methods',
  aclBindingRules: 'ACL binding rules',
  sessions: 'Web UI sessions',
  login: 'Logins',
  variables: 'Variables',
  keyring: 'Root keys',
  wellKnown: 'Workload identity discovery',
};

function querySpec(route: Route): string {
  const own = Object.entries(route.query).map(([name, { kind, fallback }]) => {
    const initial = fallback === undefined || fallback === false ? '' : ` = ${String(fallback)}`;
    return `\`${name}\` (${kind}${initial})`;
  });
  const common = [...(route.blocking ? ['*blocking*'] : []), ...(route.paginated ? ['*pages*'] : [])];
  return [...own, ...common].join(', ');
}

function bodyOf({ request, security }: Route): string {
  if (request.kind === 'none') return '';
  const limit = bytesText(security.bodyLimitBytes);
  if (request.kind === 'stream') return `stream, ${limit}`;
  return `JSON${request.optional ? ' or none' : ''}, ${limit}`;
}

function row(route: Route): string[] {
  const { callers, rate, audit } = route.security;
  const text = requirementText(needsOf(route));
  const needed = text === 'none' && callers === 'user' ? 'any token' : text;
  return [
    route.methods.join(' '),
    `\`${route.path}\``,
    querySpec(route),
    bodyOf(route),
    route.response.kind,
    `${callers}; ${needed}; ${rate}; ${audit}`,
  ];
}

const head = ['Methods', 'Path', 'Parameters', 'Body', 'Response', 'Callers; capability; rate; audit'];

/** Returns the generated sections of the HTTP API reference. */
export function httpApiSections(): Sections {
  const groups = Object.entries(routes) as [keyof typeof routes, Readonly<Record<string, Route>>][];
  const parts = groups.map(
    ([name, group]) => `## ${titles[name]}\n\n${table(head, Object.values(group).map(row))}\n`,
  );
  return { routes: `\n${parts.join('\n')}\n` };
}
