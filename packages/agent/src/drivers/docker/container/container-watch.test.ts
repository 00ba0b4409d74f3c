// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { responseError } from '../engine/engine-error.ts';
import { ContainerWatcher } from './container-watch.ts';

test('a container is inspected again if Podman fails while it removes the container', async () => {
  const statuses = [...Array(8).fill(500), 404];
  const delays: number[] = [];
  const engine = {
    info: () => new Promise(() => {}),
    read: async () => {
      throw responseError('inspecting', { status: statuses.shift() ?? 404, body: 'no such container' });
    },
  };
  const clock = { after: (ms: number, run: () => void) => delays.push(ms) && setImmediate(run) };
  const watcher = new ContainerWatcher({ engine, clock } as unknown as ConstructorParameters<
    typeof ContainerWatcher
  >[0]);
  const ended = watcher.add('a');
  await watcher.inspect('a');
  assert.match((await ended).error ?? '', /removed by another process/);
  assert.deepEqual(delays, [500, 1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
});

test('an exit is noticed although the open event stream does not report it', async () => {
  const State = { Running: true, Status: 'running', ExitCode: 0, OOMKilled: false };
  const engine = {
    info: async () => ({ isPodman: false }),
    open: async () => new PassThrough(),
    read: async () => ({ State: { ...State } }),
  };
  const repeated: (() => void)[] = [];
  const clock = { every: (_ms: number, run: () => void) => repeated.push(run) && { cancel() {} } };
  const watcher = new ContainerWatcher({ engine, clock } as unknown as ConstructorParameters<
    typeof ContainerWatcher
  >[0]);
  const ended = watcher.add('a');
  await watcher.ready();

  Object.assign(State, { Running: false, Status: 'exited', ExitCode: 3 });
  for (const run of repeated) run();
  assert.deepEqual(await Promise.race([ended, nextTurn('still running')]), { exitCode: 3, oomKilled: false });
});
