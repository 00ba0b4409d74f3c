// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientLogs_Search, LogSearchLine, Logs_Search, make, Node_UpdateStatus } from '@serai/api';
import { formatLogCursor } from '#model';
import { FakeRpc, mockJob, mockNode, TestCluster } from '#testing';

test('a log search merges the newest lines of all nodes, and reports an unresponsive node', async (t) => {
  const cluster = await TestCluster.start(t);
  const Attributes = { ...mockNode().Attributes, 'serai.version': '0.6.0' };
  await cluster.addNode({ Attributes });
  for (const [Name, seconds] of [
    ['a', [1, 3]],
    ['b', [2, 4]],
  ] as const) {
    const { id: NodeID } = await cluster.addNode({ Attributes, Name });
    const client = new FakeRpc();
    client.on(ClientLogs_Search, ({ AuthToken, Namespace, Text }) => {
      assert.deepEqual([AuthToken, Namespace], ['', 'default']);
      const Lines = seconds.map((at) =>
        make(LogSearchLine, {
          Time: new Date(at * 1000).toISOString(),
          Text: `${at}`,
          Node: 'other',
          Cursor: formatLogCursor({ timeUs: at * 1e6, streamId: Name.repeat(13), fileIndex: 0, offset: 0 }),
        }),
      );
      if (Text === 'slow') {
        const Unfinished = { Nodes: 1, Cursor: Lines[0]?.Cursor ?? '' };
        return make(ClientLogs_Search.reply, {
          Result: { Lines, Truncated: false, MissingNodes: 1, Unfinished },
        });
      }
      return make(ClientLogs_Search.reply, { Result: { Lines, Truncated: false, MissingNodes: 0 } });
    });
    const caller = cluster.server.localCaller({ reverse: client });
    t.after(() => caller.stop());
    await caller.call(
      Node_UpdateStatus,
      make(Node_UpdateStatus.request, { Region: 'global', NodeID, Status: 'ready' }),
    );
  }
  const search = { JobID: 'gone', Limit: 3, AuthToken: 'secret' };
  const { Lines, ...rest } = (await cluster.call(Logs_Search, search)).Result;
  assert.deepEqual(
    Lines?.map(({ Node, Text }) => Node + Text),
    ['b2', 'a3', 'b4'],
  );
  assert.deepEqual(rest, { Truncated: true, MissingNodes: 1 });
  // The next page starts where the slowest node stopped, unless newer matches were left out.
  for (const [Limit, line] of [
    [4, 0],
    [1, 2],
  ] as const) {
    const { Result } = await cluster.call(Logs_Search, { ...search, Text: 'slow', Limit });
    assert.deepEqual(
      [Result.MissingNodes, Result.Unfinished],
      [3, { Nodes: 2, Cursor: Lines?.[line]?.Cursor }],
    );
  }
  await assert.rejects(cluster.call(Logs_Search, { ...search, Limit: 5001 }), /between 1 and 5000/);
  await assert.rejects(cluster.call(Logs_Search, { ...search, SinceMs: 2, UntilMs: 1 }), /before since/);
  await assert.rejects(cluster.call(Logs_Search, { ...search, Namespace: '*' }), /namespace/);
});

test("a search in known allocations doesn't depend on other nodes", async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  const { ID: JobID } = await cluster.run(mockJob());
  await cluster.addNode();
  const [{ ID = '' } = {}] = cluster.allocs(JobID);
  // Neither node responds.
  const asked = async (prefix: string) =>
    (await cluster.call(Logs_Search, { JobID, Limit: 1, Allocs: [prefix] })).Result.MissingNodes;
  assert.deepEqual([await asked(ID.slice(0, 8)), await asked('ffffffff')], [1, 2]);
});
