// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal, mockJob, mockTaskGroup, TestCluster, testHttp } from '#testing';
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
