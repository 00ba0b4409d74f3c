// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { must } from '#base';
import { withCreatedVolumes } from '#model';
import { projectFiles } from '../read/project.ts';
import { checkoutOf } from './checkout.ts';
import { findLocalData } from './local-data.ts';
import { convertRelease } from './plan.ts';
import { withOrigins } from './upload-origins.ts';
import { listUpload, uploadReference } from './uploads.ts';
import { writtenDataLeftBehind } from './volumes.ts';

const text = '{ name: shop, services: { web: { image: "a:1", volumes: ["./m:/m"] } } }';

/** Returns a project whose first release had no directory to mount, or else that one with a file. */
function project(t: TestContext, directory?: string) {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-local-data-'));
  t.after(() => rmSync(cwd, { recursive: true }));
  const env = { PATH: process.env['PATH'], GIT_CEILING_DIRECTORIES: dirname(cwd) };
  if (directory) {
    mkdirSync(join(cwd, directory));
    writeFileSync(join(cwd, directory, 'conf'), '1');
  }
  const source = { text, files: projectFiles(cwd, {}) };
  const request = { profiles: [], hostname: '' };
  const base = { source, request, namespace: 'a', allocs: [], hostVolumes: [], node: {}, volumes: 'host' };
  const first = convertRelease(base as never);
  const inspection = {
    ...base,
    job: first.job,
    hostVolumes: first.stack.hostVolumes.map((Name) => ({ Name })),
  };
  const stack = () => convertRelease(inspection as never).stack;

  return {
    cwd,
    stack,
    git: (...args: string[]) => execFileSync('git', args, { cwd, env, stdio: 'ignore' }),
    write: (files: Readonly<Record<string, string>>): void => {
      for (const [name, content] of Object.entries(files)) {
        mkdirSync(dirname(join(cwd, name)), { recursive: true });
        writeFileSync(join(cwd, name), content);
      }
      source.files = projectFiles(cwd, {});
    },
    /** Returns whether the directory stays on this machine. */
    isHeld: async (IsUnwritten: boolean, selection?: object): Promise<boolean> => {
      const session = { env, signal: t.signal, client: { value: async () => ({ IsUnwritten }) } };
      const asked = { ...inspection, request: { ...request, selection } };
      return (await findLocalData(session as never, asked as never, stack())).length > 0;
    },
    /** Returns what a release with another mount leaves behind. */
    lossesOf: async (mount: string, value: () => Promise<object>): Promise<string> => {
      const other = { ...source, text: text.replace('./m:/m', mount) };
      const { job } = convertRelease({ ...inspection, source: other } as never);
      const session = { signal: t.signal, client: { value } };
      const stored = { ...inspection, job: withCreatedVolumes({ ...inspection.job, Namespace: 'a' }) };
      const losses = await writtenDataLeftBehind(session as never, stored as never, job);
      return losses.map((loss) => loss.text).join();
    },
    /** Releases the directory, and returns the origins of its paths. */
    release: async (): Promise<unknown> => {
      const upload = must(stack().uploads.get('web')?.[0], 'upload');
      const checkout = checkoutOf(source);
      const sent = await withOrigins(await listUpload(upload), upload, env);
      const reference = uploadReference('shop/web:files', sent, {
        image: { ID: `sha256:${'1'.repeat(64)}` },
      } as never);
      const files = new Map([[`web/${upload.destination}`, reference]]);
      inspection.job = convertRelease(inspection as never, { images: new Map(), files }).job;
      return JSON.parse(String(sent.entries.at(-1)?.bytes).replaceAll(checkout, 'here')).Paths;
    },
  };
}

const refusal = /"x-serai-mount: data".*"x-serai-mount: files"/;

test("a directory's first files reach an unwritten volume, and a written one only with a declaration", async (t) => {
  const { write, isHeld } = project(t);
  write({ 'm/upload': 'x' });
  assert.equal(await isHeld(true), false);
  await assert.rejects(isHeld(false), refusal);
  assert.equal(await isHeld(false, { keeps: 'none' }), true, 'a run is not refused');
  write({ 'm/PG_VERSION': '17' });
  assert.equal(await isHeld(true), true);
});

test('a directory that Git ignores stays out of a written volume, or needs a declaration if it was uploaded', async (t) => {
  const { write, git, isHeld, release } = project(t);
  git('init');
  write({ '.gitignore': 'm/*\n!.gitkeep', 'm/.gitkeep': '', 'm/upload': 'x' });
  assert.deepEqual([await isHeld(true), await isHeld(false)], [false, true]);

  await release();
  assert.equal(await isHeld(false), false);
  write({ 'm/another': 'x' });
  assert.equal(await isHeld(true), false);
  await assert.rejects(isHeld(false), refusal);
});

test('ignored files beside tracked ones reach a written volume only with a declaration', async (t) => {
  const { cwd, write, git, isHeld, release } = project(t);
  git('init');
  write({ '.gitignore': 'm/*\n!default.svg', 'm/default.svg': '1' });
  git('add', '.');
  await release();
  write({ 'm/2.txt': 'local' });
  assert.equal(await isHeld(true), false);
  await assert.rejects(isHeld(false), refusal);
  await assert.rejects(isHeld(false), /such as \S+2\.txt/);

  await release();
  write({ 'm/default.svg': '2' });
  assert.equal(await isHeld(false), false, 'the volume has the same ignored files');
  write({ 'm/2.txt': 'other' });
  await assert.rejects(isHeld(false), refusal);
  rmSync(join(cwd, 'm/2.txt'));
  assert.equal(await isHeld(false), false, 'this checkout has none');
});

test('env files, bytecode and nested repositories are no local data', async (t) => {
  const { write, git, isHeld, release } = project(t);
  git('init');
  write({ '.gitignore': '.env\n__pycache__', 'm/app.py': '1' });
  await release();
  write({ 'm/.env': 'A=1', 'm/__pycache__/app.pyc': '\0', 'm/library/code.py': '1' });
  git('init', 'm/library');
  assert.equal(await isHeld(false), false);
});

test('adding ":ro" leaves data behind only if a task may have written some', async (t) => {
  const { lossesOf } = project(t, 'm');
  assert.equal(await lossesOf('./m:/m:ro', async () => ({ IsUnwritten: true })), '');
  for (const answer of [async () => ({ IsUnwritten: false }), () => Promise.reject(new Error('down'))])
    assert.match(await lossesOf('./m:/m:ro', answer), /its data in \/m stays behind/);
});

test('an upload says which checkouts have its paths', async (t) => {
  const { write, git, release } = project(t);
  write({ '.gitignore': 'media', 'm/d/page': '1', 'm/d/draft': '1', 'm/media/a': '1' });
  const own = { d: 'here', 'd/page': 'here', 'd/draft': 'here' };
  assert.deepEqual(await release(), { ...own, media: 'here', 'media/a': 'here' });
  git('init');
  git('add', 'm/d/page');
  assert.deepEqual(await release(), { ...own, d: 'tracked', 'd/page': 'tracked' });
});

test('an emptied directory is uploaded, unless Git has ignored a file of it', async (t) => {
  for (const [ignored, uploads] of [
    ['other', 1],
    ['page', 0],
  ] as const) {
    const { cwd, write, git, release, stack } = project(t);
    git('init');
    write({ '.gitignore': ignored, 'm/page': '1' });
    await release();
    rmSync(join(cwd, 'm/page'));
    assert.equal(stack().uploads.size, uploads);
  }
});
