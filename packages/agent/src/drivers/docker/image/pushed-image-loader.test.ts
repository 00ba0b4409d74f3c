// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { digestOf, VirtualClock } from '#testing';
import type { EngineClient } from '../engine/engine-client.ts';
import { ImageOwners } from './image-owners.ts';
import { PushedImageLoader } from './pushed-image-loader.ts';

const id = digestOf('image');
const bytes = (content: string): Readable => Readable.from([Buffer.from(content)]);

test('a daemon gets all layers only if it rejects the changed ones alone', async ({ signal }) => {
  for (const expected of [['changed'], ['changed', 'all']]) {
    const sent: string[] = [];
    const open = async (_method: string, _path: string, { stream }: { readonly stream: Readable }) => {
      sent.push(await text(stream));
      const isLoaded = sent.at(-1) === expected.at(-1);
      return bytes(JSON.stringify(isLoaded ? { stream: `Loaded image ID: ${id}` } : { error: 'no layer' }));
    };
    const owners = new ImageOwners(undefined);
    const loader = new PushedImageLoader({
      engine: { open } as unknown as EngineClient,
      clock: new VirtualClock(),
      pushedImages: { withArchive: (_, load) => load(bytes('all'), bytes('changed')) },
      owners,
      cached: async () => undefined,
      preloaded: async () => new Set<string>(),
    });
    const loaded = await loader.provide({
      task: { owner: { namespace: 'shop', jobId: 'web' } },
      config: { image: `serai.invalid/web:1@${id}`, image_pull_timeout: 1_000 },
      context: { signal, report: () => {} },
    });
    assert.deepEqual([loaded, sent, (await owners.all()).get(id)], [id, expected, ['shop']]);
  }
});

test('an image whose load did not finish is replaced once, unless somebody has tagged it', async ({
  signal,
}) => {
  for (const RepoTags of [[], ['mine:1']]) {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-loads-'));
    const calls: string[] = [];
    const engine = {
      open: async () =>
        bytes(
          JSON.stringify(calls.push('load') > 1 ? { stream: `Loaded image ID: ${id}` } : { error: 'cut' }),
        ),
      read: async () => ({ RepoTags }),
      call: async (method: string) => calls.push(method),
    };
    const provideAfterRestart = (): Promise<string> =>
      new PushedImageLoader({
        engine: engine as unknown as EngineClient,
        clock: new VirtualClock(),
        stateDir: directory.path,
        pushedImages: { withArchive: (_, load) => load(bytes('all'), undefined) },
        owners: new ImageOwners(undefined),
        cached: async () => (calls.length > 0 ? id : undefined),
        preloaded: async () => new Set<string>(),
      }).provide({
        task: { owner: { namespace: 'shop', jobId: 'web' } },
        config: { image: `serai.invalid/web:1@${id}`, image_pull_timeout: 1_000 },
        context: { signal, report: () => {} },
      });

    await assert.rejects(provideAfterRestart(), /cut/);
    await provideAfterRestart();
    await provideAfterRestart();
    assert.equal(calls.join(), RepoTags.length > 0 ? 'load,load,load' : 'load,load,DELETE,load');
  }
});
