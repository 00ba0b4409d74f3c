// SPDX-License-Identifier: MPL-2.0
// Task hook for workload identities.

import { type IdentityDependencies, renewIdentities } from '../../identity/identity-renewal.ts';
import { issueIdentities } from '../../identity/task-identities.ts';
import type { TaskHook } from '../task-hook.ts';

/** Creates the task hook that issues identities at each start and renews them before they expire. */
export const identityHook = (deps: IdentityDependencies): TaskHook => ({
  name: 'identity',
  prestart: async (context, setup) => ({ env: await issueIdentities(context, setup, deps.identities) }),
  whileRunning: (context, run) => renewIdentities(context, run, deps),
});
