// SPDX-License-Identifier: MPL-2.0
// The user scripts whose outcome is meant to differ from that of the last release. Each has an entry in the changelog.

import type { Outcome } from './scripts.ts';

/** Today's outcome and the reason for it, by script. */
export const differences: Readonly<Record<string, { readonly today: Outcome; readonly reason: string }>> = {
  'deploy-evaluation-id': {
    today: ['exit 1'],
    reason: "`compose up -d` prints its operation's ID. The evaluation's was never documented.",
  },
  'deploy-missing-env-file': {
    today: ['API_KEY=first-key', 'exit 0'],
    reason: 'A release takes the values that its files lack from the cluster.',
  },
  'deploy-same-volume-name': {
    today: ['exit 1'],
    reason: "A second project can't write to another's volume unless it asks for that.",
  },
  'deploy-worker-from-web-image': {
    today: ['exit 1'],
    reason: 'A release from other files than the last, here with a new override file, needs `-yes`.',
  },
};
