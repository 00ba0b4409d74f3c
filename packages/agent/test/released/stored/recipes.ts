// SPDX-License-Identifier: MPL-2.0
// The archives that record.ts makes: machines that lost power while their allocations ran.

import type { ReleasedVersion } from '../old-program.ts';
import {
  backups,
  blog,
  catalog,
  editedPassword,
  lastBackup,
  olderDefaults,
  sensitive,
  shop,
  shopRelease,
  site,
  type Workload,
} from './workloads.ts';

/** The releases that a machine has run, in order, each with the workloads that it created. */
export type Recipe = Partial<Record<ReleasedVersion, readonly Workload[]>>;

const editedAlias = editedPassword('db__PASSWORD__v2', 'edited-canary');
const edited = editedPassword('db__PASSWORD', 'edited-canary');

/** The recipes, by the archive's path in test/released. */
export const recipes = {
  '0.2.0/running.tar.gz': { '0.2.0': [site, catalog] },
  '0.3.0/running.tar.gz': { '0.3.0': [site, catalog, blog] },
  '0.4.0/running.tar.gz': { '0.4.0': [site, shop, editedAlias, backups, lastBackup] },
  '0.5.0/running.tar.gz': { '0.5.0': [site, shop, edited, backups, lastBackup] },
  '0.6.0/running.tar.gz': { '0.6.0': [site, shop, edited, olderDefaults, sensitive, backups, lastBackup] },
  '0.6.0/adopted.tar.gz': {
    '0.4.0': [shop, backups],
    '0.5.0': [],
    '0.6.0': [editedAlias, shopRelease, lastBackup],
  },
} as const satisfies Record<string, Recipe>;
