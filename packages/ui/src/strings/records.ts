// SPDX-License-Identifier: MPL-2.0
// UI strings of the pages for namespaces, node pools, quotas and auth methods.

/** UI strings of the shared list and form with which small configuration objects are created, edited and deleted. */
export const recordStrings = {
  name: 'Name',
  description: 'Description',
  create: (noun: string): string => `New ${noun}`,
  edit: (noun: string, name: string): string => `Edit ${noun} ${name}`,
  delete: (noun: string, name: string): string => `Delete ${noun} ${name}`,
  deleteAction: 'Delete',
  save: 'Save',
  saved: (noun: string, name: string): string => `Saved ${noun} ${name}`,
  deleted: (noun: string, name: string): string => `Deleted ${noun} ${name}`,
  exists: (noun: string, name: string): string =>
    `The ${noun} ${name} already exists. Open it to edit it, or choose another name.`,
  needsName: 'Enter a name.',
  commaHint: 'Separate names with commas.',
  notWhole: 'enter a whole number',
  meta: 'Metadata',
  metaHint: 'One per line: name=value. Quote a name or value as in JSON to include = or a line break (\\n).',
  notPair: 'write each line as name=value',
  notQuoted: (text: string): string => `${text} starts with a quote, but is not a valid JSON string`,
  none: 'none',
} as const;

/** UI strings of the pages for namespaces, node pools and quotas. */
export const tenancyStrings = {
  sections: 'Namespaces, node pools and quotas',
  nodes: 'Nodes',
  namespace: {
    noun: 'namespace',
    none: 'No namespaces that your token can read',
    noneHint: 'A namespace separates the jobs, variables and volumes of a team or an environment.',
    deleteHint: 'Only a namespace without running jobs, variables or volumes can be deleted.',
    quota: 'Quota',
    pool: 'Default node pool',
    drivers: 'Allowed task drivers',
    driversHint: 'Separate names with commas. Empty allows all.',
    deniedDrivers: 'Denied task drivers',
    internet: 'Connections to the internet',
    internetOptions: { true: 'allowed', false: 'denied' },
    grants: 'Other allowed destinations',
    grantsHint: 'One per line, such as 10.0.0.5:5432, 10.1.0.0/16, private or nodes:8200.',
    egressScope: 'Outbound rules apply to',
    egressScopeHint: 'Denying the internet also applies them to all jobs.',
    egressScopeOptions: { true: 'confined jobs', false: 'all jobs' },
    anyDriver: 'all',
    except: (drivers: string): string => ` except ${drivers}`,
  },
  pool: {
    noun: 'node pool',
    none: 'No node pools that your token can read',
    noneHint: 'A node pool is a group of nodes that jobs can be limited to.',
    deleteHint: 'Only a node pool without nodes or running jobs can be deleted.',
    algorithm: 'Scheduler algorithm',
    inherited: 'cluster default',
  },
  quota: {
    noun: 'quota',
    none: 'No quotas that your token can read',
    noneHint: 'A quota limits the CPU, memory and allocations of the namespaces that use it.',
    deleteHint: 'Only a quota that no namespace uses can be deleted.',
    region: 'Region',
    regionHint: 'This form edits the first limit. Limits for other regions are kept.',
    cpu: 'CPU (MHz)',
    cores: 'Reserved cores',
    memory: 'Memory (MiB)',
    memoryMax: 'Maximum memory (MiB)',
    count: 'Allocations',
    limitHint: '0 is unlimited, and -1 allows none.',
    usage: 'Usage in this region',
    usedBy: 'Namespaces',
    unlimited: 'No limit in this region',
    usedOf: (used: number, limit: number): string =>
      `${used.toLocaleString('en')} of ${limit.toLocaleString('en')}`,
  },
} as const;

/** UI strings of the list of auth methods and their binding rules. */
export const authMethodStrings = {
  noun: 'auth method',
  none: 'No auth methods yet',
  noneHint: 'An auth method names an OIDC or JWT identity provider that Serai trusts for sign-in.',
  deleteHint: 'No one can sign in with it anymore, and the tokens of its sign-ins are deleted.',
  type: 'Type',
  isDefault: 'Default',
  yes: 'yes',
  no: 'no',
  locality: 'Token locality',
  ttl: 'Token lifetime',
  ttlHint: 'For example, 8h.',
  notDuration: 'enter a duration such as 8h',
  config: 'Configuration (JSON)',
  configHint:
    'The same fields as in “serai acl auth-method create -config”. A saved OIDCClientSecret is never shown; leave it empty to keep it.',
  rules: 'Binding rules',
  rule: {
    noun: 'binding rule',
    none: 'No binding rules yet',
    noneHint:
      'A binding rule grants a role or policy to those who sign in. Without one, every sign-in is rejected.',
    deleteHint:
      'New sign-ins no longer get its permissions. The tokens of those that it matched are deleted.',
    method: 'Auth method',
    selector: 'Selector',
    selectorHint: 'Example: "admins" in list.groups. Empty matches everyone.',
    everyone: 'everyone',
    type: 'Grants',
    name: 'Role or policy',
  },
} as const;
