// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { GitCompose, make } from '@serai/api';
import { convertCompose, missingVariables } from '#compose';
import { readCheckout } from './read-checkout.ts';
import { ReleaseLog } from './release-log.ts';

/** Reads a repository with these files. Its `link` leads to a directory outside it, with the file `x`. */
function read(t: TestContext, files: Record<string, string>, compose: Partial<GitCompose> = {}) {
  const outside = realpathSync(mkdtempSync(join(tmpdir(), 'serai-checkout-')));
  t.after(() => rmSync(outside, { recursive: true }));
  const root = join(outside, 'content');
  mkdirSync(root);
  writeFileSync(join(outside, 'x'), 'A=1');
  symlinkSync(outside, join(root, 'link'));
  for (const [name, text] of Object.entries(files))
    if (name.endsWith('/')) mkdirSync(join(root, name), { recursive: true });
    else writeFileSync(join(root, name), text);
  const names = { source: 'git', namespace: 'dev', token: '', commit: '', repository: 'shop', path: '' };
  const request = {
    ...names,
    compose: make(GitCompose, compose),
    values: {},
    losses: [],
    accepted: [],
    knownEnvNames: null,
  };
  return readCheckout(root, request, {});
}
const service = (keys: string): string => `services:\n  web: { image: web, ${keys} }`;

test('a checkout is named after its repository, and reads only the env files that its source names', async (t) => {
  const files = {
    'compose.yaml': service(`environment: { A: "\${A:?}", B: "\${B:?}", C: "$C", D: "\${D:-1}" }`),
    '.env': 'A=1',
  };
  const source = await read(t, files);
  assert.deepEqual([source.names?.job, missingVariables(source)], ['shop', ['A', 'B', 'C']]);
  const named = await read(t, files, { EnvFiles: ['.env'], ProjectName: 'other' });
  assert.deepEqual([named.names?.job, missingVariables(named)], ['other', ['B', 'C']]);
});

test("a service's env_file is a committed .env only if its source names that", async (t) => {
  const files = { 'compose.yaml': service('env_file: .env'), '.env': 'PASSWORD=dev' };
  assert.equal((await read(t, files)).files?.envFile('.env'), undefined);
  assert.deepEqual(
    { ...(await read(t, files, { EnvFiles: ['.env'] })).files?.envFile('.env') },
    { PASSWORD: 'dev' },
  );
});

test('a submodule is not mounted as an empty directory', async (t) => {
  const source = await read(t, {
    'compose.yaml': service('volumes: ["./site:/site:ro"]'),
    'site/theme/': '',
  });
  const pushed = { images: new Map(), files: new Map() };
  assert.throws(() => convertCompose({ ...source, pushed }), /site\/theme is a Git submodule/);
});

test('a mount that stays on its node fails a commit that has files for it', async (t) => {
  const convert = async (files: Record<string, string>) => {
    const source = await read(t, { 'compose.yaml': service('volumes: ["./html:/html"]'), ...files });
    const earlier = new Map([
      ['web', { node: undefined, task: undefined, binds: new Map([['/html', '/srv/shop/html']]) }],
    ]);
    const place = { earlier, earlierPathSources: { '/srv/shop/html': ['html'] }, node: { hostname: 'm1' } };
    const { findings } = convertCompose({
      ...source,
      ...place,
      pushed: { images: new Map(), files: new Map() },
    });
    return findings.map(({ text }) => text).join('\n');
  };
  assert.match(await convert({ 'html/': '', 'html/index.html': 'new' }), /would not get this commit's files/);
  assert.doesNotMatch(await convert({ 'html/': '', 'html/.gitkeep': '' }), /would not get/);
});

test('a commit is built although its project has run the "image" so far', async (t) => {
  const source = await read(t, { 'compose.yaml': service('build: .'), Dockerfile: 'FROM scratch' });
  const pushed = { images: new Map(), files: new Map() };
  const { builds, hcl } = convertCompose({ ...source, pushed, prefersBuild: false });
  assert.deepEqual([...builds.keys()], ['web']);
  assert.doesNotMatch(hcl, /compose_build/, 'other meta would restart every service');
});

test('a file that Git lacks is never asked for in Git', async (t) => {
  const pushed = { images: new Map(), files: new Map() };
  const convert = async (text: string) =>
    convertCompose({ ...(await read(t, { 'compose.yaml': text })), pushed });
  await assert.rejects(convert(service('env_file: .env')), /run "serai compose up" once with that file/);
  await assert.rejects(
    convert(`${service('secrets: [s]')}\nsecrets: { s: { file: s.txt } }`),
    /To keep it out of Git/,
  );
});

test('no key, link or setting reads a file outside the repository', async (t) => {
  const pushed = { images: new Map(), files: new Map() };
  const convert = async (text: string, compose = {}) =>
    convertCompose({ ...(await read(t, { 'compose.yaml': text }, compose)), pushed });
  await convert(service('volumes: ["./compose.yaml:/x:ro"]'));
  for (const text of [
    service('env_file: ../x'),
    service('env_file: link/x'),
    service('label_file: link/x'),
    service('volumes: ["./link:/x:ro"]'),
    service('volumes: ["../x:/x:ro"]'),
    service('extends: { file: link/x, service: x }'),
    'include: [../x]',
    `${service('secrets: [s]')}\nsecrets: { s: { file: link/x } }`,
    `${service('configs: [s]')}\nconfigs: { s: { file: ../x } }`,
  ])
    await assert.rejects(convert(text), /is outside the repository/, text);
  for (const compose of [{ Files: ['link/x'] }, { EnvFiles: ['../x'] }])
    await assert.rejects(convert(service('init: true'), compose), /is outside the repository/);
});

test('a log has no value, also if that is split, encoded or colored', () => {
  let text = '';
  const log = new ReleaseLog((more) => {
    text += more;
  });
  log.conceal(['correct horse', 'first-line\nsecond-line']);
  for (const piece of [
    'a corr',
    'ect\x1b[0m horse\n',
    `${btoa('correct horse')} correct%20horse\n`,
    'second-line',
  ])
    log.write(piece);
  log.flush();
  assert.equal(text, 'a [redacted]\n[redacted]== [redacted]\n[redacted]\n');
});
