// SPDX-License-Identifier: MPL-2.0
// Pages of jobs.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const jobTexts = {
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
    changed: 'Changed',
    priority: 'Priority',
  },
  none: 'No jobs yet',
  noneHint: 'A job says what should run and how often.',
  noMatch: 'No job fits this filter',
  clear: 'Clear the filter',
  filter: 'Filter by name',
  states: 'Filter by state',
  all: 'All',
  anyNamespace: 'All namespaces',
  anyType: 'All types',
  count: (count: number): string => counted(count, 'job'),
  tabs: {
    label: 'Parts of the job',
    overview: 'Overview',
    allocations: 'Allocations',
    versions: 'Versions',
    deployments: 'Deployments',
    definition: 'Definition',
    launches: 'Launches',
  },
  version: (version: number): string => `Version ${version}`,
  submitted: 'submitted',
  gone: 'This job does not exist',
  goneHint: 'It was stopped and forgotten, or lies in a namespace that you may not see.',
  toList: 'All jobs',
  edit: 'Edit',
  logs: pageTitles.logs,
  launch: 'Launch now',
  launched: 'It is launched',
  dispatch: pageTitles.dispatch,
  links: 'Links',
} as const;

export const overviewTexts = {
  waiting: (group: string, missing: number): string =>
    `${counted(missing, 'allocation')} of “${group}” ${missing === 1 ? 'has' : 'have'} no place`,
  changes: 'Any of these makes room:',
  obstacles: 'What keeps nodes out',
  obstacle: 'Obstacle',
  kinds: {
    status: 'state',
    pool: 'node pool',
    datacenter: 'datacenter',
    constraint: 'constraint',
    driver: 'driver',
    neighbour: 'neighbour',
    resource: 'room',
  } as Readonly<Record<string, string>>,
  nodes: 'Nodes',
  only: 'Only by this',
  onlyHint: 'Nodes that would do if this alone were different',
  deploying: (version: number): string => `Version ${version} is being deployed`,
  healthy: (healthy: number, desired: number): string => `${healthy} of ${desired} healthy`,
  canaries: (placed: number, desired: number): string =>
    `${placed} of ${counted(desired, 'canary', 'canaries')} placed`,
  promoted: 'promoted',
  unhealthy: (count: number): string => `${count} not healthy`,
  deadline: 'gives up',
  groups: 'Groups',
  group: 'Group',
  count: 'Count',
  tasks: 'Tasks',
  perAllocation: 'Each asks for',
  cores: (count: number): string => counted(count, 'core'),
  disk: (size: string): string => `${size} disk`,
  ports: 'Ports',
  newest: 'Newest allocations',
  all: 'Show all',
  history: 'What changed',
  by: (who: string): string => `by ${who}`,
  scale: 'Scale',
  scaleTitle: (group: string): string => `Scale “${group}”`,
  scaleCount: 'How many should run',
  scaleFrom: (count: number): string => `${count === 1 ? 'There is' : 'There are'} ${count} now.`,
  scaleMore: (more: number, room: number): string =>
    room >= more
      ? `There is room for ${more} more.`
      : `There is room for ${room} of ${more} more. The rest waits.`,
  scaleFewer: (fewer: number): string => `${counted(fewer, 'allocation ends', 'allocations end')}.`,
  scaleRange: (min: number, max: number): string => `The job allows ${min} to ${max}.`,
  scaleReason: 'Reason',
  scaled: (group: string, count: number): string => `“${group}” is scaled to ${count}`,
} as const;

export const versionTexts = {
  current: 'current',
  stable: 'ran well',
  stopped: 'stopped',
  compare: 'Compare with',
  before: 'the version before',
  first: 'The first version that is kept.',
  changes: (count: number): string => counted(count, 'change'),
  show: 'Show changes',
  hide: 'Hide changes',
  edit: 'Edit from here',
} as const;

export const deploymentTexts = {
  none: 'No deployments yet',
  noneHint: 'Service jobs have one for each version that changes what runs.',
  version: 'Version',
  state: 'State',
  progress: 'Healthy',
  id: 'Deployment',
  detail: 'What it says',
} as const;

export const definitionTexts = {
  source: 'As submitted',
  json: 'As the servers have it',
  variables: 'Values of its variables',
  noSource: 'The text that this version was submitted with is not kept. This is what the servers made of it.',
} as const;

export const launchTexts = {
  title: pageTitles.launches,
  next: 'Next launches',
  past: 'Launches',
  none: 'No launches yet',
  noTimes: 'Nothing is launched in this month',
  more: (count: number): string => `+${count} more`,
  month: 'Month',
  previous: 'Month before',
  following: 'Month after',
  today: 'This month',
  weekdays: ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'],
  often: 'Launched too often for the calendar',
  hint: 'All periodic jobs by their next launches. Times are shown in the zone of your settings.',
} as const;

export const dispatchTexts = {
  title: (job: string): string => `Dispatch ${job}`,
  hint: 'Each dispatch is a job of its own, with these values.',
  payload: 'Payload',
  payloadHint: 'Its tasks find it in a file. 16 KiB at most.',
  payloadRequired: 'This job needs a payload.',
  submit: 'Dispatch',
  done: (id: string): string => `${id} is dispatched`,
  noMeta: 'This job takes no values.',
  notOne: 'This job is not parameterized',
} as const;

export const runTexts = {
  title: pageTitles.run,
  editTitle: (job: string): string => `Edit ${job}`,
  source: 'Job file',
  variables: 'Values of variables',
  variablesHint: 'One a line: name = "value"',
  showVariables: 'Give values to its variables',
  plan: 'Plan',
  planning: 'Looking at what it would do…',
  run: 'Run',
  file: 'Open a file…',
  withExample: 'Start with an example',
  planTitle: 'What running it would do',
  changedMeanwhile:
    'Somebody changed this job meanwhile. Plan again to see the difference to what is there now.',
  started: (job: string): string => `${job} is submitted`,
  warnings: 'It would run, but',
  noRoom: (group: string): string => `“${group}” finds no room`,
  effects: {
    Place: (count: number): string => counted(count, 'starts', 'start'),
    Stop: (count: number): string => counted(count, 'ends', 'end'),
    Migrate: (count: number): string => counted(count, 'moves', 'move'),
    InPlaceUpdate: (count: number): string => counted(count, 'changes in place', 'change in place'),
    DestructiveUpdate: (count: number): string => counted(count, 'is replaced', 'are replaced'),
    Canary: (count: number): string => counted(count, 'canary starts', 'canaries start'),
    Preemptions: (count: number): string =>
      counted(count, 'of another job is pushed out', 'of other jobs are pushed out'),
    Ignore: (count: number): string => counted(count, 'stays as it is', 'stay as they are'),
  },
  nodes: (count: number): string => counted(count, 'node'),
  exhausted: (what: string): string => `no ${what} left`,
  filtered: (what: string): string => `ruled out by ${what}`,
  noNodes: 'no node is there for it',
  noReason: 'the scheduler gives no reason',
  nextLaunch: 'Launched next',
  preempts: 'These make room for it:',
  edited: 'You changed the text since this plan.',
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
    'This looks like a secret. Everybody who may read the job reads it, too: a variable keeps it safe.',
} as const;
