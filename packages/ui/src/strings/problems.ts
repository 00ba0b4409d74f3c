// SPDX-License-Identifier: MPL-2.0
// UI strings for failed requests: what happened and what to do.

/** UI strings for failed API requests: what happened and what to do. */
export const problemStrings = {
  offline: 'The agent is not responding',
  offlineHint: 'It may be restarting, or the network may be down.',
  unconfirmedHint:
    'This change is not retried. When the agent is back, check whether it was made, and if not, try again.',
  retrying: 'Retrying automatically.',
  denied: 'Permission denied',
  deniedHint: 'Your token lacks a required permission.',
  deniedExplain: (id: string): string =>
    `Your token lacks a required permission. An operator can see which one: serai acl explain ${id}`,
  notFound: 'Not found',
  notFoundHint: 'It may have been deleted, or it is in a namespace that you can’t read.',
  rateLimited: 'Too many requests',
  rateLimitedHint: 'Wait a moment and try again.',
  noLeader: 'The region has no leader',
  noLeaderHint: 'Servers are electing one, or most of them are down. Tasks keep running.',
  jobChanged: 'Someone else changed this job',
  jobChangedHint: 'Nothing was done. Review its current version, then try again.',
  signedOut: 'The request was denied because you were not signed in. Sign in and try again.',
  failed: 'The request failed',
} as const;
