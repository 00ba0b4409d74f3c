// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, Resources } from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal, mockJob, mockTask, mockTaskGroup, TestCluster, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

test('node drain -monitor returns when the drain has ended and left allocations running', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const ui = new FakeTerminal();
  const code = await dispatch(['node', 'drain', '-monitor', cluster.live('web')[0]?.NodeID ?? ''], {
    ui,
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
    clock: Object.create(systemClock, { sleep: { value: () => assert.fail('keeps waiting') } }),
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.equal(code, 0, ui.err);
  assert.match(ui.out, /1 allocation\(s\) keep running/);
});

test('what node status and node drain download grows linearly with the groups of a job', async (t) => {
  const downloadedBytes = async (groups: number): Promise<number[]> => {
    const cluster = await TestCluster.start(t);
    const node = await cluster.addNode();
    const Tasks = [mockTask({ Resources: make(Resources, { CPU: 10, MemoryMB: 10 }) })];
    const TaskGroups = Array.from({ length: groups }, (_, at) =>
      mockTaskGroup({ Name: `service-${at}`, Count: 1, Networks: null, Tasks }),
    );
    await cluster.run(mockJob({ ID: 'shop', TaskGroups }));
    const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
    const call = t.mock.method(cluster.rpc, 'call');
    const sizes: number[] = [];
    for (const words of [
      ['status', '-short'],
      ['drain', '-monitor'],
    ]) {
      call.mock.resetCalls();
      const ui = new FakeTerminal();
      const code = await dispatch(['node', ...words, node.id], {
        ui,
        cwd: '/',
        signal: t.signal,
        stdinIsPiped: false,
        env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
        clock: systemClock,
        readInput: () => assert.fail('reads no file'),
        readBytes: () => assert.fail('reads no file'),
      });
      assert.equal(code, 0, ui.err);
      assert.match(ui.out, new RegExp(`service-${groups - 1} +0 +run|${groups} allocation`));
      sizes.push(JSON.stringify(await Promise.all(call.mock.calls.map(({ result }) => result))).length);
    }
    return sizes;
  };
  const few = await downloadedBytes(3);
  const many = await downloadedBytes(30);
  for (const [at, bytes] of many.entries())
    assert.ok(bytes < 10 * (few[at] ?? 0), `${few} and ${many} bytes`);
});

test('a drain names the lone instances that stop first, without a question', async (t) => {
  const cluster = await TestCluster.start(t);
  const node = await cluster.addNode();
  for (const [ID, Count] of [
    ['lone', 1],
    ['pair', 2],
  ] as const)
    await cluster.run(mockJob({ ID, TaskGroups: [mockTaskGroup({ Count })] }));
  await cluster.addNode();
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  const ui = new FakeTerminal();
  const code = await dispatch(['node', 'drain', '-enable', '-detach', node.id], {
    ui,
    ask: () => assert.fail('asks nothing'),
    cwd: '/',
    signal: t.signal,
    stdinIsPiped: false,
    clock: systemClock,
    env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
  });
  assert.equal(code, 0, ui.err);
  assert.match(ui.err, /stops before its replacement starts:\n {2}job lone /);
  assert.doesNotMatch(ui.err, /pair/);
});

test('a drain without capacity elsewhere names the job, and needs consent', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode();
  await cluster.run(mockJob({ ID: 'web', TaskGroups: [mockTaskGroup({ Count: 1 })] }));
  const http = await testHttp(t, { dependencies: { rpc: cluster.rpc } });
  for (const answer of ['n', undefined, 'y']) {
    const ask = answer === undefined ? undefined : async () => answer;
    const ui = new FakeTerminal();
    const code = await dispatch(
      ['node', 'drain', '-enable', '-detach', cluster.live('web')[0]?.NodeID ?? ''],
      {
        ui,
        ask,
        cwd: '/',
        signal: t.signal,
        stdinIsPiped: false,
        clock: systemClock,
        env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
        readInput: () => assert.fail('reads no file'),
        readBytes: () => assert.fail('reads no file'),
      },
    );
    assert.match(ui.err, /No other node can run these.*job web/s);
    assert.deepEqual([code, /drain strategy set/.test(ui.out)], answer === 'y' ? [0, true] : [1, false]);
  }
});
