// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Secret } from '#base';
import { backUpContext } from './replaced-context.ts';

test('a context is backed up only when other credentials replace it', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'serai-context-'));
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const directory = join(home, 'serai');
  const caFile = join(home, 'new-ca.pem');
  const replace = (token: string) => backUpContext(directory, { token: new Secret(token), caFile });
  writeFileSync(caFile, 'new CA');
  assert.equal(await replace('new'), undefined, 'there is no context');

  mkdirSync(directory);
  const files = { 'ca.pem': 'old CA', 'cli-key.pem': 'old key', token: 'old\n', 'context.json': 'damaged' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  assert.equal(await replace('old'), undefined, 'the same cluster after a CA rotation');

  const backup = (await replace('new')) ?? '';
  for (const [name, text] of Object.entries(files)) {
    assert.equal(readFileSync(join(backup, name), 'utf8'), text);
    assert.equal(statSync(join(backup, name)).mode & 0o077, 0);
  }
  assert.equal(await replace('third'), backup);
});
