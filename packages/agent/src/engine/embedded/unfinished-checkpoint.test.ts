// SPDX-License-Identifier: MPL-2.0
// Tests what a disk failure or a machine crash leaves of a checkpoint that has just started.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger, seededRandom } from '#base';
import { FaultyDisk, repetitions, SimDisk, SimTime } from '#testing';
import type { Disk } from './disk.ts';
import { EmbeddedEngine } from './embedded-engine.ts';

class Bench {
  readonly time = new SimTime();
  readonly disk: SimDisk;

  constructor(seed = 7) {
    this.disk = new SimDisk({ time: this.time, random: seededRandom(seed), onOperation: () => {} });
  }

  async opened(disk: Disk = this.disk.mount(() => this.disk.powerLoss())): Promise<EmbeddedEngine> {
    const engine = new EmbeddedEngine(
      { directory: '/state', checkpointBytes: 300 },
      { log: nullLogger, disk, lock: async () => this.disk.lock() },
    );
    await this.time.runFor(engine.open(), 60_000);
    return engine;
  }

  /** Returns true if the write was acknowledged. */
  async put(engine: EmbeddedEngine, text: string): Promise<boolean> {
    const put = async (): Promise<boolean> => {
      const expect = await engine.committedIndex();
      const changes = [{ key: 'k', value: Buffer.from(text.padEnd(100, '.')) }];
      return (await engine.commit({ expect, index: expect + 1, changes })) === 'committed';
    };
    return this.time.runFor(put(), 10_000).catch(() => false);
  }
}

for (const goesOn of [false, true]) {
  const when = goesOn ? 'also when later ones could' : 'when it is the last one';
  test(`a log that could not be created is not mistaken for a lost one, ${when}`, async () => {
    const bench = new Bench();
    const disk = new FaultyDisk(bench.disk.mount(() => {}));
    const engine = await bench.opened(disk);
    // The first checkpoint starts after a few commits. Syncing the log file for later commits fails.
    disk.fail('sync', { path: /log-0+[1-9]/, times: 1 });
    for (let i = 0; i < (goesOn ? 20 : 4); i++) await bench.put(engine, `${i}`);
    const index = await engine.committedIndex();
    // Directory entries that the operating system flushed on its own also survive.
    await bench.disk.mount(() => {}).syncDirectory('/state');
    bench.disk.powerLoss();
    const again = await bench.opened();
    assert.equal(await again.committedIndex(), index);
    assert.equal(await bench.put(again, 'after'), true);
  });
}

test('the engine survives a power loss at every write of many checkpoints', async () => {
  // The first 125 rounds crash at each write once; further ones repeat that with other seeds.
  const rounds = repetitions({ quick: 125, full: 250 });
  for (let at = 1; at <= rounds; at++) {
    const bench = new Bench(at);
    bench.disk.crashAt = 1 + (at % 125);
    let acknowledged = 0;
    const life = async (): Promise<void> => {
      const engine = await bench.opened();
      for (let i = 0; i < 25; i++) if (await bench.put(engine, `${i}`)) acknowledged += 1;
    };
    await life().catch(() => {});
    const again = await bench.opened();
    const index = await again.committedIndex();
    assert.ok(
      index >= acknowledged && index <= acknowledged + 1,
      `crash at ${at}: ${index}, ${acknowledged}`,
    );
    assert.equal(await bench.put(again, 'after'), true, `crash at ${at}`);
  }
});
