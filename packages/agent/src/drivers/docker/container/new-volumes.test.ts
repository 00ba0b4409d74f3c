// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { NewVolumes } from './new-volumes.ts';

const skip = process.getuid?.() !== 0 && 'needs root';

test('a new volume goes to the first image with its directory, even after a write', { skip }, async (t) => {
  const root = await fs.mkdtemp(`${tmpdir()}/volumes-`);
  t.after(() => fs.rm(root, { recursive: true }));
  const source = `${root}/media`;
  const mount = { source, target: '/m', readOnly: false, propagation: 'private', jobVersion: '1' } as const;
  const image = (uid: number) => async (path: string) => {
    for (const name of ['sub', 'link']) await fs.mkdir(`${path}/${name}`);
    for (const name of ['sub/a', 'sub/b', 'link/c']) await fs.writeFile(`${path}/${name}`, 'image');
    await fs.chown(path, uid, uid);
  };
  const volumes = new NewVolumes();
  await fs.mkdir(source);
  await volumes.fill({ ...mount, isNew: true }, async (path) => assert.notEqual(path, source));
  await fs.mkdir(`${source}/sub`);
  await fs.writeFile(`${source}/sub/a`, 'task');
  await fs.symlink(root, `${source}/link`);

  await new NewVolumes().fill(mount, image(1));
  await volumes.fill({ ...mount, jobVersion: '2' }, image(2));
  await volumes.fill(mount, async () => undefined);
  await Promise.all([volumes.fill(mount, image(1000)), volumes.fill(mount, image(3))]);
  assert.equal((await fs.stat(source)).uid, 1000);
  assert.equal(await fs.readFile(`${source}/sub/a`, 'utf8'), 'task');
  assert.equal(await fs.readFile(`${source}/sub/b`, 'utf8'), 'image');
  assert.deepEqual(await fs.readdir(root), ['media']);
});

test("a volume for a bind mount gets the image's owner, but not its files", { skip }, async (t) => {
  const root = await fs.mkdtemp(`${tmpdir()}/volumes-`);
  t.after(() => fs.rm(root, { recursive: true }));
  const source = `${root}/site`;
  await fs.mkdir(source);
  const mount = { source, target: '/m', readOnly: false, propagation: 'private', jobVersion: '1' } as const;
  await new NewVolumes().fill({ ...mount, isNew: true, hidesImage: true }, async (path) => {
    await fs.writeFile(`${path}/index.html`, 'image');
    await fs.chown(path, 1000, 1000);
  });
  assert.deepEqual([(await fs.stat(source)).uid, await fs.readdir(source)], [1000, []]);
});
