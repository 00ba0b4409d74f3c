// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Image_Commit, make } from '@serai/api';
import { tarEnd, tarHeader } from '#base';
import { BlobFiles } from '#images';
import { putImageBlob } from '#state';
import { TestCluster } from '#testing';
import { layerObstacle } from './copies.ts';
import { commitImage } from './push.ts';

async function start(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-push-'));
  const files = new BlobFiles(directory, async () => ({ size: 1, available: 1 }));
  const cluster = await TestCluster.start(t, { dependencies: { imageFiles: files } });
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const { context } = cluster.server;
  const upload = async (content: Buffer): Promise<string> => {
    const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`;
    const SizeBytes = await files.write({ namespace: 'default', digest }, Readable.from([gzipSync(content)]));
    const row = { Namespace: 'default', Digest: digest, SizeBytes, UploadTime: cluster.clock.nowNs() };
    await context.writes.write('test', (tx) => putImageBlob(tx, row));
    return digest;
  };
  const push = async ({ path = 'app', modifiedMs = 0, Prefer = '', signal = t.signal }) => {
    const header = tarHeader({
      path,
      modifiedMs,
      kind: 'file',
      mode: 0o644,
      uid: 0,
      gid: 0,
      target: '',
      sizeBytes: 0,
    });
    const rootfs = { type: 'layers', diff_ids: [await upload(Buffer.concat([header, tarEnd]))] };
    const ID = await upload(Buffer.from(JSON.stringify({ os: 'linux', architecture: 'amd64', rootfs })));
    return (await commitImage(context, make(Image_Commit.request, { Name: 'web', ID, Prefer }), signal))
      .image;
  };
  return { cluster, files, push, stored: await push({}) };
}

test('a commit keeps the preferred image and its blobs if only file times differ', async (t) => {
  const { push, stored } = await start(t);
  const { ID, Blobs } = await push({ modifiedMs: 9_000, Prefer: stored.ID });
  assert.deepEqual([ID, Blobs], [stored.ID, stored.Blobs]);
  assert.notEqual((await push({ path: 'other', Prefer: stored.ID })).ID, stored.ID);
  assert.notEqual((await push({ modifiedMs: 9_000 })).ID, stored.ID);
});

test('a canceled commit stops comparing', async (t) => {
  const { files, push, stored } = await start(t);
  const caller = new AbortController();
  const content = files.content.bind(files);
  let readsAfterwards = 0;
  files.content = (key) => {
    if (caller.signal.aborted) readsAfterwards++;
    if (key.digest === stored.Blobs[1]) caller.abort();
    return content(key);
  };
  await assert.rejects(push({ modifiedMs: 9_000, Prefer: stored.ID, signal: caller.signal }));
  assert.equal(readsAfterwards, 0);
});

test('builds of the same files that no job has yet become one image, also at the same time', async (t) => {
  const { push, stored } = await start(t);
  for (const Prefer of ['web', stored.ID]) {
    const build = async (modifiedMs: number) => (await push({ path: Prefer, modifiedMs, Prefer })).ID;
    const ids = [...(await Promise.all([1_000, 2_000, 3_000].map(build))), await build(4_000)];
    assert.equal(new Set(ids).size, 1);
  }
});

test('a server is not removed until another has all layers', async (t) => {
  const { cluster, push } = await start(t);
  const { context } = cluster.server;
  const obstacle = (leavingId: string) => layerObstacle(context, leavingId, t.signal);
  await push({});
  assert.equal(await obstacle('other'), '');
  assert.match(await obstacle(context.options.serverId), /no other server has all layers/);

  const row = { Namespace: 'default', Digest: `sha256:${'0'.repeat(64)}`, SizeBytes: 1 };
  await context.writes.write('test', (tx) => putImageBlob(tx, { ...row, UploadTime: cluster.clock.nowNs() }));
  assert.match(await obstacle('other'), /no running server has it/);
});
