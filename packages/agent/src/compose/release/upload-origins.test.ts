// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { everyCheckout } from '#model';
import type { Upload } from '../convert/service-context.ts';
import { ignoredFilesLost, withOrigins } from './upload-origins.ts';
import { listUpload, uploadReference } from './uploads.ts';

/** Returns the upload of a checkout's directory `public`, in which Git ignores `*.js`. */
function checkout(t: TestContext, names: readonly string[]): Upload {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-origins-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  execFileSync('git', ['init', '--quiet'], { cwd });
  writeFileSync(join(cwd, '.gitignore'), '*.js');
  mkdirSync(join(cwd, 'public'));
  for (const name of names) writeFileSync(join(cwd, 'public', name), name);
  const paths = [{ source: join(cwd, 'public'), target: 'srv' }];
  const plain = { isSeed: false, isOwnerOnly: false, isRecreated: false, user: '', earlier: undefined };
  return { ...plain, destination: 'local/project', paths, checkout: 'laptop' };
}

test('a Git source asks before it replaces a copy that has ignored files', async (t) => {
  const lossCount = async (before: readonly string[], after: readonly string[]): Promise<number> => {
    const byHand = checkout(t, before);
    const sent = await withOrigins(await listUpload(byHand), byHand, { PATH: process.env['PATH'] });
    const earlier = uploadReference('shop/web:files', sent, {
      image: { ID: `sha256:${'1'.repeat(64)}` },
    } as never);
    const fromGit = { ...checkout(t, after), checkout: everyCheckout, earlier };
    return (await ignoredFilesLost(new Map([['web', [fromGit]]]))).length;
  };
  assert.equal(await lossCount(['a.html', 'a.js'], ['a.html']), 1);
  assert.equal(await lossCount(['a.html', 'a.js'], ['a.html', 'a.js']), 0);
  assert.equal(await lossCount(['a.html', 'b.html'], ['a.html']), 0);
});

test("what a Git source puts into a volume belongs to the service's user", async (t) => {
  const seed = { ...checkout(t, ['a']), isSeed: true, user: '4321:8765', checkout: everyCheckout };
  const { entries } = await listUpload(seed);
  assert.deepEqual(new Set(entries.map(({ uid, gid }) => `${uid}:${gid}`)), new Set(['4321:8765']));
});
