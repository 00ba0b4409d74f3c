// SPDX-License-Identifier: MPL-2.0
// Roles, replicated volumes and a job's own keys, with an engine other than PostgreSQL.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { holds } from './stage/mesh.ts';
import { skipWithoutTutorialMachines, TutorialMachines } from './stage/tutorial.ts';

test('Redis with Sentinel fails over, and is restored as a group', {
  skip: skipUnlessNightly() || skipWithoutTutorialMachines('redis-server', 'redis-cli', 'runc'),
  timeout: 900_000,
}, async (t) => {
  const machines = await TutorialMachines.boot(t, { nodes: 1, hasBackupTarget: false });
  const deployer = (script: string) => machines.shell(script, 'laptop');
  const redis = async (words: string) =>
    (await deployer(`serai alloc exec -i=false -job -group app redis redis-cli -h ${words}`)).trim();
  const everywhere = async (words: string, wanted: RegExp): Promise<void> => {
    for (const member of ['redis-0', 'redis-1', 'redis-2'])
      await holds(`${member} ${words}`, async () => assert.match(await redis(`${member} ${words}`), wanted));
  };
  await machines.withLogs(t, async () => {
    const printed = await machines.shell(
      'serai up; serai namespace apply red; serai context invite -deployer=red red',
    );
    await deployer(/^serai context join .*/m.exec(printed)?.[0] ?? assert.fail(printed));
    await deployer(`serai job run ${join(import.meta.dirname, 'database/redis.nomad.hcl')}`);
    assert.equal(await redis('cache set state saved'), 'OK');
    await everywhere('get state', /^saved$/);
    await machines.shell('mkdir backups; serai backup setup $HOME/backups');
    await everywhere('-p 26379 info sentinel', /slaves=2,sentinels=3/);

    // The master hangs, so only Serai can end this connection.
    await assert.rejects(redis('cache debug sleep 3600'), /connection (abort|reset)/i);
    await holds('a new master takes writes', async () =>
      assert.equal(await redis('cache set state later'), 'OK'),
    );

    await deployer('serai volume restore -yes redis');
    await everywhere('get state', /^saved$/);
  });
});
