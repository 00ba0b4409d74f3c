// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { saveBuildArgs, withSavedBuildArgs } from './checkout.ts';

test('a saved build argument lasts until the files give it a new value', async (t) => {
  const configDirectory = mkdtempSync(join(tmpdir(), 'serai-checkout-'));
  t.after(() => rmSync(configDirectory, { recursive: true }));
  const session = { configDirectory, address: '', namespace: 'a', note() {} };
  const builds = (args: object) => new Map([['web', { name: 'web', context: '/shop', args } as never]]);
  const builtWith = async (args: object) =>
    (await withSavedBuildArgs(session, builds(args))).get('web')?.args;

  await saveBuildArgs(session, builds({ V: 'dev' }), { V: 'debug', W: '1' });
  assert.deepEqual(await builtWith({ V: 'dev' }), { V: 'debug', W: '1' });
  assert.deepEqual(await builtWith({ V: 'prod' }), { V: 'prod', W: '1' });
  assert.deepEqual(await builtWith({ V: 'dev', W: '2' }), { V: 'dev', W: '2' });
});
