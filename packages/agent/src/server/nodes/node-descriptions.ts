// SPDX-License-Identifier: MPL-2.0

/** The values of a node's `StatusDescription` that the servers set and act on. A registration clears them. */
export const nodeDescriptions = {
  restarting: 'its agent is restarting',
  stopped: 'its agent was stopped',
  reset: 'its machine was reset',
  revoked: 'it was revoked',
} as const;
