// SPDX-License-Identifier: MPL-2.0
// Runs examples/postgres as its guide says, and cuts the power of the primary. `npm run scenario database` does the rest.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DatabaseCluster, skipWithoutDatabase } from './database/cluster.ts';

test('an app writes again, with all its rows, after the machine of the primary loses power', {
  skip: skipWithoutDatabase(),
  timeout: 900_000,
}, async (t) => {
  const cluster = await DatabaseCluster.start(t);
  await cluster.withLogs(t, async () => {
    await cluster.deploy();
    await cluster.untilThreeMembers();
    assert.match(await cluster.follow('Administer it'), /Leader/);
    assert.doesNotMatch(await cluster.deployer('serai attention || true'), /check|ready instance/);
    const reload = 'wget -qO- --post-data= http://127.0.0.1:8008/reload';
    await assert.rejects(cluster.deployer(`serai alloc exec -i=false -job postgres ${reload}`), /401/);

    const inMember = 'serai alloc exec -i=false -job postgres';
    const logIn = (password: string): Promise<string> =>
      cluster.deployer(
        `${inMember} psql postgres://shop:${password.trim()}@db/shop -At -c 'SHOW is_superuser' -c 'SHOW work_mem'`,
      );
    const first = await cluster.follow('Connect');
    assert.equal(await cluster.follow('Connect'), first);
    const rotated = await cluster.deployer('../postgres/role.sh -rotate shop');
    assert.equal(await logIn(rotated), 'off\n8MB\n');
    await assert.rejects(logIn(first), /password authentication failed/);
    await cluster.changeSuperuserPassword();

    const primary = await cluster.primary();
    const sinceMs = Date.now();
    await cluster.cutPower([primary]);
    t.diagnostic(`writes paused for ${await cluster.pauseSince(sinceMs, primary)} s`);
    t.diagnostic(`${await cluster.checkRows()} acknowledged rows`);
  });
});
