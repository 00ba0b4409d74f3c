// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { digestOf, VirtualClock } from '#testing';
import type { EngineClient } from '../engine/engine-client.ts';
import { ImageOwners } from './image-owners.ts';
import { PushedImageLoader } from './pushed-image-loader.ts';

const id = digestOf('image');
const bytes = (content: string): Readable => Readable.from([Buffer.from(content)]);

test('a daemon gets all layers only if it rejects the changed ones alone, or fails to unpack them', async ({
  signal,
}) => {
  const listed = JSON.stringify({ stream: `Loaded image ID: ${id}` });
  const notUnpacked = JSON.stringify({ stream: `Error unpacking image ${id}: content not found` });
  for (const expected of [['classic'], ['classic', 'all'], ['containerd'], ['containerd', 'all']]) {
    const isClassic = expected[0] === 'classic';
    const sent: string[] = [];
    const open = async (_method: string, _path: string, { stream }: { readonly stream: Readable }) => {
      sent.push(await text(stream));
      if (sent.at(-1) === expected.at(-1)) return bytes(listed);
      return bytes(isClassic ? JSON.stringify({ error: 'no layer' }) : `${listed}\n${notUnpacked}\n`);
    };
    const read = async () => ({
      DriverStatus: isClassic ? null : [['driver-type', 'io.containerd.snapshotter.v1']],
    });
    const partial = { classic: bytes('classic'), containerd: bytes('containerd'), wholeBytes: 0 };
    const owners = new ImageOwners(undefined);
    const loader = new PushedImageLoader({
      engine: { open, read } as unknown as EngineClient,
      clock: new VirtualClock(),
      pushedImages: { withArchive: (_, load) => load(bytes('all'), partial) },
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

/** A daemon whose sync lasts until `endSync`, after a power cut during the load of the image `interrupted`. */
async function daemon(t: TestContext, interrupted?: string, RepoTags: readonly string[] = []) {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-loads-'));
  t.after(() => rm(stateDir, { recursive: true }));
  const records = join(stateDir, 'docker-loads');
  await mkdir(records);
  if (interrupted) await writeFile(join(records, interrupted.replace('sha256:', 'image-')), 'earlier boot');

  const calls: string[] = [];
  const synced = Promise.withResolvers<object>();
  const engine = {
    open: async () => {
      calls.push('load');
      return bytes(JSON.stringify({ stream: `Loaded image ID: ${id}` }));
    },
    read: async (_schema: unknown, _method: string, path: string) =>
      path === '/info' ? synced.promise : { RepoTags },
    list: async () => (calls.includes('DELETE /containers/lost') ? [] : [{ Id: 'lost' }]),
    call: async (method: string, path: string) => calls.push(`${method} ${path}`),
  };
  const provideAfterRestart = (): Promise<string> =>
    new PushedImageLoader({
      engine: engine as unknown as EngineClient,
      clock: systemClock,
      stateDir,
      pushedImages: { withArchive: (_, load) => load(bytes('all'), undefined) },
      owners: new ImageOwners(undefined),
      cached: async () => (interrupted === id || calls.includes('load') ? id : undefined),
      preloaded: async () => new Set<string>(),
    }).provide({
      task: { owner: { namespace: 'shop', jobId: 'web' } },
      config: { image: `serai.invalid/web:1@${id}`, image_pull_timeout: 60_000 },
      context: { signal: t.signal, report: () => {} },
    });
  return { calls, records, provideAfterRestart, endSync: () => synced.resolve({}) };
}

test('an image that a power cut may have damaged is replaced once, unless somebody has tagged it', async (t) => {
  const earlier = digestOf('earlier');
  const container = 'DELETE /containers/lost';
  for (const [interrupted, tags, expected] of [
    [earlier, [], ['load', container, `DELETE /images/${earlier}`, `DELETE /images/${id}`, 'load']],
    [id, [], ['load', container, `DELETE /images/${id}`, 'load']],
    [id, ['mine:1'], ['load', 'load']],
  ] as const) {
    const { calls, records, provideAfterRestart, endSync } = await daemon(t, interrupted, tags);
    endSync();
    await provideAfterRestart();
    await provideAfterRestart();
    assert.deepEqual(calls, expected);
    while ((await readdir(records)).length > 0) await systemClock.sleep(1, t.signal);
  }
});

test('a start waits for no sync, and trusts a load of the same boot', { timeout: 20_000 }, async (t) => {
  const { calls, records, provideAfterRestart } = await daemon(t);
  await provideAfterRestart();
  await provideAfterRestart();
  assert.deepEqual([calls, (await readdir(records)).length], [['load'], 1]);
});
