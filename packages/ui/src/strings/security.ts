// SPDX-License-Identifier: MPL-2.0
// UI strings of the security pages: findings, access control, certificates, audit log and variables.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the security findings page. */
export const postureStrings = {
  title: pageTitles.security,
  checking: 'Checking the configuration of all agents…',
  noFindings: 'No security findings',
  findings: (count: number): string => pluralize(count, 'security finding'),
  score: 'of 100',
  severities: { high: 'high', medium: 'medium', low: 'low', note: 'note' } as Readonly<
    Record<string, string>
  >,
  count: (agents: number, checks: number): string =>
    `${pluralize(checks, 'check')} of ${pluralize(agents, 'agent')}`,
  why: 'Why it matters',
  fix: 'How to fix it',
  checkAgain: 'Check again',
  more: (count: number): string => `and ${pluralize(count, 'more', 'more')}`,
  expiring: 'Expiring soon',
  expiringHidden: 'Your token can’t read all tokens and certificates, so some may be missing here.',
  nothingExpiring: 'No certificate, token or CA expires soon.',
} as const;

/** UI strings of the table of credentials. */
export const credentialStrings = {
  title: 'Credentials',
  kind: 'Credential',
  count: 'Count',
  oldest: 'Oldest',
  next: 'Next rotation',
  command: 'Command',
  unknown: 'Unknown',
  onRequest: 'On request',
} as const;

/** UI strings of the access control pages. */
export const accessStrings = {
  title: pageTitles.access,
  views: {
    tokens: 'Tokens',
    roles: 'Roles',
    policies: 'Policies',
    'auth-methods': 'Auth methods',
    who: 'Who can?',
    sessions: 'Sessions',
  },
  sections: 'Access control sections',
  disabled: 'ACLs are disabled in this region',
  disabledHint:
    'Anyone who can reach an agent has full access. Enable ACLs in the server configuration: acl { enabled = true }',
  columns: {
    name: 'Name',
    type: 'Type',
    permissions: 'Permissions',
    expires: 'Expires',
    created: 'Created',
    policies: 'Policies',
    description: 'Description',
    tokens: 'Tokens',
    accessor: 'Accessor ID',
    job: 'For tasks of',
  },
  never: 'never',
  unnamed: (id: string): string => `token ${id}`,
  management: 'management',
  noTokens: 'No tokens',
  noRoles: 'No roles yet',
  noRolesHint: 'A role groups policies under one name, for tokens and logins.',
  noPolicies: 'No policies yet',
  noPoliciesHint: 'A policy grants permissions. Without one, only management tokens have access.',
  newToken: 'New token',
  newRole: 'New role',
  newPolicy: 'New policy',
  create: 'Create',
  save: 'Save',
  name: 'Name',
  description: 'Description',
  tokenType: 'Permissions',
  client: 'Limited by policies',
  managementLong: 'Full access (management)',
  policies: 'Policies',
  role: 'Role',
  expires: 'Expires',
  durations: {
    '10m': 'in 10 minutes',
    '8h': 'in 8 hours',
    '24h': 'in a day',
    '720h': 'in 30 days',
    '': 'never',
  },
  secret: 'New secret ID',
  copyAccessor: (name: string): string => `Copy the accessor ID of ${name}`,
  secretHint: 'It is shown only once and can’t be retrieved later. Share it securely.',
  usageHint: 'The CLI and other clients read it from the environment:',
  delete: 'Delete',
  deleteToken: (name: string): string => `Delete ${name}?`,
  deleteTokenHint: 'Requests with this token will be denied immediately.',
  deleteRole: (name: string): string => `Delete role ${name}?`,
  deleteRoleHint: 'Tokens with this role lose its permissions.',
  deletePolicy: (name: string): string => `Delete policy ${name}?`,
  deletePolicyHint: 'Tokens and roles lose this policy. A new policy of the same name won’t apply to them.',
  deleted: (name: string): string => `Deleted ${name}`,
  saved: (name: string): string => `Saved ${name}`,
  own: 'yours',
  choosePolicy: 'Choose at least one policy.',
  choosePolicies: 'Choose at least one policy or role.',
} as const;

/** UI strings of the dialog that rotates a token's secret. */
export const rotationStrings = {
  action: 'Rotate',
  title: (name: string): string => `Rotate the secret of ${name}?`,
  hint: 'The accessor ID, the permissions and the expiry stay. The old secret’s web UI sessions end with it.',
  own: 'This would sign you out before you see the new secret. Run: serai acl token rotate self',
  overlap: 'The old secret stops working',
  overlaps: { '0s': 'at once', '1h': 'in an hour', '24h': 'in a day' },
  force: 'Rotate it anyway (-force)',
  anyway: 'Rotate anyway',
  review: 'The old secret still works. Read the warning, then confirm again.',
  done: (name: string): string => `Rotated ${name}`,
} as const;

/** UI strings of the page on which an ACL policy is edited and tested. */
export const policyStrings = {
  rules: 'Rules',
  example: `namespace "default" {
  policy = "read"
}
`,
  attached: (to: Readonly<Record<'Namespace' | 'JobID' | 'Group' | 'Task', string>>): string =>
    `This policy is attached to ${[
      to.Task && `task ${to.Task}`,
      to.Group && `group ${to.Group}`,
      to.JobID ? `job ${to.JobID}` : 'every job',
    ]
      .filter(Boolean)
      .join(' of ')} in namespace ${to.Namespace}`,
  allows: 'What it allows',
  allowsNothing: 'Nothing yet',
  test: 'Test the policy',
  testHint: 'Enter an action to see whether this policy allows it.',
  examples: [
    'submit-job on namespace default',
    'alloc.exec on namespace default',
    'variable.get on variable nomad/jobs/web',
  ],
  allowed: 'allowed',
  denied: 'denied',
  requiredRule: 'Required rule:',
  noName: 'A policy needs a name.',
  exists: (name: string): string =>
    `A policy named ${name} already exists. Open it to edit it, or choose another name.`,
  workload: 'Workload',
  testToken: 'Create a 10-minute test token',
  line: (line: number): string => `line ${line}`,
} as const;

/** UI strings for looking up who may perform an action. */
export const whoCanStrings = {
  action: 'Who can do this?',
  hint: 'Examples: submit-job on namespace prod, alloc.exec on namespace default, node.drain, variable.get on variable nomad/jobs/web.',
  check: 'Check',
  nobody: 'No one has this permission',
  allowedBy: 'Allowed by',
  roles: 'Roles that allow it',
  policies: 'Policies that allow it',
  more: 'The list is incomplete: more tokens or tasks have access',
  job: 'Job',
  task: 'Task',
  identity: 'workload identity',
  indirectly: (via: string, capabilities: readonly string[], namespace: string): string =>
    `indirectly, through ${via === 'node' ? 'control of a node' : 'tasks'}: ${capabilities.join(', ')} in namespace ${namespace}`,
  marked: (name: string, job: string, isIndirect: boolean): string => {
    const notes = [job && `tasks of ${job}`, isIndirect && 'indirectly'].filter(Boolean);
    return notes.length === 0 ? name : `${name} (${notes.join(', ')})`;
  },
} as const;

/** UI strings of the list of signed-in browser sessions. */
export const sessionStrings = {
  none: 'No one is signed in',
  columns: { token: 'Token', address: 'From', browser: 'Browser', since: 'Signed in', expires: 'Expires' },
  current: 'this session',
  signOut: 'Sign out',
  signedOut: 'Session signed out',
} as const;

/** UI strings of the page that lists the certificates issued by the built-in CA. */
export const certificateStrings = {
  title: pageTitles.certificates,
  none: 'This cluster has no built-in CA',
  noneHint:
    'Its certificates come from another CA, or TLS is off. “serai up” creates a cluster with a built-in CA.',
  columns: { subject: 'Subject', role: 'Role', expires: 'Expires', issued: 'Issued' },
  issued: 'Issued certificates',
  find: 'Find a certificate',
  noMatch: 'No matching certificates',
  roles: { client: 'client', server: 'server', cli: 'CLI' } as Readonly<Record<string, string>>,
  authority: 'Certificate authority',
  root: 'Root CA expires',
  signing: 'Signing CA expires',
  renews: 'Agents renew their certificates automatically, well before they expire.',
  pendingRotation: (count: number): string =>
    `${pluralize(count, 'agent still needs', 'agents still need')} a certificate from the new root CA`,
  revoke: 'Revoke',
  revokeTitle: (name: string): string => `Revoke the certificate of ${name}?`,
  revokeHint: 'Its connections are closed and it is no longer trusted. The machine must join again.',
  revoked: (name: string): string => `Revoked ${name}`,
  isRevoked: 'revoked',
  notRenewed: 'not renewed',
  valid: 'valid',
} as const;

/** UI strings for adding a machine with a join token. */
export const joinStrings = {
  title: pageTitles.join,
  role: 'Role',
  roles: { client: 'Client', server: 'Server' },
  roleHint: {
    client: 'Runs the tasks of your jobs.',
    server: 'Stores the cluster state. Use three or five for high availability.',
  },
  pool: 'Node pool',
  uses: 'Number of machines',
  invalidUses: 'The number of machines must be a whole number, 1 or more.',
  validFor: 'Valid for',
  durations: { '15m': '15 minutes', '1h': '1 hour', '24h': '1 day' },
  create: 'Create a join token',
  run: 'Run this on the new machine:',
  once: 'The token is shown only once.',
  install: 'Install the same version of Serai on the machine first.',
  loopbackOnly: 'The servers listen only on loopback, so other machines can’t reach them.',
  noCa: 'Join tokens require the built-in CA',
  noCaHint:
    'In this cluster, clients join through a server address in their configuration: client { servers = ["…"] }',
  active: 'Active join tokens',
  none: 'No active join tokens.',
  left: (uses: number): string => `${pluralize(uses, 'use')} left`,
  delete: 'Delete',
  deleted: 'Join token deleted',
} as const;

/** UI strings of the audit log page. */
export const auditStrings = {
  title: pageTitles.audit,
  find: 'Name, object or address',
  user: 'Exact user name',
  presets: {
    '': 'All events',
    refused: 'Denied',
    jobs: 'Refused jobs',
    shells: 'Shells',
    secrets: 'Secret reads',
    rights: 'Permission changes and logins',
    reads: 'Routine reads',
  },
  since: 'Since',
  durations: { '1h': '1 hour', '24h': '1 day', '168h': '7 days', '720h': '30 days', all: 'Whole log' },
  columns: {
    time: 'Time',
    actor: 'Actor',
    action: 'Action',
    object: 'Object',
    outcome: 'Outcome',
    address: 'From',
  },
  none: 'No matching events',
  noneHint: 'Try a longer period, or fewer filters.',
  covers: (servers: readonly string[]): string =>
    `Searched ${pluralize(servers.length, 'server')} (${servers.join(', ')}). The period began`,
  incomplete: (server: string): string => `This list lacks events${server && ` of ${server}`}`,
  from: 'from',
  until: 'until',
  ok: 'succeeded',
  anonymous: 'anonymous',
  repeats: (count: number): string => `repeated ${pluralize(count, 'more time')}`,
  older: 'Show older events',
  refresh: 'Refresh',
  why: 'Why was this denied?',
  id: 'ID of a denied request',
  explain: 'Explain',
  requires: 'Requires',
  rule: 'Decided by',
  noRule: 'no matching rule',
  remedy: 'A policy that would allow it',
  export: 'Export',
  exported: (count: number): string => `Exported ${pluralize(count, 'event')}`,
  incompleteExport: 'The export lacks a server or a period.',
} as const;

/** UI strings of the pages that list and edit Nomad variables. */
export const variableStrings = {
  title: pageTitles.variables,
  find: 'Path prefix',
  columns: { path: 'Path', modified: 'Modified' },
  none: 'No variables yet',
  noneHint: 'Variables store encrypted secrets and settings. A task can read those at nomad/jobs/<job>.',
  noMatch: 'No variables match this prefix',
  create: 'New variable',
  path: 'Path',
  namespace: 'Namespace',
  key: 'Name',
  value: 'Value',
  add: 'Add a value',
  remove: 'Remove',
  unlisted:
    'Your token can’t list this variable. Showing its values tells whether it exists, and is recorded in the audit log.',
  hidden: 'Values are hidden. Revealing them is recorded in the audit log.',
  show: 'Show values',
  hide: 'Hide values',
  edit: 'Edit',
  save: 'Save',
  saved: (path: string): string => `Saved ${path}`,
  delete: 'Delete',
  deleteTitle: (path: string): string => `Delete ${path}?`,
  deleteHint: 'Tasks that read it will no longer start.',
  deleted: (path: string): string => `Deleted ${path}`,
  changed: 'The values have changed. Show them again to see the current ones.',
  notFound: (name: string): string => `Variable ${name} was not found`,
  readBy: 'Readable by',
  readers: {
    job: (job: string): string => `tasks of job ${job}`,
    group: (job: string, group: string): string => `tasks of group ${group} of job ${job}`,
    task: (job: string, task: string): string => `task ${task} of job ${job}`,
    all: 'all tasks of the namespace',
    policies: 'anyone whose policy allows it',
    indirect: 'and anyone who can run or enter a task with access',
  },
  locked: 'locked',
  needsName: 'Every value needs a name.',
  repeatedName: (name: string): string => `The name ${name} is used twice.`,
  exists: (name: string): string =>
    `Variable ${name} already exists. Open it to edit it, or choose another path.`,
  notPermitted: 'Your token can’t list variables',
  needsPath: 'Enter a path.',
} as const;

/** UI strings for the list of recent changes. */
export const changeStrings = {
  title: pageTitles.changes,
  since: 'Since',
  durations: { '1h': '1 hour', '24h': '1 day', '168h': '7 days', '2160h': '90 days' },
  kinds: 'Kind',
  anyKind: 'All kinds',
  none: 'No changes',
} as const;

/** Text of the dialog that invites a user. */
export const inviteStrings = {
  open: 'Invite',
  title: 'Invite a colleague or a CI system',
  role: 'Role',
  roles: { viewer: 'Viewer: sees jobs and apps', deployer: 'Deployer: runs them, with their secrets' },
  expires: 'Access expires',
  run: 'Run this on the other machine within 15 minutes. It works once.',
  webUi: 'Then open the web UI there with',
  needsCa: 'Invitations require the built-in CA',
  tokenHint: 'If the API requires a client certificate, a token alone is not enough. Invite provides both.',
} as const;
