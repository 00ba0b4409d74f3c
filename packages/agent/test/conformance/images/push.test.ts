// SPDX-License-Identifier: MPL-2.0
// Tests pushing, listing and deleting images through the HTTP API.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { routes } from '@serai/api';
import { must, tarEnd } from '#base';
import { BlobFiles, nodePlatforms, tarFile } from '#images';
import { digestOf, mockImage, ServerGroup, testHttp, until } from '#testing';
import { apiClient, dockerNode, filesIn, noise, pushMock, scene, webJob } from './scene.ts';

const base = noise(1_500_000);
const first = mockImage([base, 'one']);
const second = mockImage([base, 'two']);

test('a push sends only the layers that the namespace lacks, however the archive compresses them', async (t) => {
  const { shop } = await scene(t);
  const pushed = await shop.push('team/web', first);
  assert.deepEqual([pushed.sentLayers, pushed.reference], [2, `serai.invalid/team/web:latest@${first.id}`]);
  const changed = await shop.push('team/web', second);
  assert.equal(changed.sentLayers, 1);
  assert.ok(changed.sentBytes < 1_000, `${changed.sentBytes} bytes`);
  assert.equal((await shop.push('web:2', second)).sentBytes, 0);
  const compressed = mockImage([base, 'a', 'b', 'a'], {
    stored: [base, gzipSync('a'), zstdCompressSync('b'), gzipSync('a')],
  });
  assert.equal((await shop.push('other', compressed)).sentLayers, 2);
  const names = Object.fromEntries((await shop.list()).map(({ ID, Names }) => [ID, Names ?? []]));
  assert.deepEqual(names, {
    [first.id]: [],
    [second.id]: ['team/web:latest', 'web:2'],
    [compressed.id]: ['other:latest'],
  });
});

test("a namespace can neither detect nor use another's layers and images", async (t) => {
  const { shop, lab, run } = await scene(t);
  const { reference } = await shop.push('web:1', first);
  const Digests = [first.id, digestOf(base)];
  assert.deepEqual((await lab.client.value(routes.images.check, { body: { Digests } })).Missing, Digests);
  await assert.rejects(lab.commit('web:1', first.id), /has not been uploaded/);
  await lab.upload(first.id, gzipSync(first.config));
  await assert.rejects(lab.commit('web:1', first.id), /has not been uploaded/);
  await assert.rejects(lab.upload(digestOf(base), gzipSync('a guess')), /is damaged/);
  await assert.rejects(run(webJob(reference, {}, 'lab')), /namespace "lab" has no image web:1/);
  await assert.rejects(
    lab.client.value(routes.images.delete, { params: { name: first.id } }),
    /image not found/,
  );
  assert.deepEqual(await lab.list(), []);
  await assert.rejects(lab.client.with({ namespace: 'shop' }).value(routes.images.list, {}), { status: 403 });
  assert.equal((await lab.push('web:1', first)).sentLayers, 2);
});

test('a damaged or incomplete archive changes nothing, and the error names the layer', async (t) => {
  const { shop } = await scene(t);
  await shop.push('web:1', first);
  const before = await shop.list();
  const layer = digestOf('two').slice(7, 19);
  for (const damaged of ['twO', gzipSync('two').subarray(0, 15)])
    await assert.rejects(
      shop.push('web:1', mockImage([base, 'two'], { stored: [base, damaged] })),
      new RegExp(`layer ${layer} is damaged`),
    );
  await assert.rejects(shop.upload(digestOf('two'), Buffer.from('two')), /is not gzip data/);
  await assert.rejects(
    shop.push('web:1', mockImage([base, 'two'], { stored: [base] })),
    new RegExp(`lacks layer ${layer}`),
  );
  await assert.rejects(
    shop.push('web:1', { ...second, archive: second.archive.subarray(0, 9_000) }),
    /can't be loaded/,
  );
  assert.deepEqual(await shop.list(), before);
  assert.ok(!(await shop.files()).some((name) => name.startsWith(layer)));
});

test('an interrupted upload leaves no file, and the next push continues with it', async (t) => {
  const { shop } = await scene(t);
  await shop.upload(digestOf('one'), gzipSync('one'));
  const interruption = new AbortController();
  const half = async function* (): AsyncGenerator<Buffer> {
    yield gzipSync(base).subarray(0, 700_000);
    await until(async () => (await shop.files()).length === 2, 'the server writes the layer');
    interruption.abort();
  };
  const input = { params: { digest: digestOf(base) }, body: half(), signal: interruption.signal };
  await assert.rejects(shop.client.value(routes.images.upload, input));
  await until(async () => (await shop.files()).length === 1, 'the partial file is removed');
  assert.deepEqual(await shop.list(), []);
  assert.equal((await shop.push('web:1', first)).sentLayers, 1);
});

test('an image for another architecture is rejected before any upload, and again at the commit', async (t) => {
  const { shop, cluster } = await scene(t);
  const arm = mockImage(['arm'], { architecture: 'arm64' });
  const reason =
    /the image is for linux\/arm64, but the nodes run linux\/amd64: build it with --platform linux\/amd64/;
  await assert.rejects(shop.push('web:1', arm), reason);
  assert.deepEqual(await shop.files(), []);
  await shop.upload(arm.id, gzipSync(arm.config));
  await shop.upload(digestOf('arm'), gzipSync('arm'));
  await assert.rejects(shop.commit('web:1', arm.id), reason);
  await cluster.addNodes(2, { Attributes: dockerNode('arm64'), NodePool: 'edge' });
  const asked = { client: shop.client, signal: t.signal };
  assert.deepEqual(await nodePlatforms(asked), ['linux/arm64', 'linux/amd64']);
  assert.deepEqual(await nodePlatforms(asked, 'default'), ['linux/amd64']);
  assert.equal((await shop.commit('web:1', arm.id)).Platform, 'linux/arm64');
});

test("of a multi-platform OCI archive, the image for the nodes' platform is pushed", async (t) => {
  const { shop } = await scene(t);
  const files: Buffer[] = [];
  const blob = (content: Buffer | string): { readonly digest: string } => {
    files.push(tarFile(`blobs/${digestOf(content).replace(':', '/')}`, Buffer.from(content)));
    return { digest: digestOf(content) };
  };
  const manifests = ['arm64', 'amd64'].map((architecture) => {
    const config = blob(mockImage([architecture], { architecture }).config);
    return blob(JSON.stringify({ config, layers: [blob(gzipSync(architecture))] }));
  });
  const index = JSON.stringify({ manifests: [blob(JSON.stringify({ manifests }))] });
  const archive = Buffer.concat([...files, tarFile('index.json', Buffer.from(index)), tarEnd]);
  const wanted = mockImage(['amd64']);
  assert.equal((await shop.push('web:1', { ...wanted, archive })).image.ID, wanted.id);
});

test("images count against the namespace's quota, and deleting one frees it at once", async (t) => {
  const { shop, lab, value, root } = await scene(t);
  const Limits = [{ Region: 'global', RegionLimit: { Storage: { ImagesMB: 2 } } }];
  await value(root, 'PUT /v1/quota/small', { Name: 'small', Limits });
  await value(root, 'PUT /v1/namespace/shop', { Name: 'shop', Quota: 'small' });
  const large = mockImage([noise(1_000_000)]);
  await shop.push('web:1', first);
  await assert.rejects(
    shop.push('large', large),
    /is exhausted: images would use 3 MiB, and the limit is 2 MiB/,
  );
  await lab.push('large', large);
  await shop.client.value(routes.images.delete, { params: { name: 'web:1' } });
  await shop.push('large', large);
  await until(async () => (await shop.files()).length === 2, "the deleted image's files are removed");
});

test("a push never takes the last 2 GiB of a server's disk, or the last tenth of a small one", async (t) => {
  const { shop, disk } = await scene(t);
  disk.space = { size: 100 * 2 ** 30, available: 1.9 * 2 ** 30 };
  await assert.rejects(shop.push('web:1', first), /the disk for images is full, apart from the 2048 MiB/);
  assert.deepEqual(await shop.files(), []);
  disk.space = { ...disk.space, size: 10 * 2 ** 30 };
  await shop.push('web:1', first);
});

test('an image with more than maxImageLayers layers or a configuration over maxImageConfigBytes is rejected', async (t) => {
  const { shop } = await scene(t);
  const commit = async (config: Buffer): Promise<unknown> => {
    await shop.upload(digestOf(config), gzipSync(config));
    return await shop.commit('web:1', digestOf(config));
  };
  await shop.upload(digestOf('a'), gzipSync('a'));
  const withLayers = (length: number): Buffer => mockImage(Array.from({ length }, () => 'a')).config;
  await commit(withLayers(256));
  await assert.rejects(commit(withLayers(257)), /lists more than 256 layers/);
  await assert.rejects(commit(Buffer.concat([withLayers(1), Buffer.alloc(2 ** 20, ' ')])), /is larger than/);
  await assert.rejects(shop.upload('sha256:..', gzipSync('a')), /a digest must be/);
});

test('uploads beyond the limit maxNamespaceImageUploads wait, without delaying other namespaces', async (t) => {
  const { cluster } = await scene(t);
  const gate = Promise.withResolvers<void>();
  const started: string[] = [];
  const uploads = ['shop', 'shop', 'shop', 'shop', 'shop', 'lab'].map((namespace, at) => {
    const file = async function* (): AsyncGenerator<Buffer> {
      started.push(namespace);
      await gate.promise;
      yield gzipSync(`layer ${at}`);
    };
    const key = { namespace, digest: digestOf(`layer ${at}`) };
    return cluster.server.context.images.receive(key, { file, record: async () => {}, signal: t.signal });
  });
  await until(() => started.length >= 5);
  await cluster.advance(1);
  const atOnce = started.toSorted();
  gate.resolve();
  await Promise.all(uploads);
  assert.deepEqual(atOnce, ['lab', 'shop', 'shop', 'shop', 'shop']);
});

test('a push needs a majority of the servers, and the others catch up', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'serai-images-'));
  const group = await ServerGroup.start(t, 0);
  t.after(() => rm(directory, { recursive: true, force: true }));
  const full = new Set<string>();
  const add = (name: string) => {
    const space = async () => ({ size: 2 ** 30, available: full.has(name) ? 0 : 2 ** 30 });
    return group.add({ imageFiles: new BlobFiles(join(directory, name), space) });
  };
  for (const name of ['s1', 's2', 's3']) await add(name);
  const leader = await group.leader();
  const followers = await group.followers();
  const near = must(followers[0], 'follower');
  const far = must(followers[1], 'follower');
  const client = apiClient(t, (await testHttp(t, { dependencies: { rpc: far.rpc } })).port);
  const push = () => pushMock(first, { client, name: 'web:1', directory });
  const copies = async (name: string): Promise<number> =>
    (await filesIn(join(directory, name, 'default'))).filter((file) => !file.endsWith('.tmp')).length;

  full.add(near.name).add(far.name);
  await assert.rejects(push(), /needs copies on 2 of 3 servers, but has 1 .*the disk for images is full/);
  assert.deepEqual((await client.value(routes.images.list, {})) ?? [], []);
  full.delete(near.name);
  assert.equal((await push()).sentBytes, 0);
  assert.equal(await copies(near.name), 3);
  const { conditions } = far.server.context;
  await until(() => conditions.list.some(({ id }) => id === 'image-layers'), 'the full server reports it');

  await group.stop(leader);
  await group.leader();
  await add('s4');
  await until(async () => (await copies('s4')) === 3, 'a new server copies the layers');
});
