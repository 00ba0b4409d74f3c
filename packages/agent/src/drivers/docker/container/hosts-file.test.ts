// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { withExtraHosts } from './hosts-file.ts';

test('host-gateway and alloc-address appear in /etc/hosts only as the addresses that the group network resolved', async (t) => {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-hosts-'));
  t.after(() => rm(stateDir, { recursive: true, force: true }));
  const source = join(stateDir, 'shared');
  await writeFile(source, '10.0.0.1 node\n');
  const task = { network: {}, paths: { stateDir } };
  const config = { extra_hosts: ['node:host-gateway', 'web:alloc-address', 'db:10.0.0.7'] };
  await withExtraHosts([{ source, target: '/etc/hosts' }] as never, { task, config } as never);
  assert.equal(await readFile(join(stateDir, 'hosts'), 'utf8'), '10.0.0.1 node\n10.0.0.7 db\n');
});
