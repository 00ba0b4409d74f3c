// SPDX-License-Identifier: MPL-2.0
// The user scripts whose outcome today differs from a release's recording. The suite fails on any other difference, and
// on a listed one that has changed or is gone.

import type { Difference } from './matrix.ts';

export const differences: readonly Difference[] = [
  {
    script: 'deploy-piped-script',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['migrated', 'exit 0'],
    reason: '`compose run` reads piped input, which is the rest of the script.',
  },
  {
    script: 'deploy-tenant-loop',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['migrated red', 'exit 0'],
    reason: '`compose run` reads piped input, which is the rest of the list.',
  },
  {
    script: 'deploy-slow-start',
    release: '0.4.0',
    cells: ['new/current', 'new/0.4.0'],
    today: ['exit 1'],
    reason: 'An unhealthy instance fails a release after 30 seconds instead of five minutes.',
  },
  {
    script: 'deploy-worker-from-web-image',
    release: '0.4.0',
    cells: ['new/current', 'new/0.4.0'],
    today: ['exit 1'],
    reason: "A service must pass its image's HEALTHCHECK.",
  },
  {
    script: 'deploy-mounted-directory',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['before the release: welcome', 'during the release: down', 'exit 0'],
    reason: 'A writable path is a volume with one writer, so the old instance stops first.',
  },
  {
    script: 'deploy-scale-mounted-directory',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['the first instance is to stop', 'exit 0'],
    reason: 'A writable path is a volume, and sharing it replaces the running instance.',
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
    script: 'deploy-detach-then-initialize',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['exit 1'],
    reason: '`up -d` waits until the services are healthy.',
  },
  {
    script: 'deploy-evaluation-id',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['exit 1'],
    reason: '`up -d` prints no evaluation ID.',
  },
  {
    script: 'deploy-same-volume-name',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['the blog has the files of blog shop', 'exit 0'],
    reason: 'A volume with a `name` is shared within its namespace.',
  },
  {
    script: 'backup-named-volume',
    release: '0.4.0',
    cells: ['new/current'],
    today: ['exit 1'],
    reason: 'A volume with a `name` is called `shared.<name>`.',
  },
  {
    script: 'deploy-maintenance-flag',
    release: '0.4.0',
    cells: ['new/current', 'new/0.4.0', '0.4.0/current', '0.4.0/0.4.0'],
    today: ['MAINT=on', 'exit 0'],
    reason: 'Releases keep a value that was edited in the cluster.',
  },
  {
    script: 'deploy-network-check',
    release: '0.4.0',
    cells: ['new/current', 'new/0.4.0', '0.4.0/current', '0.4.0/0.4.0'],
    today: ['exit 2'],
    reason: '`network explain` makes a real TCP connection.',
  },
];
