// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BackupTargetSpec, make } from '@serai/api';
import { Restic } from '#backup';
import { Secret, systemClock } from '#base';
import '../../e2e/stage/shipped.ts';

const skip = spawnSync('restic', ['version']).status !== 0 && 'needs restic';

test("backups go on after a power cut has lost the contents of restic's cache", { skip }, async (t) => {
  const cwd = fs.mkdtempSync(join(tmpdir(), 'serai-cache-'));
  t.after(() => fs.rmSync(cwd, { recursive: true, force: true }));
  const restic = new Restic(join(cwd, 'own'), { clock: systemClock });
  const repository = { target: make(BackupTargetSpec, { URL: cwd }), path: 'db', password: new Secret('key') };
  const how = { tags: [], onProgress: () => {}, signal: t.signal };
  const backUp = (rows: string) => {
    fs.writeFileSync(join(cwd, 'rows'), rows);
    return restic.backup(repository, { cwd, paths: ['rows'], exclude: [] }, how);
  };
  await restic.init(repository, t.signal);
  await backUp('first');
  for (const damage of ['empty', 'zeros']) {
    const files = fs.globSync(join(cwd, 'own/cache/**')).filter((path) => fs.statSync(path).isFile());
    assert.ok(files.length > 3);
    for (const path of files)
      fs.writeFileSync(path, Buffer.alloc(damage === 'empty' ? 0 : fs.statSync(path).size));
    const { id } = await backUp(damage);
    await restic.restore(repository, { id, into: join(cwd, damage) }, how);
    assert.equal(fs.readFileSync(join(cwd, damage, 'rows'), 'utf8'), damage);
  }
});
