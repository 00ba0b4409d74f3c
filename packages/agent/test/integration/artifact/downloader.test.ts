// SPDX-License-Identifier: MPL-2.0
// Tests the fetcher's sandbox with real processes.

import assert from 'node:assert/strict';
import { chmodSync, lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, systemClock, systemRandom } from '#base';
import { Supervisor } from '#supervisor';
import {
  ArtifactDownloader,
  type DownloaderOptions,
  type DownloadTarget,
} from '../../../src/artifact/index.ts';
import { sandboxedFetcher } from '../../../src/artifact/sandbox.ts';
import { makeFolder, makeRepository, openSite, type Page } from './site.ts';

const isRoot = process.getuid?.() === 0;
const never = new AbortController().signal;
const order = { options: {}, headers: {}, mode: 'any', fileName: '', insecure: false } as const;

interface Scene {
  readonly directory: string;
  get(source: string, place?: Partial<DownloadTarget>): Promise<void>;
}

function scene(t: TestContext, options: Partial<DownloaderOptions> = {}): Scene {
  const root = makeFolder(t);
  const directory = join(root, 'given');
  mkdirSync(directory);
  const supervisor = new Supervisor(
    { cacheDir: join(root, 'helper') },
    { clock: systemClock, log: nullLogger },
  );
  const downloader = new ArtifactDownloader(
    {
      stateDir: join(root, 'state'),
      limits: { downloadBytes: 1e6, unpackedBytes: 1e6, files: 100 },
      timeouts: { httpMs: 60_000, gitMs: 60_000, s3Ms: 60_000 },
      isolated: true,
      extraPaths: [],
      env: {},
      ...options,
    },
    { supervisor, clock: systemClock, random: systemRandom },
  );
  const place = { directory, owner: undefined, signal: never, onProgress: () => {} };
  return {
    directory,
    get: (source, more) => downloader.get({ ...order, source }, { ...place, ...more }),
  };
}

test('a fetcher works under directories that only the agent can access', async (t) => {
  const site = await openSite(t, { '/file': 'content' });
  const { get, directory } = scene(t);
  chmodSync(join(directory, '..'), 0o700);
  await get(`${site.url}/file`, isRoot ? { owner: { uid: 4321, gid: 8765 } } : {});
  assert.equal(readFileSync(join(directory, 'content/file'), 'utf8'), 'content');
  if (isRoot) assert.equal(lstatSync(join(directory, 'content/file')).uid, 4321);
});

test('a download works when the operator disables the sandbox', async (t) => {
  const site = await openSite(t, { '/file': 'content' });
  const { get, directory } = scene(t, { isolated: false });
  await get(`${site.url}/file`);
  assert.equal(readFileSync(join(directory, 'content/file'), 'utf8'), 'content');
});

test('a repository is cloned inside the sandbox', async (t) => {
  const site = await openSite(t);
  makeRepository(t, site);
  const { get, directory } = scene(t);
  await get(`git::${site.url}/repo.git`);
  assert.equal(readFileSync(join(directory, 'content/dir/file'), 'utf8'), 'two');
});

test("without the sandbox, git reads the agent's home directory only if the operator passes HOME", async (t) => {
  const headers = new Set<unknown>();
  const site = await openSite(t, {
    '*': (request, response) => {
      headers.add(request.headers['x-node']);
      response.writeHead(404).end();
    },
  });
  const HOME = makeFolder(t);
  writeFileSync(join(HOME, '.gitconfig'), '[http]\nextraHeader = X-Node: secret\n');
  const before = process.env['HOME'];
  t.after(() => Object.assign(process.env, { HOME: before }));
  process.env['HOME'] = HOME;
  await assert.rejects(scene(t, { isolated: false }).get(`git::${site.url}/repo.git`));
  assert.deepEqual([...headers], [undefined]);
  await assert.rejects(scene(t, { isolated: false, env: { HOME } }).get(`git::${site.url}/repo.git`));
  assert.deepEqual([...headers], [undefined, 'secret']);
});

test('errors are reported unchanged, and a slow download times out', async (t) => {
  const site = await openSite(t, { '/slow': () => {} });
  const { get } = scene(t);
  await assert.rejects(get(`${site.url}/nothing`), /\/nothing returned 404: there is no such file/);
  const impatient = scene(t, { timeouts: { httpMs: 1_500, gitMs: 1, s3Ms: 1 } });
  await assert.rejects(
    impatient.get(`${site.url}/slow`),
    /within 1.5 s \(client.artifact.http_read_timeout\)/,
  );
  const canceled = new AbortController();
  canceled.abort();
  await assert.rejects(get(`${site.url}/slow`, { signal: canceled.signal }));
});

test('a proxy set in the environment is used', async (t) => {
  const asked: string[] = [];
  const proxy = await openSite(t, {
    '*': (request, response) => {
      asked.push(request.url ?? '');
      response.end('by proxy');
    },
  });
  const { get, directory } = scene(t, { env: { HTTP_PROXY: proxy.url } });
  await get('http://elsewhere.test/file');
  assert.deepEqual(asked, ['http://elsewhere.test/file']);
  assert.equal(readFileSync(join(directory, 'content/file'), 'utf8'), 'by proxy');
});

test("the instance's role signs only for the node's own store, and only if the operator allows it", async (t) => {
  const role = { AccessKeyId: 'ROLEKEY', SecretAccessKey: 'hush', Token: 'session' };
  const path = '/latest/meta-data/iam/security-credentials/';
  let sessions = 0;
  const metadata = await openSite(t, {
    '/latest/api/token': (_, response) => void response.end(`token-${++sessions}`),
    '*': ({ url, headers }, response) => {
      if (headers['x-aws-ec2-metadata-token'] !== `token-${sessions}`) response.writeHead(401).end();
      else response.end(url === path ? 'web' : url === `${path}web` ? JSON.stringify(role) : '');
    },
  });
  const seen: string[] = [];
  const page: Page = ({ headers }, response) => {
    seen.push(
      `${/Credential=(\w+)/.exec(headers.authorization ?? '')?.[1]} ${headers['x-amz-security-token']}`,
    );
    response.end('data');
  };
  const own = await openSite(t, { '*': page });
  const other = await openSite(t, { '*': page });
  const env = { AWS_ENDPOINT_URL: own.url };
  await scene(t, { env, instanceRoleUrl: metadata.url }).get(`s3::${own.url}/bucket/key`);
  await scene(t, { env, instanceRoleUrl: metadata.url }).get(`s3::${other.url}/bucket/key`);
  await scene(t, { env }).get(`s3::${own.url}/bucket/key`);
  assert.deepEqual(seen, ['ROLEKEY session', 'undefined undefined', 'undefined undefined']);
  assert.equal(sessions, 1);
});

/** A script that runs instead of the fetcher and reports what it can see. */
const look = `
const fs = require('node:fs');
const attempt = (work) => { try { return work() ?? true; } catch (error) { return error.code; } };
const [, , work, home] = process.argv;
console.log(JSON.stringify({
  user: process.getuid(),
  root: fs.readdirSync('/').sort(),
  processes: fs.readdirSync('/proc').filter((name) => /^\\d+$/.test(name)).length,
  secret: attempt(() => fs.readFileSync(process.env.SECRET, 'utf8')),
  shadow: attempt(() => fs.readFileSync('/etc/shadow', 'utf8')),
  gitconfig: fs.existsSync('/etc/gitconfig'),
  tlsKeys: fs.existsSync('/etc/ssl/private') ? fs.readdirSync('/etc/ssl/private') : [],
  oomScore: fs.readFileSync('/proc/self/oom_score_adj', 'utf8').trim(),
  random: attempt(() => fs.readSync(fs.openSync('/dev/urandom'), Buffer.alloc(8))),
  programs: fs.readdirSync('/usr').sort(),
  program: attempt(() => fs.writeFileSync('/program/x', '')),
  system: attempt(() => fs.writeFileSync('/usr/x', '')),
  given: attempt(() => fs.writeFileSync(work + '/x', '')),
  own: attempt(() => fs.writeFileSync(home + '/x', '')),
  variables: Object.keys(process.env).sort(),
}));`;

test('the sandbox exposes nothing of the node except its binaries', {
  skip: !isRoot && 'needs root',
}, async (t) => {
  const root = makeFolder(t);
  const folder = (name: string): string => {
    mkdirSync(join(root, name));
    return join(root, name);
  };
  writeFileSync(join(root, 'secret'), 'hush');
  writeFileSync(join(folder('program'), 'look.cjs'), look);
  const supervisor = new Supervisor(
    { cacheDir: join(root, 'helper') },
    { clock: systemClock, log: nullLogger },
  );
  const session = await supervisor.open(
    sandboxedFetcher({
      mountPoint: folder('mount'),
      directory: folder('given'),
      installDir: join(root, 'program'),
      entry: 'look.cjs',
      node: process.execPath,
      uid: 61_200,
      owner: undefined,
      isRoot,
      extraPaths: [],
      env: { SECRET: join(root, 'secret') },
    }),
  );
  const text = (await session.stdout.toArray()).join('');
  const complaint = (await session.stderr.toArray()).join('');
  assert.equal((await session.wait()).exitCode, 0, complaint);
  const { root: top, variables, processes, ...seen } = JSON.parse(text);
  assert.deepEqual(seen, {
    user: 61_200,
    secret: 'ENOENT',
    shadow: 'ENOENT',
    gitconfig: false,
    tlsKeys: [],
    oomScore: '1000',
    random: 8,
    // Includes git's helpers, wherever the distribution keeps them: lib/git-core or libexec/git-core.
    programs: readdirSync('/usr').sort(),
    program: 'EROFS',
    system: 'EROFS',
    given: true,
    own: true,
  });
  assert.ok(processes <= 2, 'none but its own');
  for (const name of ['root', 'var', 'run', 'tmp/serai-artifact']) assert.ok(!top.includes(name), name);
  assert.deepEqual(
    variables,
    ['HOME', 'OLDPWD', 'PATH', 'PWD', 'SECRET'].filter((name) => variables.includes(name)),
  );
});
