// SPDX-License-Identifier: MPL-2.0
// The route table.

import type { PageEntry } from '../app/index.ts';
import { pageTitles } from '../strings/pages.ts';
import * as home from './home/home.tsx';

const readJob = 'read-job on any namespace';

/** Every page of the UI. If several patterns match a path, the first wins. */
export const pages: readonly PageEntry[] = [
  {
    path: '',
    title: pageTitles.home,
    // Most visits start here, so this page is part of the main bundle.
    load: () => Promise.resolve(home),
    menu: { group: 'top', icon: 'overview', key: 'h' },
  },
  {
    path: 'activity',
    title: pageTitles.activity,
    load: () => import('./activity/changes.tsx'),
    menu: { group: 'top', icon: 'clock' },
  },
  {
    path: 'apps',
    title: pageTitles.apps,
    load: () => import('./apps/apps.tsx'),
    menu: { group: 'run', icon: 'play', needs: [readJob] },
  },
  { path: 'apps/:id*@:namespace/:view', title: pageTitles.apps, load: () => import('./apps/app.tsx') },
  { path: 'apps/:id*@:namespace', title: pageTitles.apps, load: () => import('./apps/app.tsx') },
  {
    path: 'jobs',
    title: pageTitles.jobs,
    load: () => import('./jobs/list/jobs.tsx'),
    menu: { group: 'run', icon: 'jobs', key: 'j', needs: ['list-jobs on any namespace'] },
  },
  { path: 'jobs/run', title: pageTitles.run, load: () => import('./jobs/run/run.tsx') },
  {
    path: 'deploy',
    title: pageTitles.newApp,
    load: () => import('./jobs/run/new-app.tsx'),
    menu: { group: 'search', icon: 'play' },
  },
  { path: 'jobs/calendar', title: pageTitles.launches, load: () => import('./jobs/launches/calendar.tsx') },
  {
    path: 'jobs/:job*@:namespace/edit',
    title: pageTitles.run,
    load: () => import('./jobs/run/run.tsx'),
  },
  {
    path: 'jobs/:job*@:namespace/dispatch',
    title: pageTitles.dispatch,
    load: () => import('./jobs/launches/dispatch.tsx'),
  },
  { path: 'jobs/:job*@:namespace/:view', title: pageTitles.jobs, load: () => import('./jobs/job/job.tsx') },
  { path: 'jobs/:job*@:namespace', title: pageTitles.jobs, load: () => import('./jobs/job/job.tsx') },
  // Commands and other tools omit the default namespace from their links.
  { path: 'jobs/:job*', title: pageTitles.jobs, load: () => import('./jobs/job/job.tsx') },
  {
    path: 'allocations',
    title: pageTitles.allocations,
    load: () => import('./allocations/list.tsx'),
    menu: { group: 'more', icon: 'allocations', key: 'l', needs: [readJob] },
  },
  {
    path: 'usage',
    title: pageTitles.usage,
    load: () => import('./usage/usage.tsx'),
    menu: { group: 'run', feature: 'jobs', icon: 'usage', needs: [readJob, 'read on node'] },
  },
  {
    path: 'services',
    title: pageTitles.services,
    load: () => import('./services/services.tsx'),
    menu: { group: 'run', icon: 'services', key: 'o', needs: [readJob, 'kv.list'] },
  },
  {
    path: 'services/ingress',
    title: pageTitles.ingress,
    load: () => import('./services/ingress.tsx'),
    menu: { group: 'search', icon: 'services' },
  },
  {
    path: 'services/network',
    title: pageTitles.network,
    load: () => import('./services/network.tsx'),
    menu: { group: 'search', icon: 'services' },
  },
  {
    path: 'services/mesh',
    title: pageTitles.mesh,
    load: () => import('./services/mesh.tsx'),
    menu: { group: 'search', icon: 'services' },
  },
  {
    path: 'storage',
    title: pageTitles.storage,
    load: () => import('./storage/storage.tsx'),
    menu: {
      group: 'run',
      feature: 'volumes',
      icon: 'volumes',
      needs: ['host-volume-read on any namespace', 'csi-list-volume on any namespace', 'list on plugin'],
    },
  },
  {
    path: 'storage/volumes/:type/:id*@:namespace',
    title: pageTitles.storage,
    load: () => import('./storage/volume.tsx'),
  },
  { path: 'storage/plugins/:id', title: pageTitles.storage, load: () => import('./storage/plugin.tsx') },
  {
    path: 'kv',
    title: pageTitles.kv,
    load: () => import('./kv/keys.tsx'),
    menu: { group: 'run', feature: 'kv', icon: 'files', key: 'k', needs: ['kv.list'] },
  },
  { path: 'kv/edit', title: pageTitles.kv, load: () => import('./kv/key.tsx') },
  {
    path: 'deployments',
    title: pageTitles.deployments,
    load: () => import('./activity/deployments.tsx'),
    under: 'activity',
    menu: { group: 'search', icon: 'deploy', key: 'd', needs: [readJob] },
  },
  {
    path: 'evaluations',
    title: pageTitles.evaluations,
    load: () => import('./activity/evaluations.tsx'),
    under: 'activity',
    menu: { group: 'search', icon: 'events', key: 'e', needs: [readJob] },
  },
  {
    path: 'logs/search',
    title: pageTitles.logSearch,
    load: () => import('./logs/search.tsx'),
    menu: { group: 'search', icon: 'logs' },
  },
  { path: 'logs', title: pageTitles.logs, load: () => import('./logs/logs.tsx') },
  {
    path: 'allocations/:id',
    title: pageTitles.allocation,
    load: () => import('./allocations/overview.tsx'),
  },
  {
    path: 'allocations/:id/logs',
    title: pageTitles.logs,
    load: () => import('./allocations/logs.tsx'),
  },
  // The path in Nomad's UI.
  {
    path: 'allocations/:id/:task/logs',
    title: pageTitles.logs,
    load: () => import('./allocations/logs.tsx'),
  },
  {
    path: 'allocations/:id/files',
    title: pageTitles.files,
    load: () => import('./allocations/files.tsx'),
  },
  {
    path: 'allocations/:id/terminal',
    title: pageTitles.terminal,
    load: () => import('./allocations/terminal.tsx'),
  },
  {
    path: 'clients',
    title: pageTitles.nodes,
    load: () => import('./nodes/list/nodes.tsx'),
    menu: { group: 'cluster', icon: 'nodes', key: 'n', needs: ['read on node'] },
  },
  { path: 'clients/:node/:view', title: pageTitles.nodes, load: () => import('./nodes/node/node.tsx') },
  { path: 'clients/:node', title: pageTitles.nodes, load: () => import('./nodes/node/node.tsx') },
  {
    path: 'servers',
    title: pageTitles.servers,
    load: () => import('./servers/servers.tsx'),
    menu: {
      group: 'cluster',
      feature: 'servers',
      icon: 'servers',
      key: 's',
      needs: ['read on operator', 'read on agent'],
    },
  },
  {
    path: 'servers/logs',
    title: pageTitles.agentLogs,
    load: () => import('./servers/agent-logs.tsx'),
    menu: { group: 'search', icon: 'logs' },
  },
  {
    path: 'tenancy',
    title: pageTitles.namespaces,
    load: () => import('./tenancy/namespaces.tsx'),
    menu: { group: 'cluster', feature: 'namespaces', icon: 'design' },
  },
  {
    path: 'tenancy/node-pools',
    title: pageTitles.nodePools,
    load: () => import('./tenancy/node-pools.tsx'),
    menu: { group: 'search', icon: 'nodes' },
  },
  {
    path: 'tenancy/quotas',
    title: pageTitles.quotas,
    load: () => import('./tenancy/quotas.tsx'),
    menu: { group: 'search', icon: 'scale' },
  },
  {
    path: 'certificates',
    title: pageTitles.certificates,
    load: () => import('./machines/certificates.tsx'),
    menu: { group: 'more', icon: 'certificate', key: 'c', needs: ['read on operator'] },
  },
  { path: 'machines/join', title: pageTitles.join, load: () => import('./machines/join.tsx') },
  {
    path: 'changes',
    title: pageTitles.changes,
    load: () => import('./activity/changes.tsx'),
    under: 'activity',
    menu: { group: 'search', icon: 'clock', key: 't' },
  },
  {
    path: 'operations',
    title: pageTitles.operations,
    load: () => import('./activity/operations.tsx'),
    under: 'activity',
    menu: { group: 'search', icon: 'restart' },
  },
  {
    path: 'operations/:id',
    title: pageTitles.operations,
    load: () => import('./activity/operation.tsx'),
    under: 'activity',
  },
  {
    path: 'backups',
    title: pageTitles.backups,
    load: () => import('./storage/backups.tsx'),
    menu: { group: 'cluster', icon: 'revert', needs: ['backup.list on namespace *'] },
  },
  {
    path: 'git-sources',
    title: pageTitles.gitSources,
    load: () => import('./jobs/git-sources.tsx'),
    menu: { group: 'cluster', feature: 'git-sources', icon: 'deploy', needs: [readJob] },
  },
  {
    path: 'notifications',
    title: pageTitles.notifications,
    load: () => import('./audit/notifications.tsx'),
    menu: { group: 'cluster', feature: 'notifications', icon: 'events', needs: ['read on operator'] },
  },
  {
    path: 'security',
    title: pageTitles.security,
    load: () => import('./security/posture.tsx'),
    menu: { group: 'access', icon: 'security', key: 'x', needs: ['audit-read on operator'] },
  },
  {
    path: 'access-control',
    title: pageTitles.access,
    load: () => import('./access/access.tsx'),
    menu: { group: 'access', icon: 'access', key: 'a', needs: ['management'] },
  },
  {
    path: 'access-control/policies/:name',
    title: pageTitles.access,
    load: () => import('./access/policies/policy.tsx'),
  },
  {
    path: 'access-control/new-policy',
    title: pageTitles.access,
    load: () => import('./access/policies/policy.tsx'),
  },
  { path: 'access-control/:view', title: pageTitles.access, load: () => import('./access/access.tsx') },
  // The path in Nomad's UI, which is also the OIDC redirect URI.
  { path: 'settings/tokens', title: pageTitles.access, load: () => import('./access/access.tsx') },
  { path: 'topology', title: pageTitles.nodes, load: () => import('./nodes/list/nodes.tsx') },
  {
    path: 'variables',
    title: pageTitles.variables,
    load: () => import('./variables/variables.tsx'),
    menu: { group: 'access', icon: 'variables', key: 'v', needs: ['list on any variable of any namespace'] },
  },
  { path: 'variables/new', title: pageTitles.variables, load: () => import('./variables/variable.tsx') },
  {
    path: 'variables/var/:path*@:namespace',
    title: pageTitles.variables,
    load: () => import('./variables/variable.tsx'),
  },
  {
    path: 'sentinel',
    title: pageTitles.sentinel,
    load: () => import('./sentinel/policies.tsx'),
    menu: { group: 'access', feature: 'sentinel', icon: 'check', needs: ['read on sentinel'] },
  },
  { path: 'sentinel/new', title: pageTitles.sentinel, load: () => import('./sentinel/policy.tsx') },
  { path: 'sentinel/policy/:name', title: pageTitles.sentinel, load: () => import('./sentinel/policy.tsx') },
  {
    path: 'audit',
    title: pageTitles.audit,
    load: () => import('./audit/audit.tsx'),
    menu: { group: 'access', icon: 'logs', key: 'u', needs: ['audit-read on operator'] },
  },
  { path: 'design', title: pageTitles.design, load: () => import('./design/design.tsx') },
];
