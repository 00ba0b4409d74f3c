// SPDX-License-Identifier: MPL-2.0

import { agentRestarting } from '#model';

/** The values of a node's `StatusDescription` that the servers set and act on. A registration clears them. */
export const nodeDescriptions = {
  restarting: agentRestarting,
  stopped: 'its agent was stopped',
  reset: 'its machine was reset',
  revoked: 'it was revoked',
} as const;
