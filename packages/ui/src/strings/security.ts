// SPDX-License-Identifier: MPL-2.0
// Pages about who may do what, and how safe the cluster is.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const postureTexts = {
  title: pageTitles.security,
  looking: 'Asking all agents how they are set up…',
  safe: 'No weak place was found',
  found: (count: number): string => `${counted(count, 'weak place')} found`,
  score: 'of 100',
  severities: { high: 'serious', medium: 'medium', low: 'small' } as Readonly<Record<string, string>>,
  count: (agents: number, checks: number): string =>
    `${counted(checks, 'check')} of ${counted(agents, 'agent')}`,
  why: 'Why it matters',
  fix: 'What mends it',
  again: 'Look again',
  more: (count: number): string => `and ${counted(count, 'more place')}`,
  ends: 'Ends soon',
  nothingEnds: 'No certificate, token or authority ends soon.',
} as const;

export const accessTexts = {
  title: pageTitles.access,
  views: { tokens: 'Tokens', roles: 'Roles', policies: 'Policies', who: 'Who may?', sessions: 'Signed in' },
  parts: 'Parts of access control',
  off: 'This region has no access rules',
  offHint:
    'Everybody who reaches an agent may do everything. Turn them on in the configuration of the servers: acl { enabled = true }',
  columns: {
    name: 'Name',
    type: 'Type',
    rights: 'Rights',
    ends: 'Ends',
    created: 'Created',
    policies: 'Policies',
    description: 'Description',
    tokens: 'Tokens',
    job: 'For tasks of',
  },
  never: 'never',
  unnamed: (id: string): string => `token ${id}`,
  management: 'management',
  noTokens: 'No tokens',
  noRoles: 'No roles yet',
  noRolesHint: 'A role joins policies under one name, for people and logins.',
  noPolicies: 'No policies yet',
  noPoliciesHint: 'A policy says what is allowed. Without one, only management tokens may do something.',
  newToken: 'New token',
  newRole: 'New role',
  newPolicy: 'New policy',
  create: 'Create',
  save: 'Save',
  name: 'Name',
  description: 'Description',
  tokenType: 'What it may do',
  client: 'What its policies allow',
  managementLong: 'Everything',
  policies: 'Policies',
  role: 'Role',
  lasts: 'Ends',
  spans: { '10m': 'in 10 minutes', '8h': 'in 8 hours', '24h': 'in a day', '720h': 'in 30 days', '': 'never' },
  secret: 'The secret of the new token',
  secretHint: 'It is shown only now, and stored nowhere. Give it to whoever needs it in a safe way.',
  useIt: 'Programs take it from the environment:',
  delete: 'Delete',
  deleteToken: (name: string): string => `Delete ${name}?`,
  deleteTokenHint: 'Whoever uses it is refused at once.',
  deleteRole: (name: string): string => `Delete role ${name}?`,
  deleteRoleHint: 'Tokens that have it lose what it allows.',
  deletePolicy: (name: string): string => `Delete policy ${name}?`,
  deletePolicyHint: 'Tokens and roles that have it lose what it allows.',
  deleted: (name: string): string => `${name} is deleted`,
  saved: (name: string): string => `${name} is saved`,
  own: 'yours',
  choosePolicies: 'Choose at least one policy or role.',
} as const;

export const policyTexts = {
  rules: 'Rules',
  example: `namespace "default" {
  policy = "read"
}
`,
  allows: 'What it allows',
  allowsNothing: 'Nothing yet',
  tryIt: 'Try it',
  tryHint: 'May somebody with this policy …?',
  examples: [
    'submit-job on namespace default',
    'alloc.exec on namespace default',
    'variable.get on variable nomad/jobs/web',
  ],
  yes: 'allowed',
  no: 'not allowed',
  wanted: 'It would take:',
  noName: 'A policy needs a name.',
  testToken: 'Try it for 10 minutes',
  line: (line: number): string => `line ${line}`,
} as const;

export const whoTexts = {
  action: 'Who may do this?',
  hint: 'Such as: submit-job on namespace prod, alloc.exec on namespace default, node.drain, variable.get on variable nomad/jobs/web.',
  ask: 'Find out',
  nobody: 'Nobody may',
  by: 'Allowed by',
  roles: 'Roles that allow it',
  policies: 'Policies that allow it',
  more: 'There are further tokens.',
  tasks: (job: string): string => `tasks of ${job}`,
} as const;

export const sessionTexts = {
  none: 'Nobody is signed in',
  columns: { who: 'Token', address: 'From', browser: 'Browser', since: 'Signed in', ends: 'Ends' },
  current: 'this one',
  end: 'Sign out',
  ended: 'It is signed out',
} as const;

export const certificateTexts = {
  title: pageTitles.certificates,
  none: 'The cluster has no certificates of its own',
  noneHint:
    'They come from elsewhere, or connections are not encrypted. “serai up” makes a cluster that has its own.',
  columns: { holder: 'Holder', role: 'Role', ends: 'Ends', issued: 'Issued' },
  holders: 'Who has one',
  find: 'Find a holder',
  noMatch: 'No holder fits',
  more: (count: number): string => `${counted(count, 'more ends', 'more end')} later.`,
  roles: { client: 'client', server: 'server', cli: 'command line' } as Readonly<Record<string, string>>,
  authority: 'Authority of the cluster',
  root: 'The root ends',
  signing: 'What signs certificates ends',
  renews: 'Agents renew their certificates by themselves, long before they end.',
  moving: (count: number): string =>
    `${counted(count, 'agent has', 'agents have')} to get a new certificate from the new root`,
  revoke: 'Revoke',
  revokeTitle: (name: string): string => `Revoke the certificate of ${name}?`,
  revokeHint: 'Its connections end, and nobody believes it any more. The machine has to join again.',
  revoked: (name: string): string => `${name} is locked out`,
  isRevoked: 'revoked',
  late: 'not renewed',
  valid: 'valid',
} as const;

export const joinTexts = {
  title: pageTitles.join,
  role: 'It becomes a',
  roles: { client: 'Client', server: 'Server' },
  roleHint: {
    client: 'It runs the tasks of your jobs.',
    server: 'It holds the state with the others: three or five survive failures.',
  },
  pool: 'Node pool',
  uses: 'Machines that may use it',
  lasts: 'It works for',
  spans: { '15m': '15 minutes', '1h': '1 hour', '24h': '1 day' },
  make: 'Make a token',
  run: 'Run this on the new machine:',
  once: 'The token is shown only now.',
  install: 'The machine needs the program first, in the same version.',
  onlyHere: 'The servers listen on this machine alone, so that no other machine reaches them.',
  noAuthority: 'Machines join with a token where the cluster has certificates of its own',
  noAuthorityHint:
    'Here they join by the address of a server in their configuration: client { servers = ["…"] }',
  open: 'Tokens that can still be used',
  none: 'None is open.',
  left: (uses: number): string => `${counted(uses, 'use')} left`,
  delete: 'Delete',
  deleted: 'It can’t be used any more',
} as const;

export const auditTexts = {
  title: pageTitles.audit,
  all: 'All',
  find: 'Name, object or address',
  presets: {
    '': 'Changes and secrets',
    refused: 'Refused',
    shells: 'Shells',
    secrets: 'Secrets read',
    rights: 'Rights changed',
  },
  since: 'Since',
  spans: { '1h': '1 hour', '24h': '1 day', '168h': '7 days' },
  columns: { time: 'Time', who: 'Who', what: 'What', object: 'Object', outcome: 'Outcome', address: 'From' },
  none: 'Nothing of this kind',
  noneHint:
    'The servers remember their last calls here. The files of the log have everything: serai audit search',
  silent: (names: string): string => `These servers did not answer: ${names}`,
  ok: 'done',
  running: 'running',
  anonymous: 'without a token',
  times: (count: number): string => counted(count, 'time'),
  more: (count: number): string => `Show ${count} more`,
  why: 'Why was this refused?',
  id: 'Id of a refused request',
  explain: 'Explain',
  needed: 'It takes',
  rule: 'Decided by',
  noRule: 'no rule speaks of it',
  remedy: 'A policy that would allow it',
  export: 'Save as file',
} as const;

export const variableTexts = {
  title: pageTitles.variables,
  find: 'Path begins with',
  columns: { path: 'Path', namespace: 'Namespace', changed: 'Changed' },
  none: 'No variables yet',
  noneHint:
    'They hold secrets and settings for tasks, encrypted. A task reads what lies at nomad/jobs/<its job>.',
  noMatch: 'No variable begins so',
  create: 'New variable',
  path: 'Path',
  namespace: 'Namespace',
  key: 'Name',
  value: 'Value',
  add: 'Add a value',
  remove: 'Remove',
  hidden: 'Values are hidden. Showing them is written to the audit log.',
  show: 'Show values',
  hide: 'Hide values',
  edit: 'Change',
  save: 'Save',
  saved: (path: string): string => `${path} is saved`,
  delete: 'Delete',
  deleteTitle: (path: string): string => `Delete ${path}?`,
  deleteHint: 'Tasks that read it can’t start any more.',
  deleted: (path: string): string => `${path} is deleted`,
  conflict: 'Somebody else has changed it meanwhile. Load it anew and change it again.',
  readBy: 'Read by',
  readers: {
    job: (job: string): string => `tasks of job ${job}`,
    group: (job: string, group: string): string => `tasks of group ${group} of job ${job}`,
    task: (job: string, task: string): string => `task ${task} of job ${job}`,
    all: 'all tasks of the namespace',
    policies: 'whoever a policy allows it',
  },
  locked: 'locked',
  needsPath: 'It needs a path.',
} as const;

export const changeTexts = {
  title: pageTitles.changes,
  since: 'Since',
  spans: { '1h': '1 hour', '24h': '1 day', '168h': '7 days' },
  kinds: 'Kind',
  anyKind: 'Everything',
  none: 'Nothing was changed',
} as const;
