// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { readdir, readlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { test } from 'node:test';
import { scheduler } from 'node:timers/promises';
import { LogConfig, make } from '@serai/api';
import { type Clock, nullLogger } from '#base';
import { until, VirtualClock } from '#testing';
import type { TaskPaths } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { LogCollector } from './log-collector.ts';

function frame(line: string): Buffer {
  const head = Buffer.from([1, 0, 0, 0, 0, 0, 0, line.length]);
  return Buffer.concat([head, Buffer.from(line)]);
}

const first = frame('2026-01-02T03:04:05.000000001Z first\n');
const last = frame('2026-01-02T03:04:05.000000002Z last');
const docker = async (): Promise<unknown> => ({ isPodman: false });

for (const [name, sent] of Object.entries({ nothing: [], 'a part': [first], all: [first, last] }))
  test(`output is logged exactly once when a followed container exits after ${name} of it was streamed`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const followed = new PassThrough();
    const opened = Promise.withResolvers<void>();
    const answers: Readable[] = [followed, Readable.from([first, last])];
    const open = async (): Promise<unknown> => {
      opened.resolve();
      return answers.shift();
    };
    const paths = { logDir: directory, stateDir: directory } as TaskPaths;
    const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 });
    const collector = new LogCollector(
      { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
      {
        engine: { open, info: docker } as unknown as EngineClient,
        clock: new VirtualClock(),
        log: nullLogger,
      },
    );
    await collector.prepare();
    collector.start();
    await opened.promise;
    const finished = collector.finish();
    followed.end(Buffer.concat(sent));
    await finished;
    assert.equal(readFileSync(join(directory, 'web.stdout.0'), 'utf8'), 'first\nlast');
  });

test('no output is lost when Podman drops lines from the followed stream before it reports the exit', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const container = spawn('sleep', ['600']);
  t.after(() => container.kill());
  const all = ['a', 'b', 'c', 'd'].map((text) => frame(`2026-01-02T03:04:05.000000001Z ${text}\n`));
  const streamed = Promise.withResolvers<void>();
  async function* followed(): AsyncGenerator<Buffer | undefined> {
    try {
      yield all[0];
      container.kill();
      await once(container, 'exit');
      yield all[2];
    } finally {
      streamed.resolve();
    }
  }
  const engine = {
    open: async (_method: string, _path: string, call: { query: { follow: number } }) =>
      call.query.follow ? followed() : Readable.from(all),
    info: async () => ({ isPodman: true }),
    read: async () => ({ State: { Pid: container.pid } }),
  } as unknown as EngineClient;
  const paths = { logDir: directory, stateDir: directory } as TaskPaths;
  const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 });
  const collector = new LogCollector(
    { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
    { engine, clock: new VirtualClock(), log: nullLogger },
  );
  await collector.prepare();
  collector.start();
  await streamed.promise;
  assert.equal(await collector.finish(), undefined);
  assert.equal(readFileSync(join(directory, 'web.stdout.0'), 'utf8'), 'a\nb\nc\nd\n');
});

for (const when of ['while it is collected', 'while no agent runs'])
  test(`a task that replaces its log directory ${when} still ends, with the reason`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const logDir = join(directory, 'alloc', 'logs');
    mkdirSync(logDir, { recursive: true });
    const paths = { logDir, stateDir: directory } as TaskPaths;
    const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 });
    const engine = { open: async () => Readable.from([first]), info: docker } as unknown as EngineClient;
    const after = (_ms: number, run: () => void) => {
      const immediate = setImmediate(run);
      return { cancel: () => clearImmediate(immediate) };
    };
    const collector = new LogCollector(
      { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
      { engine, clock: { after } as unknown as Clock, log: nullLogger },
    );
    const isCollected = when === 'while it is collected';
    if (isCollected) await collector.prepare();
    renameSync(logDir, `${logDir}2`);
    symlinkSync('/nowhere', logDir);
    if (isCollected) collector.start();
    else await collector.resume();
    assert.match((await collector.finish()) ?? '', /logs/);
  });

test('no file stays open when the container fails to start while its log files are being opened', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const paths = { logDir: directory, stateDir: directory } as TaskPaths;
  const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 });
  const collector = new LogCollector(
    { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
    { engine: {} as EngineClient, clock: new VirtualClock(), log: nullLogger },
  );
  await Promise.all([collector.prepare(), collector.abandon()]);
  const descriptors = await readdir('/proc/self/fd');
  const open = await Promise.all(descriptors.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => '')));
  assert.deepEqual(
    open.filter((path) => path.includes(basename(directory))),
    [],
  );
});

test('a collector stops without waiting for its next attempt to reach the daemon', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const paths = { logDir: directory, stateDir: directory } as TaskPaths;
  const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 1 });
  const engine = { info: () => Promise.reject(new Error('down')) } as unknown as EngineClient;
  const clock = new VirtualClock();
  const collector = new LogCollector(
    { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
    { engine, clock, log: nullLogger },
  );
  await collector.resume();
  await clock.waitForTimers();
  let hasStopped = false;
  void collector.abandon().then(() => {
    hasStopped = true;
  });
  // The virtual clock stands still, so the pause before the next attempt never ends.
  await until(() => hasStopped);
});

// maxContainerLogRate, maxContainerLogBurst
test('a flood pauses the copying after a million lines, and a notice marks what Docker discards meanwhile', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-output-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const chunk = Buffer.concat(
    Array.from({ length: 20_000 }, () => frame('2026-01-02T03:04:05.000000001Z x\n')),
  );
  const sent = { chunks: 0, streams: 0 };
  function* flood(): Generator<Buffer> {
    for (;;) {
      sent.chunks += 1;
      yield chunk;
    }
  }
  const open = async (): Promise<unknown> =>
    sent.streams++ === 0 ? flood() : [frame('2026-01-02T03:04:09.000000001Z crash\n')];
  const paths = { logDir: directory, stateDir: directory } as TaskPaths;
  const logs = make(LogConfig, { MaxFiles: 1, MaxFileSizeMB: 10 });
  const clock = new VirtualClock();
  const collector = new LogCollector(
    { containerId: 'c', tty: false, task: { taskName: 'web', paths, logs } },
    { engine: { open, info: docker } as unknown as EngineClient, clock, log: nullLogger },
  );
  await collector.prepare();
  collector.start();
  // The checkpoint's timer, and the pause.
  while (clock.pendingTimers < 2) await scheduler.yield();
  assert.equal(sent.chunks, 52);
  await collector.finish();
  assert.ok(readFileSync(join(directory, 'web.stdout.0'), 'utf8').endsWith('x\ncrash\n'));
  assert.match(readFileSync(join(directory, 'web.stderr.0'), 'utf8'), /^\[serai\] Lines are missing here/);
});
