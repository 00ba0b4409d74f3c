// SPDX-License-Identifier: MPL-2.0
// UI strings of the application frame: navigation, sign-in, search and keyboard shortcuts.

/** UI strings of the web UI's outer layout, which surrounds every page with the navigation menu. */
export const frameStrings = {
  product: 'Serai',
  skip: 'Skip to content',
  menu: 'Menu',
  navigation: 'Main navigation',
  groups: { run: 'Workloads', cluster: 'Cluster', access: 'Security', more: 'More' },
  search: 'Search',
  searchHint: 'Search or paste an ID',
  noResults: (text: string): string => `No results for “${text}” that you have permission to see.`,
  moreResults: 'There are more results. Keep typing to narrow them down.',
  searchStart: 'Search for a name, an ID, a node address or a page.',
  searchKinds: {
    pages: 'Pages',
    jobs: 'Jobs',
    allocs: 'Allocations',
    nodes: 'Nodes',
    groups: 'Task groups',
    tasks: 'Tasks',
    images: 'Images',
    commands: 'Commands',
    deployment: 'Deployments',
    evals: 'Evaluations',
    services: 'Services',
    vars: 'Variables',
    volumes: 'Volumes',
    plugins: 'Plugins',
    namespaces: 'Namespaces',
    node_pools: 'Node pools',
    scaling_policy: 'Scaling policies',
    quotas: 'Quotas',
  } as Readonly<Record<string, string>>,
  theme: { label: 'Theme', system: 'System', light: 'Light', dark: 'Dark' },
  zone: { label: 'Time zone', local: 'Local', utc: 'UTC' },
  keys: { label: 'Keyboard shortcuts', on: 'On', off: 'Off' },
  settings: 'Settings',
  signIn: 'Sign in',
  signOutFailed: (why: string): string => `You are still signed in. ${why}`,
  signOut: 'Sign out',
  anonymous: 'Not signed in',
  aclsDisabled: 'ACLs disabled',
  management: 'Management token',
  live: { on: 'Live', connecting: 'Connecting…', polling: 'Polling', hidden: 'Paused' },
  disconnected: 'No connection to the agent. This page may be out of date. Reconnecting…',
  newVersion: 'Serai has been updated.',
  reload: 'Reload',
  offline: 'No connection to the agent',
  offlineHint: 'This page can’t be loaded until the agent responds again.',
  discard: 'Discard changes',
  searchFailed: 'Part of the search failed, so results may be missing.',
  notFound: 'Page not found',
  notFoundHint: (path: string): string => `There is no page at ${path}.`,
  home: 'Go to the overview',
  loadFailed: 'This page failed to load',
  keyHelp: 'Keyboard',
  keyGroups: { anywhere: 'Anywhere', go: 'Go to', lists: 'In lists' },
  keyNames: {
    search: 'Search',
    help: 'Show shortcuts',
    close: 'Close',
    next: 'Next row',
    previous: 'Previous row',
    open: 'Open the row',
  },
  region: 'Region',
  thisRegion: 'This region',
  tokenExpired: 'Your token expired',
  tokenExpires: 'Your token expires',
} as const;

/** UI strings of the web UI's sign-in page and dialog. */
export const signInStrings = {
  needsHttps:
    'The browser did not keep the session, because this page is not served over HTTPS. Turn on HTTPS in the proxy.',
  title: 'Sign in to Serai',
  byCommand: 'Run this command where your CLI is signed in to open a signed-in browser:',
  byToken: 'Secret ID of a token',
  submit: 'Sign in',
  or: 'or',
  with: (provider: string): string => `Sign in with ${provider}`,
  invalidSecret: 'This secret ID is invalid, or the token has expired.',
  expired: 'Your session has ended. Sign in again to continue.',
  unsaved: 'You have unsaved changes',
  unsavedHint: 'Signing in with another token or with single sign-on discards them.',
  copyUnsaved: 'Copy the unsaved job files and policies',
  linkUsed: 'This link has expired or was already used. Links from “serai ui -authenticate” work once.',
  providerFailed: (provider: string, why: string): string => `Sign-in with ${provider} failed: ${why}`,
  waiting: 'Waiting for the identity provider…',
  notStartedHere: 'The sign-in was not started in this tab. Start it again here.',
} as const;

/** UI strings that explain why a web UI button is disabled for the user's ACL token. */
export const permissionStrings = {
  denied: (needed: string, rule: string): string =>
    [`Requires ${needed}.`, rule === '' ? '' : `Decided by ${rule}.`, 'An administrator can grant it.']
      .filter((part) => part !== '')
      .join(' '),
} as const;
