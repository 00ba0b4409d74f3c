// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { saveBuildArgs, withSavedBuildArgs } from './checkout.ts';

test('a saved build argument lasts until the files give it a new value', async (t) => {
  const configDirectory = mkdtempSync(join(tmpdir(), 'serai-checkout-'));
  t.after(() => rmSync(configDirectory, { recursive: true }));
  const session = { configDirectory, address: '', namespace: 'a', note() {} };
  const project = (args: object, variables: Record<string, string> = {}) => {
    const services = { web: { build: { context: '/shop', args } } };
    const source = { text: JSON.stringify({ name: 'shop', services }), variables };
    return [source, convertCompose(source).builds] as const;
  };
  const builtWith = async (args: object) =>
    (await withSavedBuildArgs(session, ...project(args))).get('web')?.args;

  await saveBuildArgs(session, ...project({ V: 'dev' }), { V: 'debug', W: '1' });
  assert.deepEqual(await builtWith({ V: 'dev' }), { V: 'debug', W: '1' });
  assert.deepEqual(await builtWith({ V: 'prod' }), { V: 'prod', W: '1' });
  assert.deepEqual(await builtWith({ V: 'dev', W: '2' }), { V: 'dev', W: '2' });

  // Another value of a variable is no edit.
  for (const args of [{ V: '${V:-dev}' }, ['V=${V:-dev}'], ['V']]) {
    await saveBuildArgs(session, ...project(args, { V: '1.2' }), { V: '1.2' });
    assert.deepEqual(await builtWith(args), { V: '1.2' });
    assert.deepEqual(await builtWith({ V: '${V:-prod}' }), { V: 'prod' });
  }
});
