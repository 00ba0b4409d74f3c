// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientLogs_Search, LogSearchLine, Logs_Search, make, Node_UpdateStatus } from '@serai/api';
import { formatLogCursor } from '#model';
import { FakeRpc, mockNode, TestCluster } from '#testing';

test('a log search merges the newest lines of all nodes, and reports an unresponsive node', async (t) => {
  const cluster = await TestCluster.start(t);
  const Attributes = { ...mockNode().Attributes, 'serai.version': '0.3.0' };
  await cluster.addNode({ Attributes });
  for (const [Name, seconds] of [
    ['a', [1, 3]],
    ['b', [2, 4]],
  ] as const) {
    const { id: NodeID } = await cluster.addNode({ Attributes, Name });
    const client = new FakeRpc();
    client.on(ClientLogs_Search, ({ AuthToken, Namespace }) => {
      assert.deepEqual([AuthToken, Namespace], ['', 'default']);
      const Lines = seconds.map((at) =>
        make(LogSearchLine, {
          Time: new Date(at * 1000).toISOString(),
          Text: `${at}`,
          Node: 'other',
          Cursor: formatLogCursor({ timeMs: at * 1000, streamId: Name.repeat(16), fileIndex: 0, offset: 0 }),
        }),
      );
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
  await assert.rejects(cluster.call(Logs_Search, { ...search, Limit: 5001 }), /between 1 and 5000/);
  await assert.rejects(cluster.call(Logs_Search, { ...search, SinceMs: 2, UntilMs: 1 }), /before since/);
  await assert.rejects(cluster.call(Logs_Search, { ...search, Namespace: '*' }), /namespace/);
});
