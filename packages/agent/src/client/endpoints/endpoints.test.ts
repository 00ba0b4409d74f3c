// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { appendFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  Allocations_GarbageCollect,
  Allocations_GarbageCollectAll,
  Allocations_Restart,
  Allocations_Signal,
  Allocations_Stats,
  ClientStats_Stats,
  FileSystem_List,
  FileSystem_Logs,
  FileSystem_Stat,
  FileSystem_Stream,
  make,
  type RequestOf,
  type RpcMethod,
  type StreamErrWrapper,
  type StreamMethod,
} from '@serai/api';
import { AppError, nullLogger } from '#base';
import { LocalCaller, type RpcStream } from '#rpc';
import { ClientHarness, fakeAlloc, fakeTask } from '#testing';
import { AllocFiles } from '../files/alloc-files.ts';

async function setUp(t: TestContext, tasks = [fakeTask('web')]) {
  const bench = await ClientHarness.create(t);
  const alloc = fakeAlloc(tasks);
  bench.server.put(alloc);
  await bench.untilStatus(alloc.ID, 'running');
  const caller = new LocalCaller({}, { router: bench.router, clock: bench.clock, log: nullLogger });
  t.after(() => caller.stop());
  const call = <M extends RpcMethod>(method: M, args: Partial<RequestOf<M>>) =>
    caller.call(method, make(method.request, args) as RequestOf<M>);
  const stream = (method: StreamMethod, args: Record<string, unknown>) => caller.stream(method, args);
  return { bench, alloc, call, stream, dir: join(bench.dir, 'alloc', alloc.ID) };
}

const hasCode = (code: string, text: RegExp) => (error: unknown) =>
  error instanceof AppError && error.code === code && text.test(error.message);

/** Returns the frames as strings, with an error frame as `code: message`. */
async function texts(stream: RpcStream): Promise<string[]> {
  const out: string[] = [];
  for await (const frame of stream.frames()) {
    const { Error: failure, Payload } = frame as StreamErrWrapper;
    out.push(failure ? `${failure.Code}: ${failure.Message}` : Buffer.from(Payload ?? []).toString());
  }
  return out;
}

test('one task or all running tasks can be restarted, and an unknown task is reported', async (t) => {
  const { bench, alloc, call } = await setUp(t, [fakeTask('web'), fakeTask('side')]);
  await bench.until(() => bench.tasks.has('side'));
  const started = await bench.settle(
    call(Allocations_Restart, { AllocID: alloc.ID, TaskName: 'web' }).then(() =>
      bench.tasks.names().filter((name) => name === 'web'),
    ),
  );
  assert.equal(started.length, 2, 'the reply waits for the new process');
  await bench.until(
    () => bench.events(alloc.ID, 'web').at(-1) === 'Started' && bench.state(alloc.ID, 'web').Restarts > 0,
  );
  assert.deepEqual(bench.tasks.of('side').stopped, undefined);
  assert.deepEqual(bench.events(alloc.ID, 'web').slice(-4), [
    'Restart Signaled',
    'Terminated',
    'Restarting',
    'Started',
  ]);
  assert.equal(bench.state(alloc.ID, 'web').Restarts, 1);
  await bench.settle(call(Allocations_Restart, { AllocID: alloc.ID }));
  await bench.until(() => bench.tasks.started.length === 5);
  await assert.rejects(
    call(Allocations_Restart, { AllocID: alloc.ID, TaskName: 'nope' }),
    hasCode('invalid', /Could not find task runner for task: nope/),
  );
  await assert.rejects(
    call(Allocations_Restart, { AllocID: alloc.ID, TaskName: 'web', AllTasks: true }),
    hasCode('invalid', /cannot restart all/),
  );
});

test('a restart names the tasks that are still stopping when its wait ends', async (t) => {
  const { bench, alloc, call } = await setUp(t, [fakeTask('web', { ShutdownDelay: 60e9 })]);
  const reply = call(Allocations_Restart, { AllocID: alloc.ID });
  await bench.pass(21_000);
  assert.deepEqual((await reply).Pending, ['web']);
});

test('restarting all tasks reruns the allocation in lifecycle order', async (t) => {
  const init = fakeTask('init', { Lifecycle: { Hook: 'prestart', Sidecar: false } });
  const { bench, alloc, call } = await setUp(t, [init, fakeTask('web')]);
  await bench.until(() => bench.tasks.has('init'));
  bench.tasks.exit('init', 0);
  await bench.until(() => bench.tasks.has('web'));
  await bench.pass(300);
  await call(Allocations_Restart, { AllocID: alloc.ID, AllTasks: true });
  await bench.until(() => bench.tasks.started.length === 3);
  await bench.pass(100);
  assert.deepEqual(bench.tasks.names(), ['init', 'web', 'init'], 'main waits for prestart again');
  bench.tasks.exit('init', 0);
  await bench.until(() => bench.tasks.started.length === 4);
  assert.equal(bench.tasks.names().at(-1), 'web');
});

test('a signal can be sent to one task or all, and a task that is not running is an error', async (t) => {
  const { bench, alloc, call } = await setUp(t);
  await call(Allocations_Signal, { AllocID: alloc.ID, Task: 'web', Signal: 'SIGHUP' });
  await call(Allocations_Signal, { AllocID: alloc.ID, Signal: 'SIGUSR1' });
  assert.deepEqual(bench.tasks.of('web').signals, ['SIGHUP', 'SIGUSR1']);
  bench.tasks.exit('web', 0);
  await bench.until(() => bench.state(alloc.ID, 'web').State === 'dead');
  await assert.rejects(
    call(Allocations_Signal, { AllocID: alloc.ID, Task: 'web', Signal: 'SIGHUP' }),
    hasCode('invalid', /Task not running/),
  );
  await assert.rejects(
    call(Allocations_Signal, { AllocID: alloc.ID }),
    hasCode('invalid', /must provide a signal/),
  );
});

test('allocation and host statistics are returned', async (t) => {
  const { bench, alloc, call } = await setUp(t);
  const { Stats } = await call(Allocations_Stats, { AllocID: alloc.ID });
  assert.deepEqual(Object.keys(Stats?.Tasks ?? {}), ['web']);
  assert.ok(Stats?.ResourceUsage);
  const { HostStats } = await call(ClientStats_Stats, { NodeID: bench.client.nodeId });
  assert.equal(HostStats?.Memory?.Total, 25_165_824 * 1024);
  await assert.rejects(call(ClientStats_Stats, { NodeID: 'other' }), hasCode('not-found', /this is node/));
  const sampled = bench.metrics.totals().samples.map((sample) => `${sample.name} ${sample.count}`);
  assert.ok(sampled.includes('nomad.client.allocations.stats 1'));
  assert.ok(sampled.includes('nomad.client.client_stats.stats 2'), 'failures count, too');
});

test('only terminal allocations can be garbage collected', async (t) => {
  const { bench, alloc, call } = await setUp(t);
  await assert.rejects(
    call(Allocations_GarbageCollect, { AllocID: alloc.ID }),
    hasCode('invalid', /is still running/),
  );
  await call(Allocations_GarbageCollectAll, {});
  assert.equal(bench.client.allocationCount, 1);
  bench.tasks.exit('web', 1);
  await bench.untilStatus(alloc.ID, 'failed');
  await call(Allocations_GarbageCollectAll, { NodeID: bench.client.nodeId });
  assert.equal(bench.client.allocationCount, 0);
});

test('an unknown or unspecified allocation is reported as such', async (t) => {
  const { call, stream } = await setUp(t);
  for (const method of [
    Allocations_Restart,
    Allocations_Signal,
    Allocations_Stats,
    FileSystem_List,
    FileSystem_Stat,
  ]) {
    await assert.rejects(call(method, { AllocID: 'x' }), hasCode('not-found', /unknown allocation ID "x"/));
    await assert.rejects(call(method, {}), hasCode('invalid', /must provide a valid alloc id/));
  }
  assert.deepEqual(await texts(await stream(FileSystem_Logs, { AllocID: 'x' })), [
    '404: unknown allocation ID "x"',
  ]);
});

test('files are listed, described and read, with offset, limit and origin', async (t) => {
  const { alloc, call, stream, dir } = await setUp(t);
  await writeFile(join(dir, 'alloc/data/f'), '0123456789');
  const { Files } = await call(FileSystem_List, { AllocID: alloc.ID, Path: '/' });
  assert.deepEqual(
    Files?.map((file) => file.Name),
    ['alloc', 'web'],
  );
  const { Info } = await call(FileSystem_Stat, { AllocID: alloc.ID, Path: 'alloc/data/f' });
  assert.deepEqual([Info?.Size, Info?.IsDir], [10, false]);
  const read = async (args: Record<string, unknown>): Promise<string> =>
    (
      await texts(
        await stream(FileSystem_Stream, {
          AllocID: alloc.ID,
          Path: 'alloc/data/f',
          PlainText: true,
          ...args,
        }),
      )
    ).join('');
  assert.equal(await read({}), '0123456789');
  assert.equal(await read({ Offset: 3, Limit: 4 }), '3456');
  assert.equal(await read({ Origin: 'end', Offset: 2 }), '89');
  assert.equal(await read({ Offset: 100 }), '');
  assert.match(await read({ Origin: 'middle' }), /400: origin must be start or end/);
  assert.match(await read({ Path: '' }), /400: must provide a file path/);
  assert.match(await read({ Path: 'web/secrets/x' }), /403: Reading secret file prohibited/);
  assert.match(await read({ Path: '../../client/secret-id' }), /400: path .* must not contain/);
});

test('following a file sends data, then heartbeats while it is idle, then its end', async (t) => {
  const { bench, alloc, stream, dir } = await setUp(t);
  const path = join(dir, 'alloc/data/f');
  await writeFile(path, 'abc');
  const open = await stream(FileSystem_Stream, { AllocID: alloc.ID, Path: 'alloc/data/f', Follow: true });
  const all: string[] = [];
  const reading = (async () => {
    for await (const frame of open.frames()) {
      const { Payload } = frame as StreamErrWrapper;
      all.push(Buffer.from(Payload ?? []).toString());
    }
  })();
  // The disk is real, so advance the virtual clock until the file has been read.
  const until = async (seen: () => boolean): Promise<void> => {
    for (let i = 0; i < 500 && !seen(); i++) await bench.pass(100);
    assert.ok(seen(), all.join('\n'));
  };
  await until(() => all.includes('{}'));
  await appendFile(path, 'def');
  await until(() => all.some((frame) => frame.includes('ZGVm')));
  const { rm } = await import('node:fs/promises');
  await rm(path);
  await until(() => all.some((frame) => frame.includes('file deleted')));
  await reading;
  assert.equal(all[0], '{"Offset":3,"Data":"YWJj","File":"alloc/data/f"}');
  assert.ok(all.includes('{}'));
  assert.ok(all.includes('{"Offset":6,"Data":"ZGVm","File":"alloc/data/f"}'));
  assert.equal(all.at(-1), '{"Offset":6,"File":"alloc/data/f","FileEvent":"file deleted"}');
});

test('logs: invalid requests and a task that has not started are reported', async (t) => {
  const later = fakeTask('later', { Lifecycle: { Hook: 'poststop', Sidecar: false } });
  const { alloc, stream, dir } = await setUp(t, [fakeTask('web'), later]);
  const ask = async (args: Record<string, unknown>): Promise<string[]> =>
    await texts(
      await stream(FileSystem_Logs, {
        AllocID: alloc.ID,
        Task: 'web',
        LogType: 'stdout',
        PlainText: true,
        ...args,
      }),
    );
  assert.deepEqual(await ask({ Task: '' }), ['400: must provide task name']);
  assert.deepEqual(await ask({ LogType: 'x' }), ['400: must provide log type (stdout/stderr)']);
  assert.deepEqual(await ask({ Task: 'zzz' }), ['400: unknown task name "zzz"']);
  assert.deepEqual(await ask({ Task: 'later' }), ['404: task "later" not started yet. No logs available']);
  assert.deepEqual(await ask({}), []);
  await writeFile(join(dir, 'alloc/logs/web.stdout.0'), 'one\n');
  await writeFile(join(dir, 'alloc/logs/web.stdout.1'), 'two\n');
  assert.deepEqual(await ask({}), ['one\n', 'two\n']);
  assert.deepEqual(await ask({ Origin: 'end', Offset: 6 }), ['e\n', 'two\n']);
});

test('followed logs deliver new lines promptly and end when the reader disconnects', async (t) => {
  const { bench, alloc, stream, dir } = await setUp(t);
  const path = join(dir, 'alloc/logs/web.stdout.0');
  await writeFile(path, 'one\n');
  const open = await stream(FileSystem_Logs, {
    AllocID: alloc.ID,
    Task: 'web',
    LogType: 'stdout',
    Follow: true,
    PlainText: true,
  });
  const seen: string[] = [];
  const reading = (async () => {
    for await (const frame of open.frames())
      seen.push(Buffer.from((frame as StreamErrWrapper).Payload ?? []).toString());
  })();
  await bench.until(() => seen.length === 1);
  await appendFile(path, 'two\n');
  const beganMs = bench.clock.nowMs();
  await bench.until(() => seen.length === 2);
  assert.ok(bench.clock.nowMs() - beganMs <= 400);
  assert.deepEqual(seen, ['one\n', 'two\n']);
  open.close();
  await reading;
  // The file is no longer read. A leaked watcher or file handle would keep the test from exiting.
  await bench.pass(500);
});

test('a namespace is limited to its share of the file streams, and those that end free their slots', async (t) => {
  const { bench, alloc, stream } = await setUp(t);
  const gate = Promise.withResolvers<void>();
  t.mock.method(AllocFiles.prototype, 'open', async () => {
    await gate.promise;
    throw new AppError('not-found', 'the file is gone');
  });
  const read = async (): Promise<string> =>
    (await texts(await stream(FileSystem_Stream, { AllocID: alloc.ID, Path: 'alloc/data/f' }))).join();
  const share = 384;
  const reads = Array.from({ length: share + 1 }, read);
  await bench.clock.advance(0);
  gate.resolve();
  const outcomes = await Promise.all(reads);
  assert.equal(outcomes.filter((text) => text.includes('the file is gone')).length, share);
  assert.match(outcomes[share] ?? '', /^429: namespace "default" already uses its share .* file streams/);
  assert.match(await read(), /the file is gone/);
});
