// SPDX-License-Identifier: MPL-2.0
// Failures of requests, in words: what happened and what to do.

export const problemTexts = {
  offline: 'The agent does not answer',
  offlineHint: 'It may be restarting, or the network is cut. This is tried again by itself.',
  refused: 'You may not see this',
  refusedHint: 'Your token lacks a right.',
  refusedExplain: (id: string): string => `Whoever manages tokens can see which one: serai acl explain ${id}`,
  missing: 'This does not exist',
  missingHint: 'It may have been removed, or lie in a namespace that you may not see.',
  busy: 'Too many requests',
  busyHint: 'The agent asks to wait a moment.',
  noLeader: 'The region has no leader',
  noLeaderHint: 'Servers are electing one, or most of them are down. Tasks keep running.',
  failed: 'This did not work',
} as const;
