// SPDX-License-Identifier: MPL-2.0
// Page titles for the navigation, the window and the page headers. Kept apart from other strings, which load with their page.

/** The titles of the web UI's pages, for the navigation menu, the browser window and page headers. */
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
