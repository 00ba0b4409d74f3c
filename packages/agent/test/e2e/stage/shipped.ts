// SPDX-License-Identifier: MPL-2.0
// Importing this file puts the etcd and restic of Serai's packages first on the PATH, where a checkout's agent looks for
// them. `scripts/test-programs.ts` builds them. Without them, tests use the host's.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { newestPrograms } from '../../../../../scripts/package/go-programs.ts';

/** Has `etcd/` and `restic/`, as an installation does. */
export const shippedDirectory = join(import.meta.dirname, '../../../../../.cache/peers/shipped');

/** The value for `test(…, { skip })`. In CI, missing programs fail the test instead of skipping it. */
export const withoutShipped =
  !existsSync(shippedDirectory) &&
  process.env['CI'] !== 'true' &&
  "needs the packages' etcd and restic, which Go builds";

const directoryOf = (name: 'etcd' | 'restic'): string =>
  join(shippedDirectory, newestPrograms[name].directory);
const all = [directoryOf('etcd'), directoryOf('restic')];
let inUse = all;

/** Returns a PATH that starts with the shipped programs. */
export const withShipped = (path: string): string =>
  [...inUse, ...path.split(':').filter((each) => !all.includes(each))].join(':');

function use(directories: string[]): void {
  inUse = directories;
  process.env['PATH'] = withShipped(process.env['PATH'] ?? '');
}

/** Gives the agents of one test the distribution's etcd, which clusters from before release 0.4.0 run. */
export function useDistributionEtcd(t: TestContext): void {
  use([directoryOf('restic')]);
  t.after(() => use(all));
}

use(all);
