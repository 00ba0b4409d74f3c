// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { adviceAfterMigration, checkWritableLayers } from './writable-layer.ts';

const check = (paths: readonly string[] | undefined, isRunning = true): Promise<string[]> =>
  checkWritableLayers(
    [{ id: 'abc', service: 'app', isRunning }],
    [{ Name: 'app', Config: { volumes: ['/srv/www:/www'] }, VolumeMounts: null }],
    async () => paths ?? Promise.reject(new Error('no overlay')),
  );

test('files outside volumes get a note, unlike temporary files and mount points', async () => {
  const usual = ['/sbin', '/sbin/docker-init', '/tmp', '/tmp/a.sqlite', '/www'];
  assert.deepEqual(await check(usual), []);
  assert.match((await check([...usual, '/up', '/up/a.png'])).join(), /deletes them: \/up\/a.png \(/);
});

test('a failed listing stops the migration while the container runs', async () => {
  await assert.rejects(check(undefined), /could not be listed \(no overlay\)/);
  assert.match((await check(undefined, false)).join(), /could not be listed/);
});

test('a database outside volumes stops the migration while its container runs', async () => {
  const paths = ['/data', '/data/app.sqlite'];
  await assert.rejects(check(paths), /app has the database \/data\/app.sqlite/);
  assert.equal((await check(paths, false)).length, 1);
});

test('a migration advises removing the containers only if no file stays behind', async () => {
  const adviceWith = (path: string): Promise<string> =>
    adviceAfterMigration(
      {
        containers: [{ id: 'abc', service: 'app', isRunning: true } as never],
        writtenPaths: async () => [path],
      },
      [{ Name: 'app', Config: {}, VolumeMounts: null }],
    );
  assert.match(await adviceWith('/tmp/a'), /^Remove/);
  for (const path of ['/app/app.db', '/app/app.sqlite'])
    assert.match(await adviceWith(path), /^Keep .*\/app\/app\./s);
});
