// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { listFiles, pushEntries } from '#images';
import { projectFiles } from '../read/project.ts';
import { changedMountWarnings, remotePathWarnings } from './changed-mounts.ts';
import { convertRelease, planRelease } from './plan.ts';
import { comparePushed } from './preview.ts';
import { listUpload, uploadReference } from './uploads.ts';

const text = `
name: shop
services:
  proxy: { image: "a:1", volumes: ["./nginx.conf:/nginx.conf:ro", "./site:/site"] }
  db: { image: "b:1", volumes: ["./pg:/pg", "./backups:/backups"] }
`;

async function released(t: TestContext) {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-uploads-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  let edits = 0;
  const edit = (name: string): void => {
    const path = join(cwd, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `\0${++edits}`);
    utimesSync(path, edits, edits);
  };
  for (const name of ['nginx.conf', 'site/logo', 'pg/17/PG_VERSION', 'pg/17/table']) edit(name);
  const source = { text, files: projectFiles(cwd, {}) };
  const request = { profiles: [], hostname: '' };
  const inspection = {
    source,
    request,
    namespace: 'a',
    allocs: [],
    hostVolumes: [],
    node: {},
    volumes: 'host',
  };
  const files = new Map<string, string>();
  const result = { image: { ID: `sha256:${'1'.repeat(64)}` } } as never;
  for (const [service, own] of planRelease(inspection as never).stack.uploads)
    for (const each of own)
      files.set(
        `${service}/${each.destination}`,
        uploadReference(`shop/${service}:files`, await listUpload(each), result),
      );
  const { job } = convertRelease(inspection as never, { images: new Map(), files });
  const changed = async (recreated?: string[]): Promise<string> => {
    const { stack } = planRelease({ ...inspection, job, request: { ...request, recreated } } as never);
    return [...(await comparePushed(stack, { job, imageSources: new Map() })).changed].join();
  };
  return {
    cwd,
    job,
    edit,
    changed,
    warnings: () =>
      changedMountWarnings(job, [], {
        read: async () => source,
        suggested: (words) => `serai compose ${words}`,
      }),
  };
}

test('a change of the local database replaces nothing, unlike one of other binary files', async (t) => {
  const { edit, changed, warnings } = await released(t);
  edit('pg/17/table');
  assert.deepEqual([await changed(), await warnings(), await changed(['db'])], ['', [], 'db']);
  edit('site/logo');
  assert.equal(await changed(), 'proxy');
});

test('warnings name an edited file, and a directory that stays in the cluster', async (t) => {
  const { edit, job, warnings } = await released(t);
  edit('nginx.conf');
  assert.match(String(await warnings()), /^proxy .*nginx\.conf.*"serai compose up proxy"$/);
  assert.match(
    String(remotePathWarnings(job, 'db', ['dump', '--file=/backups/a'])),
    /-p shop cp db:\/backups/,
  );
  assert.deepEqual(remotePathWarnings(job, 'db', ['dump', '/tmp/backups/a']), []);
});

test('a rejected upload names the file that was written to meanwhile', async (t) => {
  const { cwd, edit } = await released(t);
  const entries = await listFiles([{ source: cwd, target: '' }]);
  const value = (_: unknown, { body }: { body?: unknown }) =>
    body ? Promise.reject(new Error('damaged')) : [];
  const push = () => pushEntries(entries, { client: { value } as never, name: 'db', signal: t.signal });
  await assert.rejects(push(), /damaged/);
  edit('pg/17/table');
  await assert.rejects(push(), /table changed during the push: stop the program/);
});

test('a declaration overrides the guess whether a directory is data, which is uploaded once', async (t) => {
  const source = mkdtempSync(join(tmpdir(), 'serai-uploads-'));
  t.after(() => rmSync(source, { recursive: true }));
  const upload = { paths: [{ source, target: 'seed' }], isSeed: true, user: '', earlier: 'first' };
  const keptAs = async (holds?: string) => (await listUpload({ ...upload, holds } as never)).kept;

  assert.deepEqual([await keptAs(), await keptAs('data')], [undefined, 'first']);
  writeFileSync(join(source, 'PG_VERSION'), '17');
  assert.deepEqual([await keptAs(), await keptAs('files')], ['first', undefined]);
});
