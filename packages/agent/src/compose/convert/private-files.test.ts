// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import type { Job } from '@serai/api';
import { listFiles, packFiles } from '#images';
import { projectFiles } from '../read/project.ts';
import { composeJobOf } from '../release/converted-job.ts';
import { earlierServices } from '../release/plan.ts';
import { convertCompose } from './convert.ts';

const checkout = {
  '.env': 'KEY=HUSH-1\n',
  'conf/db.env': 'PASSWORD=HUSH-2\n',
  'conf/token': 'HUSH-3',
  '.env.staging': 'KEY=HUSH-5\n',
  'conf/linked': 'KEY=HUSH-6\n',
  'api/config/.env': 'KEY=HUSH-7\n',
  'node_modules/lib/.env': 'FIXTURE=1\n',
  '.git/config': 'HUSH-4',
  'wiki/.git/config': 'pages',
  'app.js': 'code',
};

/** Converts a project whose service `web` has these volumes, and returns its job file, items and uploaded bytes. */
async function release(t: TestContext, ...volumes: unknown[]) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-private-'));
  t.after(() => rmSync(directory, { recursive: true }));
  for (const [path, content] of Object.entries(checkout)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content);
  }

  symlinkSync('conf/linked', join(directory, 'web.env'));

  const services = {
    web: { image: 'web:1', volumes },
    db: { image: 'db:1', env_file: 'conf/db.env', secrets: ['token'] },
  };
  const { hcl, secretItems, uploads } = convertCompose({
    text: JSON.stringify({ name: 'shop', services, secrets: { token: { file: './conf/token' } } }),
    files: projectFiles(directory, {}),
    envPaths: [join(directory, '.env')],
    pushed: { images: new Map(), files: new Map() },
    volumes: 'host',
  });
  const entries = await listFiles((uploads.get('web') ?? []).flatMap(({ paths }) => paths));
  const items = [...secretItems].flatMap(([key, item]) =>
    key.startsWith('web__') && 'value' in item ? item.value : [],
  );
  return { hcl, items, uploaded: String(await buffer(packFiles(entries))) };
}

for (const mount of ['.:/app', '.:/app:ro'])
  test(`the mount ${mount} uploads no secret, and its service gets those files from the variable`, async (t) => {
    const { hcl, items, uploaded } = await release(t, mount);
    assert.doesNotMatch(uploaded + hcl, /HUSH/);
    for (const text of ['code', 'pages', '/conf/db.env']) assert.ok(uploaded.includes(text), text);
    assert.deepEqual(new Set(items.map((text) => /HUSH-(\d)/.exec(text)?.[1])), new Set('123567'));
    for (const path of ['.env', 'conf/db.env', 'conf/token'])
      assert.ok(hcl.includes(`:/app/${path}:ro"`), path);
  });

test('an env file that is mounted by itself is not uploaded, and not mounted twice', async (t) => {
  const { hcl, uploaded } = await release(t, '.:/app:ro', './.env:/app/.env');
  assert.doesNotMatch(uploaded + hcl, /HUSH/);
  assert.equal(hcl.split(':/app/.env:').length, 2);
});

test('env files below the project are not uploaded, in a directory or by themselves', async (t) => {
  for (const mount of ['./api:/app', './api/config/.env:/app/.env']) {
    const { hcl, items, uploaded } = await release(t, mount);
    assert.doesNotMatch(uploaded + hcl, /HUSH/);
    assert.deepEqual(items, ['KEY=HUSH-7\n']);
  }
});

test("a repository that is not the project's, and what is declared as data, are uploaded whole", async (t) => {
  assert.match((await release(t, './wiki:/wiki')).uploaded, /pages/);
  const data = { type: 'bind', source: './conf', target: '/conf', 'x-serai-mount': 'data' };
  assert.match((await release(t, data)).uploaded, /HUSH-2/);
});

for (const mount of ['.:/app', './.env:/app/.env:ro'])
  test(`a checkout without .env does not take it out of the mount ${mount} unnoticed`, (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'serai-private-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const path = join(directory, '.env');
    const convert = (job?: Job) =>
      convertCompose({
        text: JSON.stringify({ name: 'shop', services: { web: { image: 'web:1', volumes: [mount] } } }),
        files: projectFiles(directory, {}),
        envPaths: [path],
        pushed: { images: new Map(), files: new Map() },
        volumes: 'host',
        earlier: earlierServices(job),
      });
    const refusals = (job?: Job) => convert(job).findings.filter(({ text }) => /would lose/.test(text));
    writeFileSync(path, 'KEY=1');
    const { job } = composeJobOf(convert(), directory);

    rmSync(path);
    assert.deepEqual([refusals(job).map(({ kind }) => kind), refusals()], [['error'], []]);
    assert.doesNotMatch(refusals(job)[0]?.text ?? '', /empty/);
    writeFileSync(path, '');
    assert.deepEqual(refusals(job), []);
  });
