// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '#testing';
import { JumpTolerantClock } from './jump-tolerant-clock.ts';

const minute = 60_000;
const year = 365 * 24 * 60 * minute;

/** A machine whose wall clock can be set, and which can sleep. */
class Machine extends VirtualClock {
  stepMs = 0;
  sleptMs = 0;
  bootedMs = 100 * minute;
  override nowMs(): number {
    return super.nowMs() + this.stepMs + this.sleptMs;
  }
  readonly jumps: number[] = [];
  readonly clock: JumpTolerantClock;
  readonly startMs: number;

  constructor() {
    super();
    this.startMs = super.monotonicMs();
    this.clock = new JumpTolerantClock({
      clock: this,
      uptimeMs: () => this.monotonicMs() - this.startMs + this.sleptMs + this.bootedMs,
      onJump: (stepMs) => this.jumps.push(stepMs),
    });
  }
  get lateMs(): number {
    return this.clock.nowMs() - this.monotonicMs();
  }
}

test('a temporary clock jump of two years is ignored', async () => {
  const machine = new Machine();
  for (const stepMs of [2 * year, -2 * year]) {
    machine.stepMs = stepMs;
    assert.equal(machine.lateMs, 0);
    assert.equal(machine.clock.hasPendingJump, true);
    await machine.advance(4 * minute);
    assert.equal(machine.lateMs, 0);
    assert.equal(machine.clock.nowIso(), new Date(machine.monotonicMs()).toISOString());
  }
  machine.stepMs = 0;
  assert.equal(machine.lateMs, 0);
  assert.equal(machine.clock.hasPendingJump, false);
  assert.deepEqual(machine.jumps, [2 * year, -2 * year], 'each is told once');
});

test('a clock jump that persists is accepted', async () => {
  const machine = new Machine();
  machine.stepMs = year;
  assert.equal(machine.lateMs, 0);
  await machine.advance(5 * minute);
  assert.equal(machine.lateMs, year);
  assert.equal(machine.clock.nowNs() / 1e6, machine.monotonicMs() + year);
  assert.equal(machine.clock.hasPendingJump, false);
});

test('small steps, a suspend and the first clock adjustment after boot apply immediately', async () => {
  const machine = new Machine();
  machine.stepMs = -2_000;
  assert.equal(machine.lateMs, -2_000);
  assert.equal(machine.clock.nowNs() / 1e6, machine.monotonicMs() - 2_000);
  machine.sleptMs = 600 * minute;
  assert.equal(machine.lateMs, 600 * minute - 2_000);
  machine.stepMs = year;
  assert.equal(machine.lateMs, 600 * minute - 2_000, 'it did not sleep again');

  const young = new Machine();
  young.bootedMs = minute;
  young.stepMs = year;
  assert.equal(young.lateMs, year);
  assert.deepEqual(young.jumps, []);
});
