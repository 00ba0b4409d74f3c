// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { AppError, dayMs, nullLogger, systemClock } from '#base';
import { VirtualClock } from '#testing';
import type { EngineClient } from '../engine/engine-client.ts';
import { ImageOwners } from './image-owners.ts';
import { ImageStore } from './image-store.ts';

test('an image that was unused when the agent stopped is removed by the next, unless a task uses it', async (t) => {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-images-'));
  t.after(() => rm(stateDir, { recursive: true, maxRetries: 3 }));
  const deleted: string[] = [];
  const call = async (method: string, path: string) => method === 'DELETE' && deleted.push(path);
  const read = async (_schema: unknown, _method: string, path: string): Promise<object> => {
    return { Id: `id-${path.split('/')[2]}`, RepoTags: ['kept'] };
  };
  const open = (clock: VirtualClock): ImageStore =>
    new ImageStore(
      { removes: true, delayMs: 1_000 },
      {
        engine: { call, read } as unknown as EngineClient,
        clock,
        log: nullLogger,
        owners: new ImageOwners(undefined),
        stateDir,
      },
    );
  const saved = async (text: string): Promise<void> => {
    const read = () => readFile(join(stateDir, 'docker-unused-images.json'), 'utf8').catch(() => '');
    while ((await read()) !== text) await systemClock.sleep(10);
  };
  const imageOf = (name: string) => ({ id: `id-${name}`, name, isReplaceable: true });
  const first = open(new VirtualClock());
  await first.resume();
  for (const image of ['old', 'again'].map(imageOf)) {
    await first.keep(image, 'task');
    first.release(image, 'task');
  }
  await saved('{"id-old":["old"],"id-again":["again"]}');

  const clock = new VirtualClock();
  const second = open(clock);
  await second.resume();
  await second.keep(imageOf('again'), 'task');
  await clock.advance(1_000);
  await saved('{}');
  assert.deepEqual(deleted, ['/images/old']);
});

test('an image that a stopped container has is removed after that container', async () => {
  const clock = new VirtualClock();
  const results: string[] = [];
  let hasContainer = true;
  const call = async (): Promise<void> => {
    results.push(hasContainer ? 'refused' : 'removed');
    if (hasContainer) throw new AppError('conflict', 'the image is being used by a stopped container');
  };
  const engine = { call, read: async () => ({ Id: 'id', RepoTags: ['other'] }) } as unknown as EngineClient;
  const store = new ImageStore(
    { removes: true, delayMs: 1_000 },
    { engine, clock, log: nullLogger, owners: new ImageOwners(undefined) },
  );
  const image = { id: 'id', name: 'web', isReplaceable: true };
  await store.keep(image, 'task');
  store.release(image, 'task');
  await clock.advance(60_000);
  hasContainer = false;
  await clock.advance(dayMs);
  assert.deepEqual(results, ['refused', 'removed']);
});
