// SPDX-License-Identifier: MPL-2.0
// Tests the process of a managed etcd, with a shell script in its place.

import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { until, VirtualClock } from '#testing';
import { managedFiles } from './etcd-arguments.ts';
import { EtcdProcess } from './etcd-process.ts';

const needsProc = { skip: process.platform !== 'linux' && 'needs /proc of Linux' };

test('etcd runs with GOGC=50, and its exit is noticed without polling', needsProc, async (t) => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'serai-etcd-process-'));
  const clock = new VirtualClock();
  const options = { directory: directory.path, outlivesAgent: true };
  const etcd = new EtcdProcess(options, { clock, log: nullLogger });
  const kill = (): void => {
    if (etcd.pid && etcd.alive) process.kill(etcd.pid, 'SIGKILL');
  };
  t.after(kill);
  await etcd.start('/bin/sh', ['-c', 'echo "GOGC=$GOGC"; exec sleep 300']);
  const output = (): string => readFileSync(join(directory.path, managedFiles.log), 'utf8');
  await until(() => output().endsWith('\n'));
  assert.equal(output(), 'GOGC=50\n');

  let hasEnded = false;
  void etcd.ended(t.signal).then(() => {
    hasEnded = true;
  });
  await clock.advance(0);
  assert.equal(hasEnded, false);
  kill();
  // The virtual clock stands still, so only the exit event can end the wait.
  await until(() => hasEnded);
  assert.equal(clock.pendingTimers, 0);
});
