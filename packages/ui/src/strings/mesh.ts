// SPDX-License-Identifier: MPL-2.0
// UI strings of the service mesh page.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the page that shows which mesh services call each other, and the intentions that allow it. */
export const meshStrings = {
  title: pageTitles.mesh,
  none: 'No services in the mesh',
  noneHint: 'Add connect { sidecar_service {} } to a service to give it mTLS and access control.',
  defaultAllow: 'Connections without an intention are allowed, because ACLs are disabled.',
  graph: (services: number, edges: number): string =>
    `Graph of ${pluralize(services, 'service')} and ${pluralize(edges, 'connection')}. The table below lists them.`,
  tooLarge: 'There are too many services to draw. Choose a namespace to see its graph.',
  healthy: (healthy: number, instances: number): string => `${healthy}/${instances} healthy`,
  connections: 'Connections',
  noConnections: 'No service declares an upstream, and none has connected yet.',
  source: 'Source',
  destination: 'Destination',
  unknownSource: 'no valid certificate',
  state: 'State',
  allowed: 'allowed',
  denied: 'denied',
  open: 'Open',
  total: 'Total',
  deniedCount: 'Denied',
  failed: 'Failed',
  lastError: 'Last error',
  changes: {
    allow: {
      action: 'Allow',
      title: (source: string, destination: string): string => `Allow ${source} to connect to ${destination}?`,
      hint: 'This saves an intention for the two services, and replaces a deny intention between them.',
      done: (source: string, destination: string): string => `${source} may now connect to ${destination}`,
    },
    deny: {
      action: 'Deny',
      title: (source: string, destination: string): string =>
        `Deny connections from ${source} to ${destination}?`,
      hint: 'Open connections are closed. The intention takes precedence over wildcards and mesh_allow.',
      done: (source: string, destination: string): string =>
        `${source} may no longer connect to ${destination}`,
    },
  },
  intentions: 'Intentions',
  noIntentions: 'No intentions yet.',
  action: 'Action',
  declaredBy: (job: string): string => `in job ${job}`,
  delete: 'Delete',
  deleteTitle: (source: string, destination: string): string =>
    `Delete the intention from ${source} to ${destination}?`,
  deleteHint: 'Other intentions, or else the default, then decide these connections.',
  deleted: 'Intention deleted',
  proxyProblem: (node: string): string => `The mesh proxy on ${node} has a problem`,
} as const;
