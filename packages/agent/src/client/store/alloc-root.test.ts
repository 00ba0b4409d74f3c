// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { AllocRecord } from './alloc-record.ts';
import { checkAllocRoot } from './alloc-root.ts';

const record = (State: string) =>
  ({ alloc: { ID: 'a1' }, tasks: { web: { state: { State } } } }) as unknown as AllocRecord;

test('alloc_dir can change only when no running allocation would be left behind', async (t) => {
  const stateDir = mkdtempSync(join(tmpdir(), 'serai-alloc-root-'));
  t.after(() => rmSync(stateDir, { recursive: true }));
  const check = (name: string, state: string) =>
    checkAllocRoot({ stateDir, allocDir: join(stateDir, name) }, [record(state)]);
  for (const name of ['old', 'copy']) mkdirSync(join(stateDir, name, 'a1'), { recursive: true });
  await check('old', 'running');
  await assert.rejects(check('new', 'running'), /allocation a1 still uses the old directory/);
  await check('copy', 'running');
  await check('new', 'dead');
});
