// SPDX-License-Identifier: MPL-2.0
// Lists over all jobs: allocations, evaluations, deployments, services.

import { counted } from './count.ts';
import { pageTitles } from './pages.ts';

export const listTexts = {
  search: 'Name of a job',
  anyState: 'Any state',
  state: 'State',
  noMatch: 'Nothing fits',
  clear: 'Clear the filter',
  job: 'Job',
  namespace: 'Namespace',
  created: 'Created',
  changed: 'Changed',
  lastEnd: 'Last end',
} as const;

export const evaluationTexts = {
  title: pageTitles.evaluations,
  one: 'Evaluation',
  id: 'Evaluation',
  cause: 'Because of',
  priority: 'Priority',
  waitsUntil: 'Waits until',
  none: 'No evaluations',
  noneHint: 'Each change of a job or a node is evaluated. Those that are done are forgotten after a while.',
  placed: 'Placed',
  notPlaced: (group: string): string => `${group} could not be placed`,
  more: (count: number): string => `and ${counted(count, 'more allocation')} alike`,
  filtered: (count: number, why: string): string => `${why}: keeps out ${counted(count, 'node')}`,
  exhausted: (count: number, what: string): string => `${what}: used up on ${counted(count, 'node')}`,
  noNodes: 'No node is in the job’s datacenters and node pool.',
  waits: 'Waits for room as',
  related: 'Before and after it',
  causes: {
    'job-register': 'job submitted',
    'job-deregister': 'job stopped',
    'periodic-job': 'launch by the clock',
    'node-update': 'change of a node',
    'node-drain': 'drain of a node',
    'alloc-stop': 'stopped allocation',
    'alloc-failure': 'failed allocation',
    'deployment-watcher': 'deployment',
    'queued-allocs': 'allocations without room',
    'failed-follow-up': 'try after a failure',
    'max-plan-attempts': 'too many other changes',
    'max-disconnect-timeout': 'lost connection to a node',
    reconnect: 'node that is back',
    preemption: 'more important job',
    'job-scaling': 'scaling',
    scheduled: 'clean-up',
  } as Readonly<Record<string, string>>,
  states: {
    blocked: 'waits for room',
    pending: 'in the queue',
    complete: 'done',
    failed: 'failed',
    canceled: 'not needed any more',
  } as Readonly<Record<string, string>>,
} as const;

export const deploymentTexts = {
  title: pageTitles.deployments,
  id: 'Deployment',
  version: 'Version',
  healthy: 'Healthy',
  description: 'What happens',
  none: 'No deployments',
  noneHint: 'A service that is updated step by step has one for each version.',
} as const;

export const serviceTexts = {
  title: pageTitles.services,
  name: 'Service',
  tags: 'Tags',
  instances: 'Instances',
  address: 'Address',
  node: 'Node',
  allocation: 'Allocation',
  none: 'No services',
  noneHint: 'A service block in a job gives its tasks a name that others find.',
  checks: 'Health checks',
  check: 'Check',
  output: 'Last answer',
  checkStates: { success: 'passes', failure: 'fails', pending: 'not tried yet' } as Readonly<
    Record<string, string>
  >,
} as const;
