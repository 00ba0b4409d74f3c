// SPDX-License-Identifier: MPL-2.0
// Security checks of Compose projects.

import type { SecurityCheck } from '../check.ts';

const fixes = {
  tags: 'upgrade all servers, change those that are secret, and run serai compose up',
  'earlier versions': 'rotate the values with serai compose env set, unless you have since',
  variables: 'rotate those that are secret, and delete the run with serai job stop -purge',
};

/** The security checks of Compose projects. */
export const composeChecks: readonly SecurityCheck[] = [
  {
    id: 'compose-secrets',
    // A header need not be secret, and an upgrade alone must not fail the audit.
    severity: 'low',
    title: 'Compose routes and runs show no secrets',
    why: 'all who may read jobs, and every snapshot, have these values',
    find: ({ exposedValues = [] }) =>
      exposedValues.map(({ job, namespace, place, names }) => ({
        where: `job ${job} (${namespace})`,
        what: `its ${place} show ${names.join(', ')}`,
        fix: fixes[place],
      })),
  },
];
