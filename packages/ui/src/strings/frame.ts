// SPDX-License-Identifier: MPL-2.0
// What stands around each page: navigation, sign-in, search, keyboard.

export const frameTexts = {
  product: 'Serai',
  skip: 'Skip to content',
  menu: 'Menu',
  navigation: 'Main navigation',
  groups: { run: 'Workloads', cluster: 'Cluster', access: 'Security' },
  search: 'Search',
  searchHint: 'Search or paste an ID',
  searchNothing: (text: string): string => `Nothing is called “${text}”, as far as you may see.`,
  searchMore: 'More than these were found: type more of the name.',
  searchStart: 'A name, an ID from a log, an address of a node, or a page.',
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
  theme: { label: 'Colours', system: 'System', light: 'Light', dark: 'Dark' },
  zone: { label: 'Times', local: 'Local', utc: 'UTC' },
  keys: { label: 'Keyboard shortcuts', on: 'On', off: 'Off' },
  settings: 'Settings',
  signIn: 'Sign in',
  signOut: 'Sign out',
  signedInAs: 'Signed in as',
  anonymous: 'Not signed in',
  aclsOff: 'No sign-in',
  management: 'Management token',
  live: { on: 'Live', waiting: 'Connecting…', polling: 'Every few seconds', hidden: 'Paused' },
  lost: 'No connection to the agent. What you see may be old; it is tried again by itself.',
  newVersion: 'Serai was updated meanwhile.',
  reload: 'Load the new version',
  notFound: 'There is no such page',
  notFoundHint: (path: string): string => `Nothing lies at ${path}.`,
  home: 'Go to the overview',
  broken: 'This page has failed',
  keyHelp: 'Keyboard',
  keyGroups: { anywhere: 'Anywhere', go: 'Go to', lists: 'In lists' },
  keyNames: {
    search: 'Search',
    help: 'This list',
    close: 'Close',
    next: 'Next row',
    previous: 'Previous row',
    open: 'Open the row',
  },
  region: 'Region',
  thisRegion: 'This region',
  tokenEnds: 'Your token ends',
} as const;

export const signInTexts = {
  title: 'Sign in to Serai',
  byCommand: 'On a machine where you are signed in, this opens the browser signed in:',
  byToken: 'Secret ID of a token',
  submit: 'Sign in',
  or: 'or',
  with: (provider: string): string => `Sign in with ${provider}`,
  wrong: 'No token has this secret ID, or it has ended.',
  ended: 'Your token has ended. Sign in again to go on where you are.',
  linkUsed: 'This link was used before or is too old. Links from “serai ui -authenticate” work once.',
  notLetIn: (provider: string, why: string): string => `The sign-in with ${provider} did not work: ${why}`,
  notAsked: 'This tab did not ask for a sign-in. Begin it here.',
  goOn: 'Go on without signing in',
} as const;

/** Why a button can't be pressed. */
export const mayTexts = {
  refused: (needed: string, rule: string, grantors: readonly string[]): string =>
    [
      `It takes ${needed}.`,
      rule === '' ? '' : `Decided by ${rule}.`,
      grantors.length === 0 ? '' : `${grantors.join(', ')} can grant it.`,
    ]
      .filter((part) => part !== '')
      .join(' '),
} as const;
