// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ComposeBuild } from '../convert/service-context.ts';
import { listBuildInputs } from './node-build-inputs.ts';

/** Creates a repository next to a file `secret`. A content that starts with `->` is a link's target. */
function repository(t: TestContext, files: Readonly<Record<string, string>>) {
  const parent = mkdtempSync(join(tmpdir(), 'serai-inputs-'));
  t.after(() => rmSync(parent, { recursive: true }));
  const root = join(parent, 'repository');
  for (const [name, text] of Object.entries({ '../secret': 'x', Dockerfile: 'FROM scratch', ...files })) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    if (text.startsWith('->')) symlinkSync(text.slice(2), path);
    else writeFileSync(path, text);
  }
  return async (more: Partial<ComposeBuild> = {}, context = '.'): Promise<string[]> => {
    const plain = {
      name: 'shop/web',
      dockerfile: undefined,
      args: {},
      target: undefined,
      platform: undefined,
    };
    const entries = await listBuildInputs({ ...plain, context: join(root, context), ...more }, root);
    return entries.flatMap(({ path }) => /^context\/(.+)/.exec(path)?.[1] ?? []);
  };
}

test('the context leaves out what .dockerignore names, and the last rule decides', async (t) => {
  const rules = '# a\n.*\nDockerfile\n/modules/\n**/*.lo[g]\ndocs\n!docs/keep?.md\n*.md\n';
  const names = 'a.md src/a.md src/deep/a.log docs/keep1.md docs/old/b.md .env'.split(' ');
  const files = Object.fromEntries(names.map((name) => [name, '']));
  const list = repository(t, { ...files, '.dockerignore': rules, 'modules/link': '->/etc' });
  assert.deepEqual(await list(), ['docs', 'docs/keep1.md', 'src', 'src/a.md', 'src/deep']);
});

test("a Dockerfile's own ignore file replaces that of the context", async (t) => {
  const list = repository(t, { '.dockerignore': 'a', 'Dockerfile.dockerignore': '*\n!a', a: '', b: '' });
  assert.deepEqual(await list(), ['a']);
});

test('nothing outside the repository is read', async (t) => {
  const outside = { code: 'invalid', message: /outside the/ };
  for (const name of ['link', 'Dockerfile', '.dockerignore'])
    await assert.rejects(repository(t, { [name]: '->../secret' })(), outside);
  await assert.rejects(repository(t, {})({ dockerfile: '../secret' }), outside);
  await assert.rejects(repository(t, {})({}, '..'), outside);
  await assert.rejects(repository(t, { up: '->..' })({}, 'up'), outside);
});

test("keys that a node can't honor are rejected", async (t) => {
  const list = repository(t, {});
  const flags = { network: ['--network=host'], ssh: [], pull: ['--pull'] };
  const rest = {
    directory: '',
    composeFile: '',
    service: '',
    env: {},
    contexts: [],
    inlineDockerfile: undefined,
  };
  await assert.rejects(list({ definition: { ...rest, flags } }), /support "build.network", "build.ssh"\./);
  await assert.rejects(list({ context: 'https://example.com/app.git' }), /a remote context/);
});

test('a pointer of Git LFS is not built into an image', async (t) => {
  const logo = `version https://git-lfs.github.com/spec/v1\noid sha256:${'1'.repeat(64)}\nsize 12345\n`;
  await assert.rejects(repository(t, { logo })(), /logo is in Git LFS: install git-lfs/);
  assert.deepEqual(await repository(t, { logo, '.dockerignore': '*' })(), []);
});
