// SPDX-License-Identifier: MPL-2.0
// An etcd that is restarted after reaching its quota grants no leases, so there is no leader. Space must be freed
// anyway.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { type Engine, openEngine } from '#engine';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const mebibyte = 1024 * 1024;

test('a full etcd recovers automatically, even after a restart', { skip: withoutEtcd }, async (t) => {
  const directory = await mkdtemp(`${tmpdir()}/serai-full-`);
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const start = async (): Promise<Engine> => {
    const { engine } = await openEngine(
      {
        kind: 'managed',
        binary: 'etcd',
        quotaBytes: 32 * mebibyte,
        peerUrl: 'https://127.0.0.1:4650',
        listenUrl: 'https://127.0.0.1:4650',
        first: { kind: 'alone' },
        outlivesAgent: false,
      },
      { region: 'global', serverId: 'a', directory },
      {
        clock: systemClock,
        random: systemRandom,
        log: nullLogger,
        metrics: nullMetrics,
        certificate: () => undefined,
      },
    );
    t.after(() => engine.close());
    return engine;
  };
  const write = async (engine: Engine, index: number): Promise<void> => {
    const changes = [{ key: 'a', value: Buffer.alloc(mebibyte, index) }];
    assert.equal(await engine.commit({ expect: index - 1, index, changes }), 'committed');
  };

  const first = await start();
  await first.open();
  let index = 0;
  const full = async (): Promise<void> => {
    while (index < 100) {
      await write(first, index + 1);
      index += 1;
    }
  };
  await assert.rejects(full(), { code: 'unavailable', message: /reached its quota/ });
  assert.ok(index > 10);
  await first.close();

  const second = await start();
  assert.equal((await second.open()).index, index);
  for await (const role of second.leadership('a', t.signal)) if (role === 'leader') break;
  await write(second, index + 1);
});
