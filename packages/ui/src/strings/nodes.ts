// SPDX-License-Identifier: MPL-2.0
// UI strings of the node and server pages.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the page that shows all client nodes as a map or a list. */
export const nodeStrings = {
  title: pageTitles.nodes,
  join: pageTitles.join,
  views: { map: 'Map', list: 'List' },
  view: 'View',
  resource: 'Resource',
  resources: { memory: 'Memory', cpu: 'CPU', disk: 'Disk' },
  group: 'Group by',
  groups: { datacenter: 'By datacenter', pool: 'By node pool', class: 'By class', state: 'By state' },
  noClass: 'no class',
  find: 'Find a node',
  state: 'State',
  anyState: 'Any state',
  columns: {
    name: 'Name',
    state: 'State',
    datacenter: 'Datacenter',
    pool: 'Pool',
    memory: 'Memory',
    cpu: 'CPU',
    allocations: 'Allocations',
    version: 'Version',
  },
  none: 'No nodes yet',
  noneHint: 'A machine that joins as a client runs the tasks of your jobs.',
  noMatch: 'No nodes match this filter',
  clear: 'Clear the filter',
  allocated: (measure: string, share: string): string => `${measure} allocated: ${share}`,
  mapLabel: (count: number, states: string): string => `${pluralize(count, 'node')}: ${states}`,
  mapHelp: 'Use the arrow keys to move between nodes, and Enter to open one.',
  tooltip: (name: string, state: string, filled: string, allocations: number): string =>
    `${name}, ${state}, ${filled}, ${pluralize(allocations, 'allocation')}`,
  card: (filled: string, allocations: number): string =>
    `${filled} · ${pluralize(allocations, 'allocation')}`,
} as const;

/** UI strings of a client node's detail page. */
export const nodePageStrings = {
  views: { allocations: 'Allocations', attributes: 'Attributes', meta: 'Metadata', events: 'Events' },
  sections: 'Node sections',
  details: {
    datacenter: 'Datacenter',
    pool: 'Node pool',
    class: 'Class',
    address: 'Address',
    version: 'Version',
    volumes: 'Host volumes',
    plugins: 'CSI plugins',
    system: 'System',
    uptime: 'Up since',
  },
  allocatedMemory: 'Memory',
  allocatedCpu: 'CPU',
  allocatedDisk: 'Disk',
  allocatedOf: (used: string, all: string): string => `${used} of ${all} allocated`,
  memory: 'Memory',
  cpu: 'CPU',
  drivers: 'Drivers',
  healthy: 'healthy',
  unhealthy: 'unhealthy',
  drain: 'Drain',
  drainTitle: (name: string): string => `Drain ${name}?`,
  drainAction: 'Drain node',
  typeToDrain: (name: string): string => `Type ${name} to drain it without a preview`,
  drainHint:
    'The node accepts no new allocations. Its current ones stop, a few at a time, and move if another node can run them.',
  drained: (name: string): string => `Draining ${name}`,
  deadline: 'Stop remaining allocations',
  deadlines: {
    '1h': 'after 1 hour',
    '4h': 'after 4 hours',
    '24h': 'after 1 day',
    none: 'never',
    now: 'immediately',
  },
  keepSystem: 'Leave system jobs running',
  reason: 'Reason',
  cancelDrain: 'Cancel drain',
  cancelDrainTitle: (name: string): string => `Cancel the drain of ${name}?`,
  cancelDrainHint: 'Migrated allocations stay where they are. The node becomes eligible again.',
  drainCanceled: (name: string): string => `${name} is eligible again`,
  draining: (left: number): string =>
    left === 0 ? 'No allocations remaining' : `${pluralize(left, 'allocation')} remaining`,
  forced: 'Remaining allocations are stopped',
  markEligible: 'Mark eligible',
  markIneligible: 'Mark ineligible',
  markedEligible: (name: string): string => `${name} is eligible for new allocations`,
  markedIneligible: (name: string): string => `${name} is ineligible for new allocations`,
  noAllocations: 'No allocations on this node',
  findAttribute: 'Find an attribute',
  noAttribute: 'No matching attributes',
  metaHint: 'Jobs can select nodes by ${meta.name}. Values set here persist across agent restarts.',
  key: 'Name',
  value: 'Value',
  setMeta: 'Set',
  unset: 'Remove',
  metaSet: (key: string): string => `Set ${key}`,
  metaUnset: (key: string): string => `Removed ${key}`,
  staticMeta: 'configuration',
  dynamicMeta: 'dynamic',
  noMeta: 'No metadata yet',
  noEvents: 'No events yet',
} as const;

/** UI strings that predict how an action such as a node drain affects allocations and services. */
export const impactStrings = {
  checking: 'Checking the impact…',
  nothing: 'No allocations are affected.',
  moves: (count: number): string => `${pluralize(count, 'allocation')} will migrate to another node`,
  waits: (count: number): string => `${pluralize(count, 'allocation')} can’t be placed on another node`,
  ends: (count: number): string => `${pluralize(count, 'allocation')} will stop`,
  restarts: (count: number): string => `${pluralize(count, 'allocation')} will restart`,
  unavailable: 'These services have no instance on another node',
  moveVolumes: 'To take their volumes along, run “serai node drain -enable -move-volumes” instead.',
  hidden: (count: number): string =>
    `${pluralize(count, 'allocation')} that you don’t have permission to see`,
} as const;

/** UI strings of the page that shows the cluster's servers and their health. */
export const serverStrings = {
  title: pageTitles.servers,
  allHealthy: (spare: number): string =>
    spare === 0
      ? 'All servers are healthy, but the cluster can’t tolerate a failure. Three servers survive the loss of one.'
      : `All servers are healthy. The cluster tolerates ${pluralize(spare, 'server failure')}.`,
  needsAttention: 'A server needs attention',
  columns: {
    name: 'Name',
    state: 'State',
    role: 'Role',
    address: 'Address',
    version: 'Version',
    contact: 'Last leader contact',
    since: 'Since',
  },
  leader: 'leader',
  follower: 'follower',
  healthy: 'healthy',
  unhealthy: 'unhealthy',
  regions: 'Regions',
  thisRegion: 'current',
  gossip: 'Gossip keys',
  gossipHint:
    'Servers discover each other by gossip, which is encrypted with these keys. Only their fingerprints are shown here.',
  gossipCommand: 'To list the keys:',
  gossipList: 'serai operator gossip keyring list',
  keyOn: (members: number, all: number): string => `on ${members} of ${pluralize(all, 'server')}`,
  primary: 'primary',
  snapshot: 'Snapshot',
  snapshotHint:
    'A backup of the cluster state in one file: jobs, nodes, policies and encrypted variables. Store it where only you can read it.',
  save: 'Save a snapshot',
  saved: (name: string): string => `Saved ${name}`,
  restore: 'To restore a snapshot:',
  restoreCommand: 'serai operator snapshot restore <file>',
} as const;

/** UI strings of the page that streams an agent's own log. */
export const agentLogStrings = {
  title: pageTitles.agentLogs,
  agent: 'Agent',
  own: 'The agent that serves this page',
  server: (name: string): string => `Server ${name}`,
  node: (name: string): string => `Node ${name}`,
  level: 'Level',
} as const;
