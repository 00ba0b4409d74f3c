// SPDX-License-Identifier: MPL-2.0
// UI strings of the job pages.

import { pluralize } from './count.ts';
import { pageTitles } from './pages.ts';

/** UI strings of the job list and of the header and tabs of a job's page. */
export const jobStrings = {
  title: pageTitles.jobs,
  run: pageTitles.run,
  calendar: pageTitles.launches,
  columns: {
    name: 'Name',
    state: 'State',
    allocations: 'Allocations',
    runs: 'Runs',
    type: 'Type',
    namespace: 'Namespace',
    modified: 'Modified',
    priority: 'Priority',
  },
  none: 'No jobs yet',
  noneHint: 'A job describes what to run and how many instances.',
  noMatch: 'No jobs match this filter',
  clear: 'Clear the filter',
  filter: 'Filter by name',
  states: 'Filter by state',
  all: 'All',
  anyNamespace: 'All namespaces',
  anyType: 'All types',
  count: (count: number): string => pluralize(count, 'job'),
  tabs: {
    label: 'Job sections',
    overview: 'Overview',
    allocations: 'Allocations',
    versions: 'Versions',
    deployments: 'Deployments',
    definition: 'Definition',
    launches: 'Launches',
    services: 'Services',
    evaluations: 'Evaluations',
  },
  version: (version: number): string => `Version ${version}`,
  submitted: 'submitted',
  /** Replaces the version of a project's job, which would be taken for a release number. */
  changed: 'Last changed',
  notFound: 'This job does not exist',
  notFoundHint: 'It was purged, or it is in a namespace that you can’t read.',
  toList: 'All jobs',
  edit: 'Edit',
  logs: pageTitles.logs,
  launch: 'Launch now',
  launched: 'Job launched',
  dispatch: pageTitles.dispatch,
  links: 'Links',
} as const;

/** UI strings of a job's overview tab, including the explanation of placement failures. */
export const jobOverviewStrings = {
  unplaced: (group: string, missing: number): string =>
    `${pluralize(missing, 'allocation')} of “${group}” can’t be placed`,
  changes: 'Any of these changes would allow placement:',
  exclusionReasons: 'Why nodes are excluded',
  reason: 'Reason',
  kinds: {
    status: 'state',
    pool: 'node pool',
    datacenter: 'datacenter',
    constraint: 'constraint',
    driver: 'driver',
    adjacentCell: 'other allocations',
    resource: 'capacity',
  } as Readonly<Record<string, string>>,
  nodes: 'Nodes',
  only: 'Only for this reason',
  onlyHint: 'Nodes that are excluded for this reason alone',
  deploying: (version: number): string => `Version ${version} is being deployed`,
  healthy: (healthy: number, desired: number): string => `${healthy} of ${desired} healthy`,
  canaries: (placed: number, desired: number): string =>
    `${placed} of ${pluralize(desired, 'canary', 'canaries')} placed`,
  groupWaits: (group: string, reason: string): string => `“${group}” is ${reason}`,
  servedAt: 'Served at',
  promoted: 'promoted',
  unhealthy: (count: number): string => `${count} unhealthy`,
  deadline: 'deadline',
  groups: 'Groups',
  group: 'Group',
  count: 'Count',
  tasks: 'Tasks',
  perAllocation: 'Resources per allocation',
  cores: (count: number): string => pluralize(count, 'core'),
  disk: (size: string): string => `${size} disk`,
  ports: 'Ports',
  taskFailed: (task: string, allocation: string) => `Task ${task} of allocation ${allocation} failed`,
  taskWaiting: (task: string, allocation: string) =>
    `Task ${task} of allocation ${allocation} is waiting for a template`,
  noNodes: 'No node can run this job',
  noNodesHint:
    'A system job runs on every ready, eligible node that matches its datacenters, node pool, constraints and drivers. It starts as soon as there is one.',
  lastLaunch: 'Latest launch',
  terminal: 'Terminal',
  details: {
    title: 'Details',
    namespace: 'Namespace',
    priority: 'Priority',
    pool: 'Node pool',
    datacenters: 'Datacenters',
    schedule: 'Schedule',
    overlap: 'Overlapping launches',
    allowed: 'allowed',
    prohibited: 'prohibited',
    variables: 'Variables',
    meta: 'Metadata',
    payload: 'Payload',
    volumes: 'Volumes',
    volume: 'Name',
    type: 'Type',
    source: 'Source',
    access: 'Access',
    readOnly: 'read-only',
    readWrite: 'read-write',
  },
  actions: {
    title: 'Actions',
    name: 'Action',
    task: 'Task',
    command: 'Command',
    runIn: 'Run in allocation',
    notRunning: 'The task is not running.',
  },
  recentAllocations: 'Recent allocations',
  all: 'Show all',
  history: 'Recent changes',
  by: (who: string): string => `by ${who}`,
  scale: 'Scale',
  scaleTitle: (group: string, job: string): string => `Scale “${group}” of ${job}`,
  scaleCount: 'New count',
  scaleInvalid: 'Enter a whole number, 0 or more.',
  scaleFrom: (count: number): string => `The current count is ${count}.`,
  scaleMore: (more: number, capacity: number): string =>
    capacity >= more
      ? `There is capacity for ${more} more.`
      : `There is capacity for ${capacity} of ${more} more. The rest will be queued.`,
  scaleFewer: (fewer: number): string => `${pluralize(fewer, 'allocation')} will stop.`,
  scaleRange: (min: number, max: number): string => `The job allows ${min} to ${max}.`,
  scaleShared: (volumes: readonly string[]): string =>
    `Several allocations may write to ${volumes.join(', ')} at once`,
  scaleSharedHint: 'That corrupts a database. Set the volume’s access_mode to say whether it is safe.',
  scaleReason: 'Reason',
  scaled: (group: string, count: number): string => `Scaled “${group}” to ${count}`,
} as const;

/** UI strings of a job's version history. */
export const versionStrings = {
  current: 'current',
  stable: 'stable',
  stopped: 'stopped',
  failed: 'failed',
  compare: 'Compare with',
  previous: 'the previous version',
  oldest: 'This is the oldest stored version.',
  changes: (count: number): string => pluralize(count, 'change'),
  show: 'Show changes',
  hide: 'Hide changes',
  edit: 'Edit this version',
} as const;

/** UI strings of the deployments tab of a job's page. */
export const deploymentStrings = {
  none: 'No deployments yet',
  noneHint: 'A service job gets a deployment for each version that changes its allocations.',
  version: 'Version',
  state: 'State',
  progress: 'Healthy',
  id: 'Deployment',
  detail: 'Description',
} as const;

/** UI strings of a job's definition page. */
export const definitionStrings = {
  source: 'As submitted',
  json: 'Full definition (JSON)',
  variables: 'Variable values',
  flags: 'Values from -var flags',
  flagsHint: 'These override the defaults and the variable values above.',
  noSource: 'The job file of this version is not stored. This is the parsed job.',
} as const;

/** UI strings for the launches of periodic and parameterized jobs. */
export const launchStrings = {
  title: pageTitles.launches,
  next: 'Next launches',
  past: 'Launches',
  none: 'No launches yet',
  noneThisMonth: 'No launches this month',
  month: 'Month',
  previousMonth: 'Previous month',
  nextMonth: 'Next month',
  thisMonth: 'This month',
  weekdays: ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'],
  tooFrequent: 'Too frequent for the calendar',
  hint: 'Upcoming launches of all periodic jobs, in the time zone from your settings.',
} as const;

/** UI strings of the page that dispatches a parameterized job. */
export const dispatchStrings = {
  title: (job: string): string => `Dispatch ${job}`,
  hint: 'Each dispatch creates a child job with these values.',
  payload: 'Payload',
  payloadHint: 'Tasks receive it as a file. At most 16 KiB.',
  submit: 'Dispatch',
  done: (id: string): string => `Dispatched ${id}`,
  noMeta: 'This job has no parameters.',
  notParameterized: 'This job is not parameterized',
} as const;

/** UI strings of the page on which a job file is edited, planned and run. */
export const jobEditorStrings = {
  title: pageTitles.run,
  editTitle: (job: string): string => `Edit ${job}`,
  source: 'Job file',
  variables: 'Variable values',
  variablesHint: 'One per line: name = "value"',
  plan: 'Plan',
  planning: 'Planning…',
  run: 'Run',
  file: 'Open a file…',
  withExample: 'Start with an example',
  formats: 'Or paste a job file in HCL or JSON, or a Docker Compose file.',
  namespaceHint: 'Used unless the job file names a namespace.',
  flagsHint:
    'This version was submitted with these -var flags or NOMAD_VAR_ environment variables. They override the values above.',
  removeFlag: (name: string): string => `Remove -var ${name}`,
  creates: (job: string): string => `This creates job ${job}.`,
  updates: (job: string): string => `This updates job ${job}.`,
  replaces: (job: string): string => `This replaces the existing job ${job}.`,
  otherJob: (job: string): string => `The file names a different job or namespace, so ${job} is not changed.`,
  policyFailed: (policy: string): string => `Sentinel policy ${policy} failed`,
  policyLine: (line: number): string => `Line ${line} of the policy:`,
  trace: 'Trace (may contain values from the job)',
  override: 'Override soft-mandatory policies, then plan again',
  planTitle: 'Planned changes',
  outdated: 'This job changed after you started editing',
  outdatedHint:
    'Running your file would undo that change. Discard your changes to load the job again, or keep your file.',
  showVersions: 'Show versions',
  keepFile: 'Keep my file',
  unsetVariable: (name: string): string =>
    `Unset variable ${name}. Enter its value under “Variable values”, below the job file.`,
  conflict: 'Someone else changed this job. Plan again to compare with the current version.',
  submitted: (job: string): string => `Submitted ${job}`,
  warnings: 'Warnings',
  unplaced: (group: string): string => `“${group}” can’t be placed`,
  scaled: (group: string, count: number, inFile: number): string =>
    `“${group}” was scaled to ${count}, but this file was submitted with a count of ${inFile}`,
  scaledHint: (count: number): string =>
    `Running the file applies its count. Set it to ${count} to keep the current size.`,
  sensitive: (names: readonly string[]): string => `Sensitive variables have no value: ${names.join(', ')}`,
  sensitiveHint:
    'A value from NOMAD_VAR_ is not stored with the job. Enter it under “Variable values”, below the job file.',
  useDefaults: 'Use their defaults',
  noEffects: 'no allocation changes',
  // The scheduler's `Ignore` count is left out: it includes stopped allocations and later batches of a rolling update.
  effects: {
    Place: (count: number): string => pluralize(count, 'to create', 'to create'),
    Stop: (count: number): string => pluralize(count, 'to stop', 'to stop'),
    Migrate: (count: number): string => pluralize(count, 'to migrate', 'to migrate'),
    InPlaceUpdate: (count: number): string => pluralize(count, 'in-place update'),
    DestructiveUpdate: (count: number): string => pluralize(count, 'to replace', 'to replace'),
    Canary: (count: number): string => pluralize(count, 'canary', 'canaries'),
    Surge: (count: number): string => pluralize(count, 'surge replacement'),
    Preemptions: (count: number): string => pluralize(count, 'preemption'),
  },
  nodes: (count: number): string => pluralize(count, 'node'),
  exhausted: (what: string): string => `${what} exhausted`,
  filtered: (what: string): string => `excluded by ${what}`,
  quotaExhausted: (limits: readonly string[]): string => `quota limit reached: ${limits.join(', ')}`,
  noNodes: 'no eligible nodes',
  noReason: 'the scheduler reported no reason',
  nextLaunch: 'Next launch',
  preempts: 'These allocations will be preempted:',
  edited: 'The job file has changed since this plan.',
  example: `job "hello" {
  group "web" {
    count = 1

    task "server" {
      driver = "docker"

      config {
        image = "nginx:1.27"
      }

      resources {
        cpu    = 100
        memory = 64
      }
    }
  }
}
`,
  secrets:
    'This looks like a secret. Anyone who can read the job can see it. Store it in a variable instead.',
} as const;
