// SPDX-License-Identifier: MPL-2.0
// Decides which events invalidate the response of an API route.

import type { LiveEvent } from './event.ts';

/** Selects the event stream events, by topic and object ID, that make the web UI refetch a cached API response. */
export interface EventFilter {
  readonly topics: readonly string[];
  /** Restricts the filter to events about this object. */
  readonly id?: string | undefined;
}

const work = ['Job', 'Allocation', 'Deployment', 'Evaluation'] as const;
const status = [...work, 'Check', 'Service'] as const;

/** Event topics by the first part of a route's name. Other routes have no events. */
const topics: Readonly<Record<string, readonly string[]>> = {
  jobs: work,
  project: [...status, 'Operation'],
  operation: ['Operation'],
  // A manual release or rollback holds a source.
  'git-source': ['GitSource', 'Operation'],
  allocations: ['Allocation'],
  deployments: ['Deployment', 'Allocation'],
  evaluations: ['Evaluation'],
  nodes: ['Node'],
  'node-pools': ['NodePool', 'Node'],
  services: ['Service', 'Check'],
  scaling: ['Job', 'Deployment'],
  operator: [...work, 'Node'],
  overview: [...work, 'Node'],
};

const storage = ['HostVolume', 'CSIVolume', 'CSIPlugin'] as const;

/** Like `topics`, for the events that the web UI subscribes to only with a management token. Other tokens poll. */
const managed: Readonly<Record<string, readonly string[]>> = {
  variables: ['Variable'],
  'acl-tokens': ['ACLToken'],
  'acl-policies': ['ACLPolicy'],
  'acl-roles': ['ACLRole'],
  'acl-auth-methods': ['ACLAuthMethod'],
  'acl-binding-rules': ['ACLBindingRule'],
  volumes: storage,
  csi: storage,
};

/** The topics that the web UI adds to its subscription for a management token. */
export const managementTopics: readonly string[] = [...new Set(Object.values(managed).flat())];

const groupOf = (name: string): string => name.split('.')[0] ?? '';

const byRoute: Readonly<Record<string, readonly string[]>> = {
  'nodes.allocations': ['Allocation'],
  'overview.jobs': status,
  'overview.attention': [...status, 'Operation', 'Node'],
  'ingress.status': ['Job', 'Service', 'Check', 'Node'],
  'services.checks': ['Check', 'Allocation'],
  // So that the first sample appears as soon as the allocation runs.
  'usage.allocation': ['Allocation'],
  'usage.job': ['Deployment'],
  // A search reaches every node, so no event repeats it.
  'overview.log-search': [],
  'overview.features': [],
  'overview.changes': ['Job', 'Node'],
  'overview.launch-times': ['Job'],
  'jobs.get': ['Job'],
  'jobs.versions': ['Job'],
  'jobs.submission': ['Job'],
  'jobs.evaluations': ['Evaluation'],
  'jobs.deployments': ['Deployment'],
  'jobs.deployment': ['Deployment'],
};

/**
 * Returns which event stream events should make the web UI refetch an API route, or undefined if the route has no
 * events. `about` is the ID of the object that a list is limited to.
 */
export function eventFilterFor(
  name: string,
  params: Readonly<Record<string, string>> | undefined,
  about?: string,
): EventFilter | undefined {
  const own = managed[groupOf(name)];
  // A volume's state and users change with nodes and allocations, whose events don't name it.
  if (own) return { topics: own === storage ? [...own, 'Node', 'Allocation'] : own };
  const found = byRoute[name] ?? topics[groupOf(name)];
  // Allocation events have no key for the node.
  return found && { topics: found, id: name === 'nodes.allocations' ? undefined : (params?.['id'] ?? about) };
}

/** Whether an event stream event has the topic and object ID that should make the web UI refetch an API response. */
export function matchesFilter({ topics: wanted, id }: EventFilter, event: LiveEvent): boolean {
  if (!wanted.includes(event.topic)) return false;
  return id === undefined || event.key === id || event.keys.includes(id);
}

/** Routes whose responses also depend on what no event covers: the time, heartbeats, failing requests, backups or namespaces. */
const polled: ReadonlySet<string> = new Set([
  'overview.attention',
  'overview.jobs',
  'services.get',
  'project.list',
  'project.get',
  'operation.list',
  'namespaces.list',
]);
const pollMs = 10_000;

/** Returns the interval in milliseconds at which the web UI refetches an API route without an event, if it does. */
export const pollIntervalFor = (name: string, isManagement: boolean): number | undefined =>
  polled.has(name) || (!isManagement && groupOf(name) in managed) ? pollMs : undefined;
