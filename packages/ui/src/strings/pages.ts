// SPDX-License-Identifier: MPL-2.0
// Names of pages, as the navigation, the window and the pages themselves show them. Apart from other words, which load with their page.

export const pageTitles = {
  home: 'Overview',
  jobs: 'Jobs',
  run: 'Run a job',
  launches: 'Launches',
  dispatch: 'Dispatch',
  allocations: 'Allocations',
  allocation: 'Allocation',
  logs: 'Logs',
  files: 'Files',
  terminal: 'Terminal',
  services: 'Services',
  deployments: 'Deployments',
  evaluations: 'Evaluations',
  nodes: 'Nodes',
  join: 'Add a machine',
  servers: 'Servers',
  certificates: 'Certificates',
  changes: 'Changes',
  security: 'Security',
  access: 'Access',
  variables: 'Variables',
  audit: 'Audit log',
  design: 'Design',
} as const;
