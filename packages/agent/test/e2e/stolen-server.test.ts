// SPDX-License-Identifier: MPL-2.0
// "serai node revoke -stolen" for one of three servers.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { checkRotations } from './rotation.ts';
import { Newcomer } from './stage/newcomer.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';

test('a stolen first server is locked out, and its keys and token are replaced', {
  skip: withoutEtcd,
}, async (t) => {
  const first = new Newcomer(t);
  const second = new Newcomer(t);
  const third = new Newcomer(t);
  await first.ok(['up', '-no-client', ...first.placeWithoutCatalog, '-name=one']);
  const token = /serai-1-server-\S+/.exec(
    (await first.ok('join-token create -role server -uses 2')).stdout,
  )?.[0];
  for (const [name, joiner] of Object.entries({ two: second, three: third }))
    await joiner.ok([
      'join',
      '-server',
      '-no-client',
      ...joiner.placeWithoutCatalog,
      `-name=${name}`,
      `${token}@${first.address}`,
    ]);
  await first.ok('var put app/db password=x');
  await t.test('before that, all credentials rotate under load', () =>
    checkRotations([first, second, third]),
  );
  const held = ({ data }: Newcomer): string[] =>
    ['serf.keyring', 'pki/sealing.key'].map((name) =>
      readFileSync(join(data, 'server', name), 'utf8')
        .split('\n')
        .slice(0, name.endsWith('key') ? 1 : 9)
        .join(),
    );
  await first.ok('down');
  const { stdout } = await second.ok('node revoke -stolen one');
  assert.match(stdout, /variable app\/db[\s\S]*one is locked out/);
  assert.deepEqual(held(second), held(third));
  for (const [at, key] of held(first).entries()) assert.notEqual(held(second)[at], key);
  const roots = ({ data }: Newcomer): string => readFileSync(join(data, 'server/pki/ca.pem'), 'utf8');
  await eventually(
    'the old root is dropped',
    waitTimeoutMs,
    () => !roots(third).includes(roots(first).trim()) || undefined,
  );
  // Dropping the root restarts the etcd members.
  await eventually('the other two have a leader', waitTimeoutMs, async () => {
    const { code, stdout } = await second.serai(['server', 'members']);
    return (code === 0 && !/^one\./m.test(stdout)) || undefined;
  });
  const stolen = readFileSync(join(first.data, 'machine-token'), 'utf8').trim();
  // A server closes its connections when it loads the new roots.
  await eventually('the secret opens, but not for the stolen token', waitTimeoutMs, async () => {
    assert.equal((await second.ok('var get -item=password app/db')).stdout.trim(), 'x');
    assert.match((await second.serai(['var', 'list', `-token=${stolen}`])).stderr, /403/);
    return true;
  });
});
