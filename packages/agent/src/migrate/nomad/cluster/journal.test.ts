// SPDX-License-Identifier: MPL-2.0
// Tests what a resumed migration reads from its journal.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { MigrationJournal } from './journal.ts';

test('an import that includes Consul is not resumed without it', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-journal-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const open = () => MigrationJournal.open(join(directory, 'import.json'), 'http://old:4646');
  const first = await open();
  first.requireConsulAsBefore(false);
  await first.note({ imported: 'begun', withConsul: true });
  const resumed = await open();
  resumed.requireConsulAsBefore(true);
  assert.throws(() => resumed.requireConsulAsBefore(false), /includes Consul: pass -consul again/);
});
