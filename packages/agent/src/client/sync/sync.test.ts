// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  Alloc_GetAllocs,
  type Allocation,
  Allocation as AllocationSchema,
  make,
  Node_GetClientAllocs,
  TaskEvent,
  TaskState,
} from '@serai/api';
import { AppError, MsgpackEncodeError, MsgpackError, nullLogger, seededRandom } from '#base';
import { FakeNodeServer, mockAlloc, VirtualClock } from '#testing';
import { AllocSync, maxUpdatesPerCall, syncTickMs } from './alloc-sync.ts';
import { allocUpdateOf, fitTaskStates } from './alloc-update.ts';
import { type AllocChanges, AllocWatcher } from './alloc-watcher.ts';

const update = (ID: string, ClientStatus: string): Allocation => make(AllocationSchema, { ID, ClientStatus });

async function startSync(t: TestContext, registered: () => Promise<void> = async () => {}) {
  const clock = new VirtualClock();
  const server = new FakeNodeServer();
  const sync = new AllocSync(
    { region: 'global', secretId: 's' },
    { rpc: server.rpc, clock, random: seededRandom(1), log: nullLogger, registered },
  );
  t.after(() => sync.stop());
  await sync.start();
  const sent = (): string[] => server.reports.map((alloc) => `${alloc.ID} ${alloc.ClientStatus}`);
  return { clock, server, sync, sent };
}

test('an urgent update is sent immediately, together with pending ones', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  sync.update(update('a', 'pending'), false);
  await clock.advance(10);
  assert.deepEqual(sent(), []);
  sync.update(update('b', 'running'), true);
  await clock.advance(2);
  assert.deepEqual(sent(), ['a pending', 'b running']);
  assert.deepEqual(server.batches, [2]);
});

test('other updates wait for a tick, and only the latest one per allocation is sent', async (t) => {
  const { clock, sync, sent } = await startSync(t);
  sync.update(update('a', 'pending'), false);
  sync.update(update('a', 'running'), false);
  await clock.advance(syncTickMs - 1);
  assert.deepEqual(sent(), []);
  await clock.advance(2);
  assert.deepEqual(sent(), ['a running']);
});

test('a state that the servers already have is not sent again', async (t) => {
  const { clock, sync, sent } = await startSync(t);
  sync.update(update('a', 'running'), true);
  await clock.advance(5);
  sync.update(update('a', 'running'), true);
  await clock.advance(syncTickMs);
  assert.deepEqual(sent(), ['a running']);
  assert.equal(sync.pendingCount, 0);
});

test('health is reported again for a new deployment, even if a clock that was set back gives it the same time', async (t) => {
  const { clock, sync, sent } = await startSync(t);
  const deploymentStatus = { Healthy: true, Timestamp: clock.nowIso(), Canary: false, ModifyIndex: 0 };
  const alloc = mockAlloc();
  const status = { status: 'running', description: '' };
  for (const DeploymentID of ['first', 'second']) {
    const runner = {
      id: 'a',
      alloc: { ...alloc, DeploymentID },
      status,
      taskStates: {},
      deploymentStatus,
      setup: { networkStatus: null },
    };
    sync.update(allocUpdateOf(runner as Parameters<typeof allocUpdateOf>[0]), true);
    await clock.advance(5);
  }
  assert.deepEqual(sent(), ['a running', 'a running']);
});

test('updates are retried after an error, with only their latest state', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  server.failures.set('Node.UpdateAlloc', [new AppError('unavailable', 'No cluster leader')]);
  sync.update(update('a', 'running'), true);
  await clock.advance(10);
  assert.equal(sync.pendingCount, 1);
  sync.update(update('a', 'failed'), true);
  await clock.advance(11_000);
  assert.deepEqual(sent(), ['a failed']);
});

test('the first retry after an error comes soon, and later retries back off', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  const away = Array.from({ length: 6 }, () => new AppError('unavailable', 'No cluster leader'));
  server.failures.set('Node.UpdateAlloc', [new AppError('unavailable', 'broken pipe')]);
  sync.update(update('a', 'running'), true);
  await clock.advance(1_100);
  assert.deepEqual(sent(), ['a running']);
  server.failures.set('Node.UpdateAlloc', away);
  sync.update(update('a', 'failed'), true);
  await clock.advance(15_000);
  assert.equal(sent().length, 1, 'five tries take at least 15.5 seconds');
  await clock.advance(30_000);
  assert.deepEqual(sent(), ['a running', 'a failed']);
});

test('an undeliverable update does not block the others', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  const call = server.rpc.call.bind(server.rpc);
  server.rpc.call = async (method, args, options) => {
    if (JSON.stringify(args).includes('"bad"'))
      throw new MsgpackEncodeError('TaskEvent.StartDelay: cannot encode number NaN as int64');
    return await call(method, args, options);
  };
  sync.update(update('bad', 'running'), true);
  sync.update(update('small', 'running'), true);
  await clock.advance(2);
  assert.deepEqual(sent(), ['small running']);
  assert.equal(sync.pendingCount, 0);
});

test('large updates are sent in separate calls', async (t) => {
  const { clock, server, sync } = await startSync(t);
  for (const id of ['a', 'b', 'c'])
    sync.update({ ...update(id, 'running'), ClientDescription: 'x'.repeat(200_000) }, true);
  await clock.advance(5);
  assert.deepEqual(server.batches, [2, 1]);
});

test('nothing is sent before the node is registered', async (t) => {
  const gate = Promise.withResolvers<void>();
  const { clock, sync, sent } = await startSync(t, () => gate.promise);
  sync.update(update('a', 'running'), true);
  await clock.advance(60_000);
  assert.deepEqual(sent(), []);
  gate.resolve();
  await clock.advance(1);
  assert.deepEqual(sent(), ['a running']);
});

test('an update that arrives during a send is sent after it', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  const gate = Promise.withResolvers<void>();
  const call = server.rpc.call.bind(server.rpc);
  let held = false;
  server.rpc.call = async (method, args, options) => {
    if (!held) {
      held = true;
      await gate.promise;
    }
    return await call(method, args, options);
  };
  sync.update(update('a', 'running'), true);
  await clock.advance(5);
  sync.update(update('a', 'complete'), true);
  await clock.advance(5);
  gate.resolve();
  await clock.advance(5);
  assert.deepEqual(sent(), ['a running', 'a complete']);
});

test('a call contains a bounded number of allocations', async (t) => {
  const { clock, server, sync } = await startSync(t);
  for (let i = 0; i < maxUpdatesPerCall + 10; i++) sync.update(update(`a${i}`, 'running'), true);
  await clock.advance(20);
  assert.deepEqual(server.batches, [maxUpdatesPerCall, 10]);
});

test('the final state of a collected allocation is delivered once the servers accept writes again', async (t) => {
  const { clock, server, sync, sent } = await startSync(t);
  server.failures.set('Node.UpdateAlloc', [new AppError('unavailable', 'the disk is full')]);
  sync.update(update('a', 'failed'), true);
  await clock.advance(10);
  sync.forget('a', { afterSending: true });
  await clock.advance(11_000);
  assert.deepEqual(sent(), ['a failed']);
  // The allocation has been forgotten, so the same state counts as new.
  sync.update(update('a', 'failed'), true);
  await clock.advance(10);
  assert.deepEqual(sent(), ['a failed', 'a failed']);
});

test('a removed allocation is no longer reported', async (t) => {
  const { clock, sync, sent } = await startSync(t);
  sync.update(update('a', 'running'), false);
  sync.forget('a');
  await clock.advance(syncTickMs * 2);
  assert.deepEqual(sent(), []);
});

async function startWatcher(t: TestContext) {
  const clock = new VirtualClock();
  const server = new FakeNodeServer();
  const applied: AllocChanges[] = [];
  const here = new Map<string, number>();
  let forgotten = 0;
  let rewound = 0;
  const watcher = new AllocWatcher(
    { region: 'global', nodeId: 'n', secretId: 's', devMode: false },
    {
      rpc: server.rpc,
      clock,
      random: seededRandom(1),
      log: nullLogger,
      registered: async () => {},
      onForgotten: () => {
        forgotten += 1;
      },
      onRewound: () => {
        rewound += 1;
      },
      indexes: () => here,
      apply: (changes) => {
        applied.push(changes);
        for (const id of changes.diff.removed) here.delete(id);
        for (const [id, alloc] of changes.allocs) here.set(id, alloc.AllocModifyIndex);
      },
    },
  );
  t.after(() => watcher.stop());
  return { clock, server, watcher, applied, here, forgotten: () => forgotten, rewound: () => rewound };
}

test('new, changed and removed allocations arrive without delay', async (t) => {
  const { clock, server, watcher, applied } = await startWatcher(t);
  const alloc = mockAlloc();
  await watcher.start();
  await clock.advance(1);
  server.put(alloc);
  await clock.advance(1);
  assert.deepEqual(applied.at(-1)?.diff.added, [alloc.ID]);
  assert.equal(applied.at(-1)?.allocs.get(alloc.ID)?.JobID, alloc.JobID);
  server.stop(alloc.ID);
  await clock.advance(1);
  assert.deepEqual(applied.at(-1)?.diff.updated, [alloc.ID]);
  assert.equal(applied.at(-1)?.allocs.get(alloc.ID)?.DesiredStatus, 'stop');
  server.forget(alloc.ID);
  await clock.advance(1);
  assert.deepEqual(applied.at(-1)?.diff.removed, [alloc.ID]);
});

test('everything is reported again to servers that were restored to an earlier state', async (t) => {
  const { clock, server, watcher, here, rewound } = await startWatcher(t);
  const alloc = mockAlloc();
  server.put(alloc);
  await watcher.start();
  await clock.advance(1);
  const index = here.get(alloc.ID) ?? 0;
  assert.ok(index > 1);
  server.put(mockAlloc());
  await clock.advance(1);
  assert.equal(rewound(), 0);
  server.restore([{ ...alloc, AllocModifyIndex: index }], index);
  await clock.advance(1);
  assert.equal(rewound(), 1, 'an earlier index');
  assert.deepEqual([...here.keys()], [alloc.ID]);
  await clock.advance(1);
  server.restore([{ ...alloc, AllocModifyIndex: index }], index);
  await clock.advance(1);
  assert.equal(rewound(), 2, 'the same index');
  await clock.advance(200_000);
  server.restore([{ ...alloc, AllocModifyIndex: index }], index);
  await clock.advance(1);
  assert.equal(rewound(), 3, 'the same index, late in a blocking query');
});

test('a restore to a higher index is detected once, from its older allocations', async (t) => {
  const { clock, server, watcher, here, rewound } = await startWatcher(t);
  const alloc = mockAlloc();
  server.put(alloc);
  await watcher.start();
  await clock.advance(1);
  const index = here.get(alloc.ID) ?? 0;
  server.stop(alloc.ID);
  await clock.advance(1);
  server.restore([{ ...alloc, AllocModifyIndex: index }], index + 10);
  await clock.advance(1);
  assert.equal(rewound(), 1);
  assert.equal(here.get(alloc.ID), index);
  server.put(mockAlloc());
  await clock.advance(1);
  assert.equal(rewound(), 1);
  assert.equal(here.size, 2);
});

test('the first query goes to the leader, so that a stale response stops no allocation', async (t) => {
  const { clock, server, watcher } = await startWatcher(t);
  server.put(mockAlloc());
  await watcher.start();
  await clock.advance(1);
  const lists = server.rpc.calls.filter((call) => call.method === Node_GetClientAllocs.name);
  assert.deepEqual(
    lists.map((call) => [call.args['AllowStale'], call.args['MinQueryIndex']]),
    [
      [false, 0],
      [true, 2],
    ],
  );
  assert.equal(server.rpc.last(Alloc_GetAllocs)['MinQueryIndex'], 1);
});

test('an allocation that is listed but cannot be fetched yet is requested again', async (t) => {
  const { clock, server, watcher, applied } = await startWatcher(t);
  const alloc = mockAlloc();
  let misses = 1;
  const call = server.rpc.call.bind(server.rpc);
  server.rpc.call = async (method, args, options) => {
    const reply = await call(method, args, options);
    if (method.name !== Alloc_GetAllocs.name || misses-- <= 0) return reply;
    return make(method.reply, {}) as never;
  };
  server.put(alloc);
  await watcher.start();
  await clock.advance(1_000);
  assert.equal(applied.length, 0, 'nothing half is applied');
  await clock.advance(4_000);
  assert.deepEqual(applied.at(-1)?.diff.added, [alloc.ID]);
});

test('after an error the list is requested again within a second, and a rejected node re-registers', async (t) => {
  const { clock, server, watcher, applied, forgotten } = await startWatcher(t);
  server.failures.set('Node.GetClientAllocs', [
    new AppError('internal', 'boom'),
    new AppError('invalid', 'node secret ID does not match'),
  ]);
  server.put(mockAlloc());
  await watcher.start();
  await clock.advance(499);
  assert.equal(applied.length, 0);
  await clock.advance(3_000);
  assert.equal(forgotten(), 1);
  assert.equal(applied.length, 1);
});

test('a reply beyond the message limits is fetched in parts, and one undecodable allocation blocks no other', async (t) => {
  const { clock, server, watcher, applied } = await startWatcher(t);
  const ids = [...'abcdefg'];
  const call = server.rpc.call.bind(server.rpc);
  server.rpc.call = async (method, args, options) => {
    const { AllocIDs = [] } = args as { readonly AllocIDs?: readonly string[] };
    if (AllocIDs.length > 2 || AllocIDs.includes('c')) throw new MsgpackError(0, 'message is too large');
    return await call(method, args, options);
  };
  for (const ID of ids) server.put(mockAlloc({ ID }));
  await watcher.start();
  await clock.advance(100);
  assert.deepEqual(applied.at(-1)?.diff.added.toSorted(), [...'abdefg']);
});

test('huge task states are reported with their last and failing events only, and small ones whole', () => {
  const event = (Type: string, FailsTask = false) =>
    make(TaskEvent, { Type, FailsTask, DisplayMessage: 'x'.repeat(8_000), DriverError: 'x'.repeat(8_000) });
  const Events = [event('Received'), event('Driver Failure', true), event('Killing'), event('Killed')];
  const state = make(TaskState, { State: 'dead', Failed: true, Events });
  const small = { web: state };
  assert.equal(fitTaskStates(small), small);
  const fitted = fitTaskStates(Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`t${i}`, state])));
  assert.ok(JSON.stringify(fitted).length < 256 * 1024);
  assert.equal(fitted['t99']?.Failed, true);
  assert.deepEqual(
    fitted['t99']?.Events?.map(({ Type }) => Type),
    ['Driver Failure', 'Killed'],
  );
});
