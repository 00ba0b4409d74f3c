// SPDX-License-Identifier: MPL-2.0
// Task hook for workload identities.

import { type IdentityNeeds, renewIdentities } from '../../identity/identity-renewal.ts';
import { issueIdentities } from '../../identity/task-identities.ts';
import type { TaskHook } from '../task-hook.ts';

/** Creates the task hook that issues identities at each start and renews them before they expire. */
export const identityHook = (needs: IdentityNeeds): TaskHook => ({
  name: 'identity',
  prestart: async (context, setup) => ({ env: await issueIdentities(context, setup, needs.identities) }),
  beside: (context, run) => renewIdentities(context, run, needs),
});
