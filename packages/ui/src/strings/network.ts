// SPDX-License-Identifier: MPL-2.0

/** UI strings of the cluster network page. */
export const networkStrings = {
  none: 'No node has joined the cluster network',
  noneHint: 'To give a group its own address and name, set network { mode = "cluster" }.',
  nodes: 'Nodes',
  name: 'Name',
  address: 'Address',
  role: 'Role',
  relay: 'relay',
  allocations: 'Allocations',
  links: 'Links',
  between: 'Between',
  pair: (from: string, to: string): string => `${from} and ${to}`,
  state: 'State',
  detail: 'Reason',
} as const;
