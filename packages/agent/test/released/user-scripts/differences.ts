// SPDX-License-Identifier: MPL-2.0
// The user scripts whose outcome today differs from a release's recording. The suite fails on any other difference, and
// on a listed one that has changed or is gone.

import type { Difference } from './matrix.ts';

const allCellsOfOlderScripts = [
  'new/0.4.0',
  'setting/current',
  'setting/0.4.0',
  'variable/current',
  '0.4.0/current',
  '0.4.0/0.4.0',
] as const;

export const differences: readonly Difference[] = [
  {
    script: 'deploy-slow-start',
    release: '0.5.0',
    cells: ['new/current', 'new/0.5.0'],
    today: ['released', 'exit 0'],
    reason: 'A first release has five minutes to become healthy, as in 0.4.0.',
  },
  {
    script: 'deploy-evaluation-id',
    release: '0.5.0',
    cells: ['new/current', '0.5.0/current'],
    today: ['the evaluation is for shop', 'exit 0'],
    reason: '`up -d` prints the evaluation ID, as in 0.4.0.',
  },
  {
    script: 'preview-mounted-directory',
    release: '0.5.0',
    cells: ['new/current', '0.5.0/current'],
    today: ['volumes left: 0', 'exit 0'],
    reason: '`down -purge` deletes a volume that holds only uploaded files.',
  },
  {
    script: 'offboard-preview-namespace',
    release: '0.5.0',
    cells: ['new/current', '0.5.0/current'],
    today: ['deleted', 'exit 0'],
    reason: '`down -purge` deletes a volume that holds only uploaded files, so its namespace can be deleted.',
  },
  {
    script: 'deploy-worker-from-web-image',
    release: '0.4.0',
    cells: ['new/0.4.0'],
    today: ['exit 1'],
    reason: "Without the defaults of 0.4.0, a service must pass its image's HEALTHCHECK.",
  },
  {
    script: 'deploy-maintenance-flag',
    release: '0.4.0',
    cells: allCellsOfOlderScripts,
    today: ['MAINT=on', 'exit 0'],
    reason: 'Releases keep a value that was edited in the cluster.',
  },
  {
    script: 'deploy-network-check',
    release: '0.4.0',
    cells: allCellsOfOlderScripts,
    today: ['exit 2'],
    reason: '`network explain` makes a real TCP connection.',
  },
];
