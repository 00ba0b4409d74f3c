// SPDX-License-Identifier: MPL-2.0
// UI strings of apps, which are Compose projects.

import { pluralize } from './count.ts';

/** UI strings of the app list, and of an app's overview. */
export const appStrings = {
  name: 'Name',
  status: 'Status',
  url: 'URL',
  services: 'Services',
  service: 'Service',
  image: 'Image',
  ports: 'Published ports',
  release: 'Release',
  logs: 'Logs',
  job: 'Job',
  none: 'No apps yet',
  noneHint: 'An app is a Compose project. Run “serai compose up” in its directory, or paste its file.',
  paste: 'Paste a Compose file',
  tabsLabel: 'Sections of the app',
  tabs: { overview: 'Overview', releases: 'Releases', environment: 'Environment', logs: 'Logs' },
  ofJob: 'This job runs a Compose project',
  ofJobHint: 'Its app page has the issues, traffic, releases and environment.',
  open: 'Open the app',
  needsAttention: 'Needs attention',
  duration: 'for',
  next: 'Next:',
  copyCommand: 'Copy the command',
  runsOnce: 'once per release',
  restarts: (count: number): string => pluralize(count, 'recent restart'),
  ready: (ready: number, count: number): string => `${ready} of ${count} ready`,
  allServices: 'All services',
  logsOf: (service: string): string => `Logs of ${service}`,
  shell: 'Shell',
  shellIn: (service: string): string => `Shell in ${service}`,
  notRunning: 'No instance is running.',
  restart: 'Restart',
  restartService: (service: string): string => `Restart ${service}`,
  restartTitle: (service: string, app: string): string => `Restart ${service} of ${app}?`,
  restartHint: (services: string): string =>
    `This stops the containers of ${services}, and starts them again. Those that their node cannot keep lose their files outside volumes.`,
  restarting: (service: string): string => `Restarting ${service}`,
  scale: 'Scale',
  scaleService: (service: string): string => `Scale ${service}`,
  scaleTitle: (service: string, app: string): string => `Scale ${service} of ${app}`,
  replicas: 'Replicas',
  scaleHint: (count: number): string => `It has ${pluralize(count, 'replica')}. Nothing else restarts.`,
  scaleInvalid: 'Enter a whole number.',
  scaling: (service: string): string => `Scaling ${service}`,
  volumes: 'Volumes',
  mount: 'Mount',
  data: 'Data',
  lastBackup: 'Last backup',
  noVolumes: 'No service has a volume.',
  onHost: (source: string, host: string): string => (host ? `${source} on ${host}` : source),
  noBackup: 'No backup',
  backupFailed: 'Failing',
  backupOverdue: 'Overdue',
  backupUnknown: 'Unknown',
} as const;

/** UI strings of an app's charts. */
export const activityStrings = {
  title: 'Traffic and memory',
  requests: 'Requests',
  errors: 'Errors (5xx)',
  latency: 'Latency (p95)',
  notMeasured: 'not measured',
  memoryOf: (service: string): string => `Memory of ${service}`,
  restarts: (count: number): string => pluralize(count, 'restart'),
  noRequests: 'The ingress has had no requests for this app in this period.',
  notPublished: 'The app has no URL, so no requests are counted.',
  milliseconds: (value: number): string => `${Math.round(value).toLocaleString('en')} ms`,
  orMore: (text: string): string => `${text} or more`,
  legend: (step: string): string =>
    `Numbered lines are releases, and red triangles are restarts. Each step is ${step}, and the last is still being counted. Memory is that of a service’s largest instance.`,
  missing: (count: number): string =>
    `Figures from ${pluralize(count, 'node')} are missing. A node reports them only while it is reachable and runs Serai 0.6 or later.`,
} as const;

/** UI strings of an app's releases. */
export const releaseStrings = {
  name: (number: number): string => `Release ${number}`,
  latest: 'Latest releases',
  current: 'current',
  kinds: { rollback: 'rollback', environment: 'environment change' } as Readonly<Record<string, string>>,
  by: (name: string): string => ` by ${name}`,
  dirty: 'with uncommitted changes',
  steps: 'Steps',
  rollBack: 'Roll back',
  rollBackTo: (number: number): string => `Roll back to release ${number}`,
  rollBackTitle: (app: string, number: number): string => `Roll ${app} back to release ${number}?`,
  rollBackHint:
    'The services that differ get the images, files and environment of that release. Data, replica counts and values that were set in the cluster stay as they are. No migration runs.',
  rollingBack: (number: number): string => `Rolling back to release ${number}`,
  noLogs: 'No logs of this release',
  noLogsHint: 'Its instances have not started, belong to a later release now, or were garbage-collected.',
} as const;

/** UI strings of an app's environment. */
export const environmentStrings = {
  value: 'Value',
  hidden: '••••••••',
  show: 'Show values',
  hide: 'Hide values',
  none: 'The app has no stored environment or secrets.',
  edited: 'edited in the cluster',
  edit: (key: string): string => `Edit ${key}`,
  editTitle: (name: string, app: string): string => `Change ${name} of ${app}`,
  noValue: 'Enter the new value.',
  newValue: 'New value',
  impact: (services: string): string =>
    `This replaces the instances of ${services}, and is undone if they fail. Later releases keep the value until the one in your files changes.`,
  stoppedImpact: 'The value applies when the app starts.',
  unusedImpact: 'No service reads this item.',
  save: 'Save and roll out',
  saved: (name: string): string => `Saved ${name}`,
  fixed: 'Changes everywhere only with compose up',
  byItem: 'Show each service',
  byName: 'Show by name',
  conflict: 'The variable is locked, or was changed at the same moment. Try again.',
} as const;
