// SPDX-License-Identifier: MPL-2.0
// Server membership changes: one server leaves on a signal, and one crashes and is removed. The remaining server keeps
// working, and both rejoin automatically. Agents join as the guides describe, and stop retrying when configured to.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutEtcd } from '../fixtures/engine/test-etcd.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';
import { filesOf, gossipKey, hcl, secondServer, serai } from './stage/two-servers.ts';

test('a server that leaves or is removed does not count toward quorum, and rejoins when it restarts', {
  skip: withoutEtcd,
}, async (t) => {
  const stage = new Stage(t);
  const one = filesOf(stage, 's1');
  const first = await stage.agent({
    name: 's1',
    flags: [],
    hcl: hcl(`bootstrap_expect = 1\n  encrypt = "${gossipKey}"`, ''),
  });
  const ask = (line: string): Promise<string> => serai(first, one, line);
  const setup = await secondServer(stage, first, { top: 'leave_on_terminate = true' });
  const start = async (): Promise<TestAgent> => {
    const second = await stage.agent({ ...setup, startMs: waitTimeoutMs });
    await eventually('both are healthy', waitTimeoutMs, async () => {
      return /^s2\.global /m.test(await ask('operator autopilot health')) || undefined;
    });
    return second;
  };

  await (await start()).running.stop('SIGTERM', waitTimeoutMs);
  assert.match(await ask('server members'), /^s2\.global .* left /m);
  assert.doesNotMatch(await ask('operator raft list-peers'), /s2\.global/);
  await ask('namespace apply alone');

  // The server's etcd keeps running and gossip has not detected the failure, but it is still removed immediately.
  await (await start()).running.stop('SIGKILL');
  const id = /^s2\.global +(\S+)/m.exec(await ask('operator raft list-peers'))?.[1];
  // The exit code reports that the cluster is unhealthy.
  await assert.rejects(ask('operator autopilot health'), /Healthy += false/);
  await ask(`operator raft remove-peer -peer-id=${id}`);
  assert.doesNotMatch(await ask('operator raft list-peers'), /s2\.global/);
  await ask('namespace apply alone-again');
  const back = await start();
  assert.match(await serai(back, filesOf(stage, 's2'), 'namespace list'), /alone-again/);
});

test('a client finds its server through server_join, and an agent exits after retry_max attempts', async (t) => {
  const stage = new Stage(t);
  const server = await stage.agent({
    name: 'server',
    flags: [],
    hcl: `server {\n  enabled = true\n  bootstrap_expect = 1\n  encrypt = "${gossipKey}"\n}`,
  });
  const join = `server_join {\n    retry_join = ["${server.address}"]\n  }`;
  await stage.agent({ name: 'c1', flags: [], hcl: `client {\n  enabled = true\n  ${join}\n}` });
  await server.ready();

  const nobody = stage.address();
  const lonely = `server {
  enabled          = true
  bootstrap_expect = 1
  encrypt          = "${gossipKey}"
  server_join {
    retry_join     = ["${nobody}"]
    retry_max      = 2
    retry_interval = "1s"
  }
}`;
  const { running } = await stage.agent({ name: 's3', flags: [], hcl: lonely });
  const { code, stderr } = await running.ended;
  assert.equal(code, 1);
  assert.match(stderr, /No server to join was found/);
});

for (const [problem, state, reason] of [
  ['has no etcd binary', 'etcd_binary = "/nonexistent/etcd"', /can't use "\/nonexistent\/etcd" as etcd/],
  ['is configured for the embedded engine', 'engine = "embedded"', /server\.state\.engine is "embedded"/],
] as const) {
  test(`a server that ${problem} rejects a second server and keeps running`, async (t) => {
    const stage = new Stage(t);
    const config = hcl(`bootstrap_expect = 1\n  encrypt = "${gossipKey}"`, '', state);
    const first = await stage.agent({ name: 's1', flags: [], hcl: config });
    await assert.rejects(
      stage.agent({ ...(await secondServer(stage, first)), startMs: waitTimeoutMs }),
      reason,
    );
    await serai(first, filesOf(stage, 's1'), 'namespace apply still-serving');
  });
}

test('"node revoke" rejects a node that is also a server, and names its certificate holder', async (t) => {
  const stage = new Stage(t);
  const config = hcl(`bootstrap_expect = 1\n  encrypt = "${gossipKey}"`, '', '');
  const agent = await stage.agent({ name: 's1', flags: [], hcl: `${config}\nclient {\n  enabled = true\n}` });
  const ask = (line: string): Promise<string> => serai(agent, filesOf(stage, 's1'), line);
  const id = await eventually('the node is ready', waitTimeoutMs, async () => {
    return /^([0-9a-f]{8}) .* ready$/m.exec(await ask('node status'))?.[1];
  });
  const holder = /server\/\S+/.exec(await ask('cert list'))?.[0];
  await assert.rejects(
    ask(`node revoke ${id}`),
    new RegExp(`Nothing was revoked.*cert revoke ${holder}`, 's'),
  );
});
