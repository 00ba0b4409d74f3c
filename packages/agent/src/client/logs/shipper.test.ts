// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, utimesSync } from 'node:fs';
import { type AddressInfo, createServer as createTcpServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Allocation, make } from '@serai/api';
import {
  type Clock,
  Conditions,
  type Metrics,
  nullLogger,
  nullMetrics,
  OutboundError,
  systemClock,
} from '#base';
import { encodeLogTimes, logTimesPath } from '#supervisor';
import { advanceUntil, VirtualClock } from '#testing';
import { LogShipper } from './shipper.ts';
import { encodeSyslog, type ShippedLines } from './sink-formats.ts';
import { openLogSink, type SinkRefusal } from './sinks.ts';
import { currentLogsOf } from './stream-files.ts';

const labels = {
  namespace: 'shop',
  job: 'a"] b/\n',
  group: 'g',
  task: 't',
  alloc: '12345678-9',
  node: 'n',
};
const batch: ShippedLines = {
  labels,
  lines: [{ stream: 'stderr', timeUs: 1_000_042, text: 'é <0>1 forged' }],
};

async function eventually(holds: () => boolean): Promise<void> {
  const signal = AbortSignal.timeout(60_000);
  while (!holds()) await systemClock.sleep(5, signal);
}

function setUp(t: TestContext, overrides: Partial<ConstructorParameters<typeof LogShipper>[1]> = {}) {
  const root = mkdtempSync(join(tmpdir(), 'serai-ship-'));
  const runners = ['shop', 'blog'].map((Namespace) => {
    mkdirSync(join(root, Namespace, 'alloc/logs'), { recursive: true });
    const dir = { path: join(root, Namespace), taskPaths: () => ({ stateDir: join(root, Namespace) }) };
    return {
      id: Namespace,
      alloc: make(Allocation, { Namespace }),
      isOver: false,
      dir,
      tasks: new Map([
        ['app', 0],
        ['side', 0],
      ]),
    };
  });
  const receiver = {
    isUp: true,
    lines: [] as string[],
    timesUs: [] as number[],
    counts: new Map<string, number>(),
  };
  const metrics: Metrics = {
    ...nullMetrics,
    incr: (name, by = 1, { reason } = {}) => {
      const key = reason ?? name.slice('nomad.client.logs.'.length);
      receiver.counts.set(key, (receiver.counts.get(key) ?? 0) + by);
    },
  };
  const clock: Clock = Object.create(systemClock, {
    sleep: { value: (_: number, signal?: AbortSignal) => systemClock.sleep(5, signal) },
  });
  const send = async ({ lines }: ShippedLines): Promise<undefined> => {
    if (!receiver.isUp) throw new Error('down');
    receiver.lines.push(...lines.map(({ text }) => text));
    receiver.timesUs.push(...lines.map(({ timeUs }) => timeUs));
  };
  let stop = async (): Promise<void> => {};
  const restart = async (): Promise<LogShipper> => {
    await stop();
    const shipper = new LogShipper(
      { name: 'test', path: join(root, 'cursors'), namespaces: ['shop'] },
      {
        sink: { send, close: () => {} },
        clock,
        log: nullLogger,
        metrics,
        conditions: new Conditions(clock),
        node: () => ({ Name: 'n' }),
        runners: () => runners,
        logsOf: (runner) => currentLogsOf(runner, ''),
        ...overrides,
      },
    );
    const stopping = new AbortController();
    const running = shipper.run(stopping.signal).catch(() => {});
    stop = async () => {
      stopping.abort();
      await running;
    };
    return shipper;
  };
  t.after(async () => {
    await stop();
    rmSync(root, { recursive: true });
  });
  const file = (index: number, namespace = 'shop'): string =>
    join(root, namespace, `alloc/logs/app.stdout.${index}`);
  return { runners, receiver, restart, file };
}

test('whole lines of the chosen namespaces are shipped once, across an outage, a rotation and a restart', async (t) => {
  const { receiver, restart, file } = setUp(t);
  receiver.isUp = false;
  appendFileSync(file(0, 'blog'), 'other tenant\n');
  appendFileSync(file(0), 'one\n');
  await restart();
  await eventually(() => receiver.counts.has('sink_errors'));
  receiver.isUp = true;
  await eventually(() => receiver.lines.length === 1);
  appendFileSync(file(0), 'two\nthr');
  await eventually(() => receiver.lines.length >= 2);
  appendFileSync(file(0), 'ee\n');
  await restart();
  appendFileSync(file(1), 'four\n');
  await eventually(() => receiver.lines.includes('four'));
  assert.deepEqual(receiver.lines, ['one', 'two', 'three', 'four']);
  assert.deepEqual([...receiver.counts.keys()], ['sink_errors', 'shipped_lines']);
});

test('output that is rotated away or collected while the receiver is down counts as dropped, once', async (t) => {
  const { runners, receiver, restart, file } = setUp(t);
  receiver.isUp = false;
  appendFileSync(file(2), 'unsent\n');
  const shipper = await restart();
  await eventually(() => (receiver.counts.get('sink_errors') ?? 0) > 1);
  for (const runner of runners) await shipper.release(runner);
  assert.deepEqual([receiver.counts.get('rotated'), receiver.counts.get('collected')], [20 * 2 ** 20, 7]);
});

test('names and output cannot break out of a syslog message', () => {
  const message = String.raw`<11>1 1970-01-01T00:00:01.000042Z n shop.a___b__ 12345678 stderr [serai@32473 namespace="shop" job="a\"\] b/ " group="g" task="t" alloc="12345678-9" node="n" stream="stderr"] é <0>1 forged`;
  assert.equal(encodeSyslog(batch), `${message.length + 1} ${message}`);
});

test('a syslog batch is not shipped if the receiver closes a new connection after reading it', async (t) => {
  let connections = 0;
  const server = createTcpServer((socket) => {
    if (connections++ === 0) socket.once('data', () => socket.end());
    else socket.resume();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const sink = openLogSink(
    { type: 'syslog', address, caFile: '', authorization: null, namespaces: [] },
    systemClock,
  );
  t.after(() => {
    sink.close();
    server.close();
  });
  await assert.rejects(sink.send(batch, t.signal), /closed a new connection/);
  for (const _ of [1, 2]) assert.equal(await sink.send(batch, t.signal), undefined);
  assert.equal(connections, 2);
});

test('each line has a later time than the one before, across batches, files and a restart', async (t) => {
  const { receiver, restart, file } = setUp(t);
  const append = (index: number, count: number): void => {
    appendFileSync(file(index), 'payment failed\n'.repeat(count));
    utimesSync(file(index), 1_000, 1_000);
  };
  append(0, 2_500);
  await restart();
  await eventually(() => receiver.lines.length === 2_500);
  await restart();
  append(1, 10);
  await eventually(() => receiver.lines.length === 2_510);
  assert.equal(receiver.timesUs[0], 1e9);
  assert.ok(receiver.timesUs.every((timeUs, at) => timeUs > (receiver.timesUs[at - 1] ?? 0)));
});

test("a sink's Retry-After is honored, and its outage and its rejections need attention while they last", async (t) => {
  const clock = new VirtualClock();
  const conditions = new Conditions(clock);
  const attemptsMs: number[] = [];
  const send = async (): Promise<SinkRefusal> => {
    if (attemptsMs.push(clock.monotonicMs()) > 2) return { lines: 1, reason: 'too old' };
    throw new OutboundError('busy', { reason: '', isTemporary: true, retryAfterMs: 120_000 });
  };
  const { restart, file } = setUp(t, { clock, conditions, sink: { send, close: () => {} } });
  const reported = (): string => conditions.list.map(({ what }) => what).join();
  const pass = async (ms: number): Promise<void> => {
    // The shipper has one timer, and only while it sleeps or sends.
    await eventually(() => clock.pendingTimers === 1);
    await clock.advance(ms);
  };
  appendFileSync(file(0), 'one\n');
  await restart();
  await eventually(() => attemptsMs.length === 1);
  assert.equal(reported(), '');
  await pass(120_000);
  await eventually(() => reported() === 'log sink test fails: busy');
  assert.equal((attemptsMs[1] ?? 0) - (attemptsMs[0] ?? 0), 120_000);
  await pass(120_000);
  await eventually(() => reported() === 'log sink test rejects lines, which are lost: too old');
  await pass(15 * 60_000);
  await eventually(() => reported() === '');
});

test('a shipped chunk has at most 64 KiB, so a longer line is split', async (t) => {
  const { receiver, restart, file } = setUp(t);
  appendFileSync(file(0), `${'x'.repeat(65_535)}\n${'y'.repeat(65_537)}\nend\n`);
  await restart();
  await eventually(() => receiver.lines.includes('end'));
  assert.deepEqual(
    receiver.lines.map(({ length }) => length),
    [65_535, 65_536, 1, 3],
  );
});

test('a batch is aborted and sent again if the log sink exceeds the timeout', async (t) => {
  const clock = new VirtualClock();
  const attempts: { lines: readonly string[]; signal: AbortSignal }[] = [];
  const send = async ({ lines }: ShippedLines, signal: AbortSignal): Promise<undefined> => {
    attempts.push({ lines: lines.map(({ text }) => text), signal });
    await once(signal, 'abort');
    throw new Error('aborted');
  };
  const { restart, file } = setUp(t, { clock, sink: { send, close: () => {} } });
  appendFileSync(file(0), 'one\n');
  await restart();
  await eventually(() => attempts.length === 1);
  await clock.advance(29_999);
  assert.equal(attempts[0]?.signal.aborted, false);
  await clock.advance(1);
  assert.equal(attempts[0]?.signal.aborted, true);
  await advanceUntil(clock, () => attempts.length === 2, { stepMs: 100 });
  assert.deepEqual(attempts[1]?.lines, ['one']);
});

test('lines that are rotated away before a working sink got them need attention', async (t) => {
  const conditions = new Conditions(systemClock);
  const { receiver, restart, file } = setUp(t, { conditions });
  // What was rotated away before the sink was added is no loss.
  appendFileSync(file(1), 'one\n');
  await restart();
  await eventually(() => receiver.lines.includes('one'));
  assert.equal(conditions.list.length, 0);
  rmSync(file(1));
  appendFileSync(file(3), 'three\n');
  await eventually(() => receiver.lines.includes('three'));
  assert.match(conditions.list[0]?.what ?? '', /^log sink test fell behind/);
});

test('a file that was rotated a line before its limit, and shipped whole, is no loss', async (t) => {
  const conditions = new Conditions(systemClock);
  const { receiver, restart, file } = setUp(t, { conditions });
  appendFileSync(file(0), `${`${'x'.repeat(64 * 1024 - 1)}\n`.repeat(159)}last\n`);
  await restart();
  await eventually(() => receiver.lines.includes('last'));
  rmSync(file(0));
  appendFileSync(file(1), 'next\n');
  await eventually(() => receiver.lines.includes('next'));
  assert.deepEqual(conditions.list, []);
});

test('a task with a backlog ships several batches in a row, but does not starve the others', async (t) => {
  const { receiver, restart, file } = setUp(t);
  appendFileSync(file(0), `${'x'.repeat(64 * 1024 - 1)}\n`.repeat(20));
  appendFileSync(file(0).replace('app.', 'side.'), 'quiet\n');
  utimesSync(file(0), Date.now() / 1_000 - 1, Date.now() / 1_000 - 1);
  await restart();
  await eventually(() => receiver.lines.length === 21);
  assert.equal(receiver.lines.indexOf('quiet'), 8);
});

test("after an outage, an allocation's old lines are shipped before its new ones", async (t) => {
  const { receiver, restart, file } = setUp(t);
  const stderr = file(0).replace('app.stdout', 'side.stderr');
  appendFileSync(file(0), 'new\n');
  appendFileSync(stderr, 'old\n'.repeat(2_500));
  utimesSync(stderr, Date.now() / 1_000 - 7_200, Date.now() / 1_000 - 7_200);
  await restart();
  await eventually(() => receiver.lines.length === 2_501);
  assert.equal(receiver.lines.indexOf('new'), 2_500);
});

test("a task's stdout and stderr are shipped in the order and with the times of their writing", async (t) => {
  const { runners, receiver, restart, file } = setUp(t);
  const written = Array.from({ length: 3_000 }, (_, at) => ({
    type: at % 700 === 5 ? 'stderr' : 'stdout',
    text: String(at).padStart(99, '0'),
    timeUs: 1e15 + at * 50,
  }));
  for (const [type, lines = []] of Object.entries(Object.groupBy(written, (line) => line.type))) {
    appendFileSync(file(0).replace('stdout', type), lines.map(({ text }) => `${text}\n`).join(''));
    const times = lines.map(({ timeUs }, at) => ({ timeUs, offset: at * 100 }));
    appendFileSync(logTimesPath(runners[0]?.dir.path ?? '', type, 0), encodeLogTimes(times));
  }
  await restart();
  await eventually(() => receiver.lines.length === written.length);
  assert.deepEqual(
    receiver.lines,
    written.map(({ text }) => text),
  );
  assert.deepEqual(
    receiver.timesUs,
    written.map(({ timeUs }) => timeUs),
  );
});
