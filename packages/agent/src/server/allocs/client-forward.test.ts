// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Allocations_Exec,
  Allocations_GarbageCollectAll,
  Allocations_Restart,
  ClientAllocations_GarbageCollectAll,
  ClientAllocations_Restart,
  ClientAllocations_Signal,
  ClientAllocations_Stats,
  ClientStats_Stats,
  CSIVolumeClaim,
  csiCalls,
  type ExecInput,
  FileSystem_List,
  FileSystem_Logs,
  make,
  Node_Deregister,
  Node_UpdateStatus,
  type StreamErrWrapper,
} from '@serai/api';
import { AppError, nullLogger } from '#base';
import { frameError, LocalCaller, payloads, Router } from '#rpc';
import { FakeRpc, mockJob, mockTaskGroup, TestCluster } from '#testing';

/** Sets up a node whose client serves calls, with one allocation on it. */
async function withClient(
  t: Parameters<typeof TestCluster.start>[0],
): Promise<{ cluster: TestCluster; client: FakeRpc; AllocID: string; NodeID: string }> {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
  const client = new FakeRpc();
  const caller = cluster.server.localCaller({ reverse: client });
  t.after(() => caller.stop());
  const beat = make(Node_UpdateStatus.request, { Region: 'global', NodeID: node.id, Status: 'ready' });
  await caller.call(Node_UpdateStatus, beat);
  return { cluster, client, AllocID: cluster.live('web')[0]?.ID ?? '', NodeID: node.id };
}

/** Sets up a node and an allocation, with a client that serves bidirectional streams. */
async function withExec(t: Parameters<typeof TestCluster.start>[0]) {
  const { cluster, AllocID, NodeID } = await withClient(t);
  const nodeRouter = new Router();
  const reverse = new LocalCaller({}, { router: nodeRouter, clock: cluster.clock, log: nullLogger });
  const caller = cluster.server.localCaller({ reverse });
  t.after(async () => {
    await caller.stop();
    await reverse.stop();
  });
  await caller.call(
    Node_UpdateStatus,
    make(Node_UpdateStatus.request, { Region: 'global', NodeID, Status: 'ready' }),
  );
  return { cluster, AllocID, nodeRouter };
}

test("an allocation call is forwarded to its client under the client's method name", async (t) => {
  const { cluster, client, AllocID } = await withClient(t);
  client.on(Allocations_Restart, ({ TaskName }) => {
    assert.equal(TaskName, 'web');
    return { Index: 42 };
  });
  const reply = await cluster.call(ClientAllocations_Restart, { AllocID, TaskName: 'web' });
  assert.equal(reply.Index, 42);
  await cluster.call(ClientAllocations_Signal, { AllocID, Signal: 'SIGHUP' });
  await cluster.call(FileSystem_List, { AllocID, Path: '/' });
  assert.deepEqual(
    client.calls.map((call) => call.method),
    ['Allocations.Restart', 'Allocations.Signal', 'FileSystem.List'],
  );
});

test('a node call is forwarded to its client', async (t) => {
  const { cluster, client, NodeID } = await withClient(t);
  await cluster.call(ClientAllocations_GarbageCollectAll, { NodeID });
  await cluster.call(ClientStats_Stats, { NodeID });
  assert.equal(client.last(Allocations_GarbageCollectAll)['NodeID'], NodeID);
  assert.equal(client.last(ClientStats_Stats)['NodeID'], NodeID);
});

test("a CSI volume's expansion is forwarded to the node of its claim", async (t) => {
  const { cluster, client, NodeID } = await withClient(t);
  const { from, to } = csiCalls.nodeExpand;
  await cluster.call(from, { VolumeID: 'db', Claim: make(CSIVolumeClaim, { NodeID }) });
  assert.equal(client.last(to)['VolumeID'], 'db');
});

test("a client's error is returned to the caller", async (t) => {
  const { cluster, client, AllocID } = await withClient(t);
  client.on(Allocations_Restart, () => {
    throw new AppError('not-found', 'Task not running', { status: 500 });
  });
  await assert.rejects(cluster.call(ClientAllocations_Restart, { AllocID }), {
    status: 500,
    message: 'Task not running',
  });
});

test('a call fails for a missing or unknown ID, and for a node without a connection', async (t) => {
  const { cluster, AllocID, NodeID } = await withClient(t);
  const other = await cluster.addNode();
  const cases: readonly [Promise<unknown>, object][] = [
    [cluster.call(ClientAllocations_Stats, {}), { status: 400, message: 'missing allocation ID' }],
    [
      cluster.call(ClientAllocations_Stats, { AllocID: 'nope' }),
      { status: 404, message: 'Unknown allocation "nope"' },
    ],
    [cluster.call(ClientStats_Stats, {}), { status: 400, message: 'missing NodeID' }],
    [cluster.call(ClientStats_Stats, { NodeID: 'nope' }), { status: 404, message: 'Unknown node "nope"' }],
    [cluster.call(ClientStats_Stats, { NodeID: other.id }), { status: 404, message: 'No path to node' }],
  ];
  for (const [call, error] of cases) await assert.rejects(call, error);
  await cluster.call(Node_Deregister, { NodeID });
  await assert.rejects(cluster.call(ClientAllocations_Stats, { AllocID }), {
    status: 404,
    message: `Unknown node "${NodeID}"`,
  });
});

test('a stream is forwarded until it ends', async (t) => {
  const { cluster, client, AllocID } = await withClient(t);
  client.onStream(FileSystem_Logs, async function* () {
    for (const text of ['one', 'two']) yield { Error: null, Payload: Buffer.from(text) };
  });
  const stream = await cluster.rpc.stream(FileSystem_Logs, { Region: 'global', AllocID });
  const texts: string[] = [];
  for await (const piece of payloads(stream)) texts.push(Buffer.from(piece).toString());
  assert.deepEqual(texts, ['one', 'two']);
  assert.equal(client.streams[0]?.closed, true);
});

test("the client's stream closes when the caller stops reading", async (t) => {
  const { cluster, client, AllocID } = await withClient(t);
  client.onStream(FileSystem_Logs, async function* () {
    for (;;) {
      yield { Error: null, Payload: Buffer.from('x') } satisfies Partial<StreamErrWrapper>;
      await new Promise((resolve) => setImmediate(resolve));
    }
  });
  const stream = await cluster.rpc.stream(FileSystem_Logs, { Region: 'global', AllocID });
  for await (const _ of stream.frames()) break;
  await cluster.settle();
  assert.equal(client.streams[0]?.closed, true);
});

test('a stream that cannot start reports the reason', async (t) => {
  const { cluster } = await withClient(t);
  const stream = await cluster.rpc.stream(FileSystem_Logs, { Region: 'global', AllocID: 'nope' });
  const errors: (string | undefined)[] = [];
  for await (const frame of stream.frames()) errors.push(frameError(frame)?.message);
  assert.deepEqual(errors, ['Unknown allocation "nope"']);
});

test('an exec session forwards input and output, and closes when either side ends', async (t) => {
  const { cluster, AllocID, nodeRouter } = await withExec(t);
  nodeRouter.handleStream(Allocations_Exec, async (_, stream) => {
    for await (const frame of stream.frames()) {
      const text = Buffer.from((frame as ExecInput).Stdin?.Data ?? []).toString();
      await stream.send({ Error: null, Payload: Buffer.from(`got ${text}`) });
      if (text === 'bye') return;
    }
  });
  const stream = await cluster.rpc.stream(Allocations_Exec, {
    Region: 'global',
    AllocID,
    Task: 'web',
    Cmd: ['cat'],
  });
  for (const text of ['hello', 'bye'])
    await stream.send({ Setup: null, Stdin: { Data: Buffer.from(text), Close: false }, TtySize: null });
  const texts: string[] = [];
  for await (const piece of payloads(stream)) texts.push(Buffer.from(piece).toString());
  assert.deepEqual(texts, ['{}', 'got hello', 'got bye'], 'a heartbeat confirms the authorization');
});

test('the command on the client ends when the user disconnects', async (t) => {
  const { cluster, AllocID, nodeRouter } = await withExec(t);
  const ended = Promise.withResolvers<boolean>();
  nodeRouter.handleStream(Allocations_Exec, async (_, stream, context) => {
    for await (const _frame of stream.frames()) assert.fail('nothing was sent');
    ended.resolve(context.signal.aborted);
  });
  const stream = await cluster.rpc.stream(Allocations_Exec, {
    Region: 'global',
    AllocID,
    Task: 'web',
    Cmd: ['cat'],
  });
  await cluster.settle();
  stream.close();
  assert.equal(await ended.promise, true);
});
