// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BackupTargetSpec, make } from '@serai/api';
import { Restic } from '#backup';
import { Secret, systemClock } from '#base';
import { withShipped } from '../../e2e/stage/shipped.ts';

const skip = !fs.existsSync('/usr/bin/restic') && 'needs restic';
const paths = { shipped: withShipped('/usr/bin:/bin'), "distribution's": '/usr/bin:/bin' };

for (const [name, programs] of Object.entries(paths))
  test(`backups go on after a power cut has damaged the cache of the ${name} restic`, { skip }, async (t) => {
    const { PATH } = process.env;
    process.env['PATH'] = programs;
    t.after(() => Object.assign(process.env, { PATH }));
    const cwd = fs.mkdtempSync(join(tmpdir(), 'serai-cache-'));
    t.after(() => fs.rmSync(cwd, { recursive: true, force: true }));
    const boot = () => new Restic(join(cwd, 'own'), { clock: systemClock });
    let restic = boot();
    const repository = {
      target: make(BackupTargetSpec, { URL: cwd }),
      path: 'db',
      password: new Secret('key'),
    };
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
      restic = boot();
      const { id } = await backUp(damage);
      await restic.restore(repository, { id, into: join(cwd, damage) }, how);
      assert.equal(fs.readFileSync(join(cwd, damage, 'rows'), 'utf8'), damage);
    }
  });
