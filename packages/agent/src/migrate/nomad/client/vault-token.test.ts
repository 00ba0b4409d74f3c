// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileTokenStore } from '#vault';
import { adoptVaultToken } from './vault-token.ts';

test("a task keeps Nomad's Vault token, which is never read through a link", async (t) => {
  const root = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(root, { recursive: true }));
  const of = { allocRoot: join(root, 'alloc'), stateDir: join(root, 'client'), allocId: 'a', task: 't' };
  const file = (directory: string): string => join(of.allocRoot, 'a/t', directory, 'vault_token');
  for (const name of ['private', 'secrets']) mkdirSync(join(of.allocRoot, 'a/t', name), { recursive: true });
  const adopted = async (): Promise<string | undefined> => {
    await adoptVaultToken(of, 1);
    return (await fileTokenStore.load(join(of.stateDir, 'tasks/a/t')))?.token.reveal();
  };
  writeFileSync(join(root, 'host-file'), 'of the host');
  symlinkSync(join(root, 'host-file'), file('private'));
  assert.equal(await adopted(), undefined);
  writeFileSync(file('secrets'), 'hvs.old');
  assert.equal(await adopted(), 'hvs.old');
  rmSync(file('private'));
  writeFileSync(file('private'), 'hvs.new');
  assert.equal(await adopted(), 'hvs.new');
});
