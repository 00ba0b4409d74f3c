// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { Backup_Download, make } from '@serai/api';
import { payloads } from '#rpc';
import { Scene } from './scene.ts';

// maxBackupDownloads
test('downloads need no node, are limited in number, and end with their callers', async (t) => {
  const scene = await Scene.start(t);
  const { cluster, restic } = scene;
  const VolumeID = await scene.addVolume();
  await scene.setUp();
  await scene.backUp();
  for (const { node } of scene.machines) node.silent = true;
  await scene.pass(120_000);
  assert.ok((await scene.source(VolumeID)).CutOff);

  restic.pack = async (repository, { path }, { send, signal }) => {
    restic.open(repository.path, repository.password.reveal());
    await (path === 'endless' ? once(signal, 'abort') : send(Buffer.from(path)));
  };
  const open = (Path: string, Backup = '') =>
    cluster.rpc.stream(
      Backup_Download,
      make(Backup_Download.request, { Region: 'global', VolumeID, Path, Backup }),
    );
  const read = async (backup?: string): Promise<string> => await text(payloads(await open('photo', backup)));

  const endless = await Promise.all([1, 2, 3, 4].map(() => open('endless')));
  await cluster.settle();
  await assert.rejects(read(), /4 copies from backups are running/);

  for (const stream of endless) stream.close();
  await cluster.settle();
  assert.equal(await read(), 'photo');
  await assert.rejects(read('latest'), /does not identify a backup/);
  await assert.rejects(read('empty'), /is not a backup/);
});
