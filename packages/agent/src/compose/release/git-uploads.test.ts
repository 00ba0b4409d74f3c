// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { everyCheckout } from '#model';
import type { Upload } from '../convert/service-context.ts';
import { listUpload, replacedCopies, uploadReference } from './uploads.ts';

/** Returns the upload of a checkout's directory `public`. */
function checkout(t: TestContext, names: readonly string[]): Upload {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-origins-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  mkdirSync(join(cwd, 'public'));
  for (const name of names) writeFileSync(join(cwd, 'public', name), name);
  const paths = [{ source: join(cwd, 'public'), target: 'srv' }];
  const plain = { isSeed: false, isOwnerOnly: false, isRecreated: false, user: '', earlier: undefined };
  return { ...plain, destination: 'local/project', paths, checkout: 'laptop' };
}

test('a copy of a directory counts as replaced only if it differs', async (t) => {
  const result = { image: { ID: `sha256:${'1'.repeat(64)}` } } as never;
  const earlier = uploadReference(
    'shop/web:files',
    await listUpload(checkout(t, ['a.html', 'a.js'])),
    result,
  );
  const lossCount = async (names: readonly string[]): Promise<number> =>
    (await replacedCopies(new Map([['web', [{ ...checkout(t, names), earlier }]]]))).length;
  assert.equal(await lossCount(['a.html']), 1);
  assert.equal(await lossCount(['a.html', 'a.js']), 0);
});

test("what a Git source puts into a volume belongs to the service's user", async (t) => {
  const seed = { ...checkout(t, ['a']), isSeed: true, user: '4321:8765', checkout: everyCheckout };
  const { entries } = await listUpload(seed);
  assert.deepEqual(new Set(entries.map(({ uid, gid }) => `${uid}:${gid}`)), new Set(['4321:8765']));
});
