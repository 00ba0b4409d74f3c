// SPDX-License-Identifier: MPL-2.0
// Tests how jobs use pushed images and files: pinning, rollbacks, garbage collection, and what nodes download.

import assert from 'node:assert/strict';
import { chmod, mkdir, readFile, readlink, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import {
  type Allocation,
  Image_Fetch,
  Job_Deregister,
  Job_Revert,
  make,
  Namespace_DeleteNamespaces,
  routes,
  System_GarbageCollect,
  type Task,
  TaskArtifact,
} from '@serai/api';
import { readTar, SafeDir } from '#base';
import { type PushedPath, pushFiles } from '#images';
import { allocImageIds } from '#model';
import { deleteAllocs, updateOperation } from '#state';
import { digestOf, mockImage, mockUpdate, until } from '#testing';
import { stampNow } from '../../../src/server/core/stamp.ts';
import { startOperation } from '../../../src/server/operations/start.ts';
import { dockerNode, filesIn, noise, scene, webJob } from './scene.ts';

const base = noise(1_500_000);
const first = mockImage([base, 'one']);
const second = mockImage([base, 'two']);
const web = webJob('serai.invalid/web:1');

type Scene = Awaited<ReturnType<typeof scene>>;

/** Returns the digests of the layers in the archive that the node would load, and the task events on the way. */
async function load({ cache }: Scene, { task, alloc }: { readonly task: Task; readonly alloc: Allocation }) {
  const events: string[] = [];
  const layers: string[] = [];
  const request = {
    allocId: alloc.ID,
    reference: String(task.Config?.['image']),
    signal: new AbortController().signal,
    report: (event: string) => void events.push(event),
  };
  await cache.withArchive(request, async (archive) => {
    for await (const { path, content } of readTar(archive))
      if (path.startsWith('sha256-')) layers.push(digestOf(gunzipSync(await buffer(content))));
  });
  return { layers, events };
}

test('admission pins a name to its image, and constrains the task to its platform', async (t) => {
  const { shop, run, cluster, node } = await scene(t);
  await assert.rejects(run(web), /has no image web:1: push it with "serai image push web:1"/);
  await assert.rejects(run(webJob('serai.invalid/web:${meta.release}')), /without variables/);
  await cluster.addNode({ Attributes: dockerNode('arm64'), Datacenter: 'dc2' });
  await shop.push('web:1', first);
  const { task, alloc } = await run({ ...web, Datacenters: ['dc1', 'dc2'] });
  assert.equal(task.Config?.['image'], `serai.invalid/web:1@${first.id}`);
  assert.deepEqual(
    task.Constraints?.filter(({ LTarget }) => LTarget === '${attr.serai.image_platform}').map(
      ({ RTarget }) => RTarget,
    ),
    ['linux/amd64'],
  );
  assert.equal(alloc.NodeID, node.id);
  await assert.rejects(
    run({ ...web, Datacenters: ['dc2'] }),
    /is for linux\/amd64, but the nodes run linux\/arm64/,
  );
});

test('a push changes a job only when it is submitted again, and its former image stays for a rollback', async (t) => {
  const { shop, run, current, cluster, root } = await scene(t);
  const as = { Namespace: 'shop', AuthToken: root };
  const kept = async (): Promise<string[]> => {
    await cluster.call(System_GarbageCollect, as);
    return (await shop.list()).map(({ ID }) => ID).sort();
  };
  await shop.push('web:1', first);
  const before = await run(web);
  assert.equal((await run(web)).alloc.ID, before.alloc.ID);
  await shop.push('web:1', mockImage([base, 'never run']));
  await shop.push('web:1', second);
  assert.deepEqual(current().task, before.task);
  const after = await run(web);
  assert.notEqual(after.alloc.ID, before.alloc.ID);
  assert.deepEqual(await kept(), [first.id, second.id].sort());
  const deleted = await shop.client.value(routes.images.delete, { params: { name: first.id.slice(7, 19) } });
  assert.deepEqual(deleted.UsedBy, ['web']);
  await cluster.call(Job_Revert, { ...as, JobID: 'web', JobVersion: 0 });
  await cluster.settle();
  assert.deepEqual(current().task, before.task);
  await cluster.call(Job_Deregister, { ...as, JobID: 'web', Purge: true });
  await cluster.settle();
  assert.deepEqual(await kept(), [second.id]);
  await until(async () => (await shop.files()).length === 3, 'only the named image has files');
  await cluster.call(Namespace_DeleteNamespaces, { AuthToken: root, Namespaces: ['shop'], Cascade: true });
  await until(async () => (await shop.files()).length === 0, "the namespace's files are removed");
});

test('a node downloads only the layers that it lacks, and keeps them while an allocation refers to them', async (t) => {
  const all = await scene(t);
  const { shop, run, cache, cluster, directory } = all;
  await shop.push('web:1', first);
  const former = await run(web);
  assert.deepEqual(await load(all, former), {
    layers: [digestOf(base), digestOf('one')],
    events: ['Downloading 2 layers of web:1 from the servers'],
  });
  await shop.push('web:1', second);
  assert.deepEqual(await load(all, await run(web)), {
    layers: [digestOf(base), digestOf('two')],
    events: ['Downloading 1 layer of web:1 from the servers'],
  });
  await cluster.server.context.writes.write('test', (tx) => deleteAllocs(tx, [former.alloc.ID]));
  await cache.collect();
  assert.deepEqual(
    (await filesIn(join(directory, 'node/images/shop'))).sort(),
    [second.id, digestOf(base), digestOf('two')].map((digest) => digest.slice(7)).sort(),
  );
});

test('a partial archive lacks only the bottom layers that the node had for the same namespace', async (t) => {
  const { shop, lab, run, cache } = await scene(t);
  const partialLayers = async (namespace: string, { reference }: { readonly reference: string }) => {
    const { alloc } = await run(webJob(reference, {}, namespace));
    const request = { allocId: alloc.ID, reference, signal: t.signal, report: () => {} };
    return await cache.withArchive(request, async (_, partial) => {
      if (!partial) return undefined;
      const paths: string[] = [];
      for await (const { path } of readTar(partial.classic)) paths.push(path.replace('-', ':'));
      return paths.filter((path) => path.startsWith('sha256:'));
    });
  };
  assert.equal(await partialLayers('shop', await shop.push('web:1', first)), undefined);
  const changed = await shop.push('web:1', mockImage([base, 'two', 'one']));
  assert.deepEqual(await partialLayers('shop', changed), [digestOf('two'), digestOf('one')]);
  assert.equal(await partialLayers('lab', await lab.push('web:1', first)), undefined);
});

test('a node is denied every layer but those of its live allocations', async (t) => {
  const all = await scene(t);
  const { shop, lab, run, cluster, node } = all;
  await shop.push('web:1', first);
  const unused = await shop.push('web:2', second);
  await lab.push('secret', mockImage(['secret']));
  const { alloc, task } = await run(web);
  const other = await cluster.addNode({ Datacenter: 'dc2' });
  const read = (layer: string, NodeID = node.id) =>
    cluster.call(Image_Fetch, { NodeID, AllocID: alloc.ID, Digest: digestOf(layer) });
  assert.ok((await read('one')).SizeBytes > 0);
  await assert.rejects(read('two'), /Permission denied/);
  await assert.rejects(read('secret'), /Permission denied/);
  await assert.rejects(read('one', other.id), /Permission denied/);
  await assert.rejects(
    load(all, { alloc, task: { ...task, Config: { image: unused.reference } } }),
    /did not pin/,
  );
  await run(webJob('serai.invalid/web:2'));
  await assert.rejects(read('one'), /Permission denied/);
});

test('with pin_images, a suitable node downloads an image before the old allocation is stopped', async (t) => {
  const { shop, run, cluster, node, cache, root, directory } = await scene(t);
  await shop.push('web:1', first);
  const before = await run(web);
  const { reference } = await shop.push('web:1', second);
  await shop.push('unused', mockImage(['unused']));
  const other = await cluster.addNode({ Attributes: dockerNode('arm64') });
  const read = (layer: string, NodeID = node.id) =>
    cluster.call(Image_Fetch, { NodeID, Namespace: 'shop', JobID: 'web', Digest: digestOf(layer) });
  await assert.rejects(read('two'), /Permission denied/);

  // The fake node does not answer the leader, so the deployment keeps waiting for its image.
  const Update = mockUpdate({ PinImages: true });
  const pulling = await run({ ...web, TaskGroups: (web.TaskGroups ?? []).map((it) => ({ ...it, Update })) });
  assert.equal(pulling.alloc.ID, before.alloc.ID);
  const request = { namespace: 'shop', jobId: 'web', reference, signal: t.signal, report: () => {} };
  await cache.withArchive(request, async () => {});
  await cache.collect();
  assert.ok((await filesIn(join(directory, 'node/images/shop'))).includes(digestOf('two').slice(7)));
  await assert.rejects(read('unused'), /Permission denied/);
  await assert.rejects(read('two', other.id), /Permission denied/);

  await cluster.call(Job_Deregister, { Namespace: 'shop', AuthToken: root, JobID: 'web' });
  await assert.rejects(read('two'), /Permission denied/);
});

test('an operation lets one node read the images that it grants, until it ends', async (t) => {
  const { shop, run, cluster, node } = await scene(t);
  await shop.push('web:1', first);
  await shop.push('unused', mockImage(['unused']));
  const { alloc } = await run(web);
  const destination = await cluster.addNode();
  const read = (layer: string, NodeID = destination.id) =>
    cluster.call(Image_Fetch, { NodeID, Namespace: 'shop', JobID: 'web', Digest: digestOf(layer) });

  // The leader leaves an operation of an unknown kind open.
  const kind = {
    name: 'unknown',
    permissions: () => assert.fail(),
    steps: { pull: { description: '', run: async () => {} } },
  };
  const { context } = cluster.server;
  const { result: id } = await context.writes.write('test', (tx) => {
    const { ID } = startOperation(
      tx,
      { kind, namespace: 'shop', description: '', locks: [], args: {}, by: null },
      stampNow(context),
    );
    const Data: object = { ImageGrant: { NodeID: destination.id, ImageIDs: [...allocImageIds(alloc)] } };
    updateOperation(tx, ID, { Data });
    return ID;
  });
  await read('one');
  await assert.rejects(read('unused'), /Permission denied/);
  await assert.rejects(read('one', node.id), /Permission denied/);

  await context.writes.write('test', (tx) => updateOperation(tx, id, { Status: 'failed' }));
  await assert.rejects(read('one'), /Permission denied/);
});

test("a server's damaged layer is never loaded, needs attention, and is replaced by the next push", async (t) => {
  const all = await scene(t);
  const { shop, lab, run, directory } = all;
  const incomplete = async ({ client }: typeof shop): Promise<string[]> =>
    ((await client.value(routes.overview.attention, {})).Items ?? [])
      .filter(({ Kind }) => Kind === 'image-incomplete')
      .map(({ What }) => What);
  await shop.push('web:1', first);
  const running = await run(web);
  await writeFile(join(directory, 'server/shop', digestOf('one').slice(7)), gzipSync('0ne'));
  await assert.rejects(load(all, running), /is missing on the servers: push the image again/);
  await until(async () => (await incomplete(shop)).length > 0, 'the image needs attention');
  assert.deepEqual([await incomplete(shop), await incomplete(lab)], [['Image web:1 has missing layers'], []]);
  assert.equal((await shop.push('web:1', first)).sentLayers, 1);
  await until(async () => (await incomplete(shop)).length === 0, 'the image is complete');
  assert.equal((await load(all, running)).layers.length, 2);

  await writeFile(join(directory, 'node/images/shop', digestOf('one').slice(7)), 'rotten');
  await assert.rejects(load(all, running), /in the node's cache was damaged/);
  assert.deepEqual((await load(all, running)).events, ['Downloading 1 layer of web:1 from the servers']);
});

test('pushed files travel as an artifact, and the same content has the same reference', async (t) => {
  const { shop, run, cache, directory } = await scene(t);
  const site = join(directory, 'site');
  const script = join(directory, 'run.sh');
  const target = join(directory, 'target');
  await mkdir(join(site, 'empty'), { recursive: true });
  await mkdir(target);
  await writeFile(join(site, 'large.bin'), base);
  await symlink('large.bin', join(site, 'link'));
  await writeFile(script, 'true');
  await chmod(script, 0o775);
  const paths: PushedPath[] = [
    { source: site, target: 'srv/site' },
    { source: script, target: 'run.sh' },
  ];
  const push = () => pushFiles(paths, { client: shop.client, name: 'files', signal: t.signal });
  const { reference } = await push();
  await utimes(script, 1, 1);
  assert.deepEqual(await push().then((again) => [again.reference, again.sentBytes]), [reference, 0]);

  await shop.push('web:1', first);
  const withArtifact = (GetterSource: string) =>
    webJob('serai.invalid/web:1', {
      Artifacts: [make(TaskArtifact, { GetterSource, RelativeDest: 'local' })],
    });
  await assert.rejects(run(webJob('serai.invalid/files')), /holds files for an artifact/);
  await assert.rejects(run(withArtifact('serai.invalid/web:1')), /is a container image/);
  const { task, alloc } = await run(withArtifact('serai.invalid/files'));
  assert.equal(task.Artifacts?.[0]?.GetterSource, reference);
  const request = { allocId: alloc.ID, reference, signal: t.signal, report: () => {} };
  await cache.unpack(request, { into: new SafeDir(target), owner: undefined });
  assert.ok(base.equals(await readFile(join(target, 'srv/site/large.bin'))));
  assert.equal(await readlink(join(target, 'srv/site/link')), 'large.bin');
  assert.ok((await stat(join(target, 'srv/site/empty'))).isDirectory());
  assert.equal((await stat(join(target, 'run.sh'))).mode & 0o7777, 0o755);
});
