// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { VirtualClock } from '#testing';
import { ChangeGate, HostChanges, maxUncheckedMs } from './host-changes.ts';

function setUp() {
  const clock = new VirtualClock();
  const changes = new HostChanges();
  const source = Promise.withResolvers<void>();
  const kernel = { report: (): void => {} };
  const watch = (onChange: () => void): Promise<void> => {
    kernel.report = onChange;
    return source.promise;
  };
  const following = changes.follow({ watch }, nullLogger, new AbortController().signal);
  const gate = new ChangeGate(changes, clock);
  const runsOfThree = async (): Promise<number> => {
    let runs = 0;
    for (let i = 0; i < 3; i++)
      await gate.run(async () => {
        runs++;
      });
    return runs;
  };
  return { clock, source, kernel, following, gate, runsOfThree };
}

test('a check runs once per burst of changes, and after a long time without any', async () => {
  const { clock, kernel, runsOfThree } = setUp();
  kernel.report();
  assert.deepEqual([await runsOfThree(), await runsOfThree()], [1, 0]);
  kernel.report();
  kernel.report();
  assert.equal(await runsOfThree(), 1);
  await clock.advance(maxUncheckedMs);
  assert.equal(await runsOfThree(), 1);
});

test('a check is repeated if it failed, or if the host changed while it ran', async () => {
  const { kernel, gate, runsOfThree } = setUp();
  kernel.report();
  await gate.run(async () => kernel.report());
  assert.equal(await runsOfThree(), 1);
  kernel.report();
  await assert.rejects(gate.run(() => Promise.reject(new Error('failed'))));
  assert.equal(await runsOfThree(), 1);
});

test('every check runs before events start, and after their source has failed', async () => {
  const { source, kernel, following, runsOfThree } = setUp();
  assert.equal(await runsOfThree(), 3);
  kernel.report();
  assert.equal(await runsOfThree(), 1);
  source.reject(new Error('killed'));
  await following;
  assert.equal(await runsOfThree(), 3);
});
