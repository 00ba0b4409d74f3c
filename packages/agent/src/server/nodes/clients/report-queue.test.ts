// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Allocation } from '@serai/api';
import { AppError, seededRandom } from '#base';
import type { Operation, Tx } from '#state';
import { mockAlloc, mockJob, mockNode, TestState, VirtualClock } from '#testing';
import { ReportQueue, reportRowsMax } from './report-queue.ts';

/** Queues writes until the test runs them. */
class HeldWrites {
  readonly maxAllocs = 2_500;
  readonly state = new TestState();
  readonly #waiting: (() => void)[] = [];
  readonly names: string[] = [];
  /** Runs at the end of each write, and can fail it. */
  check: (tx: Tx) => void = () => {};

  write<T>(name: string, operation: Operation<T>): Promise<{ index: number; result: T }> {
    this.names.push(name);
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        try {
          // Run the operation and then `check` in one transaction.
          const result = this.state.write((tx) => {
            const value = operation(tx);
            this.check(tx);
            return value;
          });
          resolve({ index: this.state.index, result });
        } catch (error) {
          reject(error as Error);
        }
      });
    });
  }
  run(): void {
    for (const each of this.#waiting.splice(0)) each();
  }
}

function setUp(nodes: number): { writes: HeldWrites; queue: ReportQueue; allocs: readonly Allocation[] } {
  const writes = new HeldWrites();
  const job = mockJob();
  const allocs = Array.from({ length: nodes }, (_, i) =>
    mockAlloc({ Job: job, ID: `alloc-${i}`, NodeID: `node-${i}`, index: i }),
  );
  writes.state.write((tx) => {
    tx.put('jobs', job);
    for (const { NodeID } of allocs) tx.put('nodes', mockNode({ ID: NodeID, SecretID: `${NodeID}-secret` }));
    for (const alloc of allocs) tx.put('allocs', alloc);
  });
  const dependencies = { clock: new VirtualClock(), random: seededRandom(1) };
  const queue = new ReportQueue({ ...dependencies, store: writes.state.store, writes: writes as never });
  return { writes, queue, allocs };
}

const running = (alloc: Allocation): Allocation => ({ ...alloc, ClientStatus: 'running' });

test('reports that arrive while a write is pending are batched into it', async () => {
  const { writes, queue, allocs } = setUp(20);
  const taken = allocs.map((alloc) => queue.take({ nodeId: alloc.NodeID, allocs: [running(alloc)] }));
  assert.deepEqual(writes.names, ['update allocations']);
  writes.run();
  assert.deepEqual(new Set(await Promise.all(taken)), new Set([writes.state.index]));
  for (const { ID } of allocs) assert.equal(writes.state.snapshot.alloc(ID)?.ClientStatus, 'running');
  const [first] = allocs;
  assert.ok(first);
  void queue.take({ nodeId: first.NodeID, allocs: [running(first)] });
  assert.equal(writes.names.length, 2, 'what comes later goes into a write of its own');
  writes.run();
});

test('an allocation that is too large to store does not block updates of other allocations on any node', async () => {
  const { writes, queue, allocs } = setUp(2);
  const [first, second] = allocs;
  assert.ok(first && second);
  const huge = { ...first, ID: 'huge' };
  writes.state.write((tx) => tx.put('allocs', huge));
  writes.check = (tx) => {
    if (tx.alloc('huge')?.ClientStatus === 'running')
      throw new AppError('limit', 'more than one batch may hold', { reason: 'write-too-large' });
  };
  const taken = Promise.allSettled([
    queue.take({ nodeId: first.NodeID, allocs: [running(huge), running(first)] }),
    queue.take({ nodeId: second.NodeID, allocs: [running(second)] }),
  ]);
  writes.run();
  await new VirtualClock().advance(0);
  writes.run();
  assert.deepEqual(
    (await taken).map(({ status }) => status),
    ['rejected', 'fulfilled'],
  );
  for (const { ID } of allocs) assert.equal(writes.state.snapshot.alloc(ID)?.ClientStatus, 'running');
});

test('a second report of a node waits for the first one', async () => {
  const { writes, queue, allocs } = setUp(1);
  const [alloc] = allocs;
  assert.ok(alloc);
  const first = queue.take({ nodeId: alloc.NodeID, allocs: [running(alloc)] });
  const second = queue.take({ nodeId: alloc.NodeID, allocs: [{ ...alloc, ClientStatus: 'complete' }] });
  assert.equal(writes.names.length, 2);
  writes.run();
  assert.ok((await first) < (await second));
  assert.equal(writes.state.snapshot.alloc(alloc.ID)?.ClientStatus, 'complete');
});

test('the number of rows per write is limited', () => {
  const { writes, queue, allocs } = setUp(3);
  const [a, b, c] = allocs;
  assert.ok(a && b && c);
  const many = (alloc: Allocation, count: number): Allocation[] => Array.from({ length: count }, () => alloc);
  void queue.take({ nodeId: a.NodeID, allocs: many(a, reportRowsMax - 1) });
  void queue.take({ nodeId: b.NodeID, allocs: many(b, 1) });
  assert.equal(writes.names.length, 1);
  void queue.take({ nodeId: c.NodeID, allocs: many(c, 1) });
  assert.equal(writes.names.length, 2);
  writes.run();
});

test('a rejected report does not prevent the others from being written', async () => {
  const { writes, queue, allocs } = setUp(3);
  const [a, b, c] = allocs;
  assert.ok(a && b && c);
  writes.state.write((tx) => tx.put('nodes', mockNode({ ID: b.NodeID, Status: 'down' })));
  const taken = [a, b, c].map((alloc) => queue.take({ nodeId: alloc.NodeID, allocs: [running(alloc)] }));
  const unknown = queue.take({ nodeId: 'nobody', allocs: [running(a)] });
  const stolen = queue.take({ nodeId: 'node-x', allocs: [] });
  writes.run();
  await assert.rejects(taken[1] ?? Promise.resolve(), { code: 'conflict', status: 500 });
  await assert.rejects(unknown, { code: 'not-found', message: 'node nobody not found' });
  await assert.rejects(stolen, { code: 'not-found' });
  await Promise.all([taken[0], taken[2]]);
  const { snapshot } = writes.state;
  assert.deepEqual(
    [a, b, c].map(({ ID }) => snapshot.alloc(ID)?.ClientStatus),
    ['running', 'pending', 'running'],
  );
});

test('a report about the allocation of another node changes nothing', async () => {
  const { writes, queue, allocs } = setUp(2);
  const [a, b] = allocs;
  assert.ok(a && b);
  const taken = queue.take({ nodeId: a.NodeID, allocs: [{ ...running(b), NodeID: a.NodeID }] });
  writes.run();
  await taken;
  assert.equal(writes.state.snapshot.alloc(b.ID)?.ClientStatus, 'pending');
});

test('a rejected write fails all of its reports, and the next report starts a new write', async () => {
  const { queue, writes, allocs } = setUp(2);
  const [a, b] = allocs;
  assert.ok(a && b);
  const full = new Error('too many writes are waiting');
  const write = writes.write.bind(writes);
  writes.write = () => Promise.reject(full);
  const taken = [a, b].map((alloc) => queue.take({ nodeId: alloc.NodeID, allocs: [running(alloc)] }));
  for (const each of taken) await assert.rejects(each, full);
  writes.write = write;
  const again = queue.take({ nodeId: a.NodeID, allocs: [running(a)] });
  writes.run();
  await again;
  assert.equal(writes.state.snapshot.alloc(a.ID)?.ClientStatus, 'running');
});
