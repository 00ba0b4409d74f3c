// SPDX-License-Identifier: MPL-2.0
// A build's limits come from its node. test/e2e/node-builds.ts checks them, and its isolation.

import { buildTaskSchema } from '#model';
import { buildDriver } from '../../../src/drivers/build/build-driver.ts';
import { dryStart, type Launch } from './dry-start.ts';
import { guarded, type OptionTable, rejected } from './verdicts.ts';

export const table: OptionTable<Launch> = {
  schema: buildTaskSchema.fields,
  run: (config, plugin) => dryStart(buildDriver, config, plugin),
  verdicts: {
    // It empties only the cache of the task's own namespace.
    empty_cache: guarded(rejected({ empty_cache: true }, /driver build is disabled/)),
  },
};
