// SPDX-License-Identifier: MPL-2.0
// Constant values that only the previous release reads, during an upgrade or after going back to it. Without them, it
// takes this release for an older one. Delete them with the next release, as well as the route `project.defaults`,
// `IgnoredJobs` of an apply, `Pinned` of a backup source, `ExtendedRoutes` of an ingress view, and `HostPort` of the
// cluster network's entries.

/** What this release sends or stores only for the previous one. */
export const forPreviousRelease = {
  nodeAttributes: {
    'serai.rolling_restart': 'true',
    'serai.releases': 'true',
    'serai.volume_seeds': 'true',
    'serai.volume_seed_modes': 'true',
    'serai.handover': 'true',
  },
  backupOverview: { CanDrain: true },
  relocation: { HasStages: true },
  proxyReport: { sharesCounts: true },
  catalogReply: { TaskScoped: true },
} as const;
