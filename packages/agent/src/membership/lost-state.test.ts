// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { hasLostState } from './lost-state.ts';

test('lost state is detected only for a server that had peers and has no state directory', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-lost-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const knows = (rpc: readonly string[]): void =>
    writeFileSync(join(directory, 'members.json'), JSON.stringify({ clusterId: 'c', rpc }));
  assert.equal(hasLostState(directory), false);
  knows([]);
  assert.equal(hasLostState(directory), false);
  knows(['10.0.0.2:4647']);
  assert.equal(hasLostState(directory), true);
  mkdirSync(join(directory, 'state'));
  assert.equal(hasLostState(directory), false);
});
