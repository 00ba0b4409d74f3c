// SPDX-License-Identifier: MPL-2.0
// Tests when a container's monitor uses the check repeater, and which of its results count.

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { make, second, TaskState } from '@serai/api';
import { Semaphore } from '#base';
import type { ExecSession } from '#drivers';
import { VirtualClock } from '#testing';
import { type CheckedContainer, ContainerMonitor } from './monitor.ts';
import { repeaterLifetimeMs } from './repeater.ts';

const intervalMs = 10_000;
const stepMs = 500;

/** A container whose check exits with `codes.engine` or `codes.repeater`, depending on which of them runs it. */
function fakeContainer(repeaterPath: string | undefined) {
  const codes = { engine: 0, repeater: 0 as number | 'dies' | 'hangs' };
  const events: string[] = [];
  const exec: CheckedContainer['exec'] = async ({ command }) => {
    const stdin = new PassThrough();
    const stdout = new PassThrough();
    const stderr = new PassThrough().end();
    const wait = async () => ({ exitCode: codes.engine, signal: 0, oomKilled: false });
    const session: ExecSession = { stdin, stdout, stderr, wait, resize() {}, kill() {} };
    if (command[0] !== repeaterPath) {
      events.push('engine');
      stdout.end();
      return session;
    }
    events.push('start');
    stdin.on('end', () => events.push('close'));
    stdin.on('data', () => {
      events.push('repeat');
      if (codes.repeater === 'dies') stdout.end();
      else if (codes.repeater !== 'hangs') stdout.write(Buffer.alloc(3_080).fill(codes.repeater, 0, 1));
    });
    return { ...session, kill: () => void events.push('kill') };
  };
  const container: CheckedContainer = {
    state: make(TaskState, {}),
    isRunning: true,
    exec,
    imageHealthcheck: async () => undefined,
    checkRepeater: async () => repeaterPath,
    daemonVerdict: async () => undefined,
    setHealthcheck() {},
    redact: (text) => text,
  };
  return { container, codes, events };
}

/** Returns the monitor of a container whose early probe and first regular probe have passed. */
async function healthy(Retries: number, { hasRepeater = true } = {}) {
  const clock = new VirtualClock();
  const { container, codes, events } = fakeContainer(hasRepeater ? '/repeat' : undefined);
  const timing = { Interval: intervalMs * 1e6, Timeout: second, Retries };
  const monitor = new ContainerMonitor(
    container,
    {
      settings: { command: ['/check'], timing, allowanceMs: 0 },
      startedMs: clock.nowMs(),
      stored: undefined,
    },
    { clock, slots: () => new Semaphore(1), isFrozen: () => false, onChange() {} },
  );
  void monitor.run(new AbortController().signal);
  /** Lets time pass, and returns what happened in the container. */
  const during = async (ms: number): Promise<string> => {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      await clock.advance(stepMs);
      await turn();
    }
    return events.splice(0).join(' ');
  };
  assert.equal(await during(1.5 * intervalMs), 'engine engine');
  return { monitor, codes, during };
}

test('a passing check runs in one repeater, which is replaced in time and ends with the monitor', async () => {
  const { monitor, during } = await healthy(2);
  assert.match(await during(repeaterLifetimeMs), /^start( repeat){30}$/);
  assert.deepEqual((await during(intervalMs)).split(' ').sort(), ['close', 'engine']);
  assert.equal(await during(intervalMs), 'start repeat');
  monitor.stop();
  assert.equal(await during(intervalMs), 'close');
});

test('the engine runs the checks of a container without a repeater', async () => {
  const { during } = await healthy(2, { hasRepeater: false });
  assert.equal(await during(2 * intervalMs), 'engine engine');
});

test('the engine runs a check of which one failure decides', async () => {
  const { during } = await healthy(1);
  assert.equal(await during(2 * intervalMs), 'engine engine');
});

test('a failure in the repeater counts once, and the engine runs the next checks', async () => {
  const { monitor, codes, during } = await healthy(2);
  await during(intervalMs);
  Object.assign(codes, { engine: 1, repeater: 1 });
  assert.deepEqual([await during(intervalMs), monitor.status], ['repeat close', 'healthy']);
  assert.deepEqual([await during(intervalMs), monitor.status], ['engine', 'unhealthy']);
});

test('a check that hangs in the repeater is killed at its timeout', async () => {
  const { monitor, codes, during } = await healthy(2);
  codes.repeater = 'hangs';
  assert.equal(await during(intervalMs), 'start repeat kill close');
  assert.deepEqual([monitor.status, monitor.output], ['healthy', 'Health check exceeded timeout (1s)']);
});

test('a container stays healthy if its repeater dies, or if its check only fails there', async () => {
  for (const repeater of ['dies', 1] as const) {
    const { monitor, codes, during } = await healthy(2);
    const { sinceMs } = monitor;
    codes.repeater = repeater;
    assert.match(await during(2 * intervalMs), /^start repeat (kill )?close engine engine$/);
    assert.deepEqual([monitor.status, monitor.sinceMs], ['healthy', sinceMs]);
  }
});
