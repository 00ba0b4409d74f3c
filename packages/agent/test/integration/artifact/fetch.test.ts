// SPDX-License-Identifier: MPL-2.0
// Tests the fetcher in this process. Its sandbox has a separate test.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, mkdirSync, readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { systemClock, tarEnd, tarHeader } from '#base';
import { DownloadBudget } from '../../../src/artifact/fetch/budget.ts';
import { addressCheck } from '../../../src/artifact/fetch/denied-addresses.ts';
import { checkRepositorySize, cloneRepository } from '../../../src/artifact/fetch/git.ts';
import { downloadText } from '../../../src/artifact/fetch/http-download.ts';
import type { FetchRequest } from '../../../src/artifact/protocol.ts';
import { parseArtifactSource } from '../../../src/artifact/source/artifact-source.ts';
import { get, type Item, mib, names, tar } from './in-process.ts';
import { makeFolder, makeRepository, openSite } from './site.ts';

const fixtures = join(import.meta.dirname, '../../fixtures/artifact');
const fixture = (name: string): Buffer => readFileSync(join(fixtures, name));

test('every archive format unpacks to the same files, permissions and links', async (t) => {
  const kinds = ['tar.gz', 'tar.bz2', 'tar.xz', 'tar.zst', 'zip'];
  const site = await openSite(
    t,
    Object.fromEntries(kinds.map((kind) => [`/app.${kind}`, fixture(`app.${kind}`)])),
  );
  for (const kind of kinds) {
    const content = await get(t, `${site.url}/app.${kind}`);
    assert.deepEqual(names(content), ['bin', 'bin/run', 'link', 'read.me'], kind);
    assert.equal(lstatSync(join(content, 'bin/run')).mode & 0o7777, 0o755, kind);
    assert.equal(lstatSync(join(content, 'read.me')).mode & 0o7777, 0o640, kind);
    assert.equal(readlinkSync(join(content, 'link')), 'bin/run', kind);
    assert.equal(readFileSync(join(content, 'read.me'), 'utf8'), 'text\n', kind);
  }
});

test('the mode determines how a file or an archive is written', async (t) => {
  const site = await openSite(t, {
    '/app.zip': fixture('app.zip'),
    '/read.me.bz2': fixture('read.me.bz2'),
    '/app.jar': 'jar',
  });
  const one = async (path: string, order: Partial<FetchRequest> = {}): Promise<string[]> =>
    names(await get(t, site.url + path, order));
  assert.deepEqual(await one('/app.jar?token=x'), ['app.jar']);
  assert.deepEqual(await one('/app.jar', { mode: 'file' }), ['wanted']);
  assert.deepEqual(await one('/app.jar', { options: { filename: 'b.jar' } }), ['b.jar']);
  assert.deepEqual(await one('/read.me.bz2'), ['read.me']);
  assert.deepEqual(await one('/app.zip', { options: { archive: 'false' } }), ['app.zip']);
  assert.deepEqual(await one('/app.zip//bin'), ['run']);
  assert.deepEqual(await one('/app.zip//b*', { mode: 'file' }), ['wanted']);
  await assert.rejects(
    one('/app.jar', { mode: 'dir' }),
    /one file: mode = "dir" is for archives and directories/,
  );
  await assert.rejects(one('/app.zip', { mode: 'file' }), /exactly one file, but the artifact has several/);
  await assert.rejects(one('/app.zip//nothing'), /"\/\/nothing" of .* does not exist/);
});

test('a checksum is verified before anything is unpacked', async (t) => {
  const data = fixture('app.tar.gz');
  const digest = createHash('sha256').update(data).digest('hex');
  const site = await openSite(t, {
    '/app.tar.gz': data,
    '/sums': `${digest}  app.tar.gz\n`,
    '/none': 'x\ny',
  });
  const source = `${site.url}/app.tar.gz`;
  for (const checksum of [`sha256:${digest}`, digest.toUpperCase(), `file:${site.url}/sums`])
    assert.ok((await get(t, source, { options: { checksum } })).length > 0);
  const wrong = { options: { checksum: `sha256:${'0'.repeat(64)}` } };
  await assert.rejects(get(t, source, wrong), new RegExp(`its sha256 is ${digest}, expected 000`));
  await assert.rejects(
    get(t, source, { options: { checksum: `file:${site.url}/none` } }),
    /no checksum for app.tar.gz/,
  );
});

test('headers are sent only to the site that the job names', async (t) => {
  const seen: string[] = [];
  const other = await openSite(t, {
    '/file': (request, response) => {
      seen.push(`other ${request.headers['private-token']}`);
      response.end('x');
    },
  });
  const site = await openSite(t, {
    '/file': (request, response) => {
      seen.push(`site ${request.headers['private-token']}`);
      response.writeHead(302, { location: `${other.url}/file` }).end();
    },
    '/loop': (_, response) => void response.writeHead(302, { location: '/loop' }).end(),
    '/local': (_, response) =>
      void response.writeHead(302, { location: `file://${import.meta.filename}` }).end(),
    '/closed': (_, response) => void response.writeHead(403).end(),
  });
  await get(t, `${site.url}/file`, { headers: { 'PRIVATE-TOKEN': 'hush' } });
  assert.deepEqual(seen, ['site hush', 'other undefined']);
  await assert.rejects(get(t, `${site.url}/local`), /redirects to a URL that is not HTTP or HTTPS/);
  await assert.rejects(get(t, `${site.url}/loop`), /redirects more than 10 times/);
  await assert.rejects(get(t, `${site.url}/closed?key=hush`), /closed returned 403: check the credentials/);
});

test('limits stop an endless download and an archive bomb, and the error names the setting', async (t) => {
  const large = Buffer.alloc(2 * mib);
  const site = await openSite(t, {
    '/told': large,
    '/untold': (_, response) => {
      response.on('error', () => {});
      const more = (): void => {
        while (response.write(large));
        response.once('drain', more);
      };
      more();
    },
    '/bomb.gz': gzipSync(large),
    '/bomb.tar.gz': gzipSync(tar([{ name: 'large' }, large])),
    '/deep.tar': tar([{ name: `${'d/'.repeat(30)}f` }, '']),
    '/many.tar': tar(...Array.from({ length: 30 }, (_, i): Item => [{ name: `f${i}` }, ''])),
  });
  await assert.rejects(
    get(t, `${site.url}/told`),
    /more than 1048576 bytes.*client\.artifact\.http_max_size/,
  );
  await assert.rejects(get(t, `${site.url}/untold`), /http_max_size/);
  await assert.rejects(get(t, `${site.url}/bomb.gz`), /client\.artifact\.decompression_size_limit/);
  await assert.rejects(get(t, `${site.url}/bomb.tar.gz`), /client\.artifact\.decompression_size_limit/);
  await assert.rejects(get(t, `${site.url}/deep.tar`), /decompression_file_count_limit/);
  await assert.rejects(get(t, `${site.url}/many.tar`), /more than 20 files.*decompression_file_count_limit/);
});

test('a tar entry whose name is not UTF-8 is an error, not a renamed file', async (t) => {
  const site = await openSite(t);
  const entry = {
    kind: 'file',
    sizeBytes: 0,
    mode: 0o644,
    uid: 0,
    gid: 0,
    modifiedMs: 0,
    target: '',
  } as const;
  site.pages.set('/a.tar', Buffer.concat([tarHeader({ ...entry, path: 'caf\udce9' }), tarEnd]));
  await assert.rejects(get(t, `${site.url}/a.tar`), /a name that is not UTF-8/);
});

test('no entry name or link in an archive escapes the destination', async (t) => {
  const link = (name: string, linkname: string, type: 'symlink' | 'link' = 'symlink'): Item => [
    { name, linkname, type },
    '',
  ];
  const hostile: readonly (readonly Item[])[] = [
    [[{ name: '../out' }, 'x']],
    [[{ name: 'a/../../out' }, 'x']],
    [link('l', '/etc')],
    [link('l', '..')],
    [link('a/l', '../../out')],
    [link('deep/er/up', '../..'), link('l', 'deep/er/up/..')],
    [link('...', '.'), link('x', '.../.../.../../../..')],
    [link('....', '.'), link('x', './..../..')],
    [link('a/b/up', '../..'), link('a/b/up/l', '../..')],
    [link('a/up', '..'), link('a/up/l', '..'), [{ name: 'l/out' }, 'x']],
    [link('hard', '../out', 'link')],
  ];
  const site = await openSite(t);
  for (const [index, items] of hostile.entries()) {
    site.pages.set('/a.tar', tar(...items));
    await assert.rejects(get(t, `${site.url}/a.tar`), /points outside it/, `archive ${index}`);
  }
  for (const target of ['d/l', 'd', 'missing', '/etc/passwd']) {
    site.pages.set('/a.tar', tar(link('d/l', '../x'), link('h', target, 'link')));
    const message = new RegExp(
      `hard link "h" to "${target}", which is not a regular file earlier in the archive$`,
    );
    await assert.rejects(get(t, `${site.url}/a.tar`), message);
  }
  site.pages.set('/a.tar', tar([{ name: '/abs', mode: 0o6755 }, 'x'], link('same', 'abs', 'link')));
  const content = await get(t, `${site.url}/a.tar`);
  assert.deepEqual(names(content), ['abs', 'same']);
  assert.equal(lstatSync(join(content, 'abs')).mode & 0o7777, 0o755, 'nothing that gives rights');
  const special = (['fifo', 'character-device', 'block-device'] as const).map(
    (type): Item => [{ name: type, type }, ''],
  );
  site.pages.set(
    '/a.tar',
    tar(...special, [{ name: '.../f' }, 'x'], link('l', '...'), [{ name: 'l/g' }, 'y']),
  );
  const harmless = await get(t, `${site.url}/a.tar`);
  assert.deepEqual(
    [readdirSync(harmless).sort(), names(join(harmless, '...'))],
    [
      ['...', 'l'],
      ['f', 'g'],
    ],
  );
  site.pages.set('/a.tar', 'no archive');
  await assert.rejects(get(t, `${site.url}/a.tar`), /can't be unpacked as tar.*archive = false/);
});

test('a repository is cloned at a branch, tag or commit', async (t) => {
  const site = await openSite(t);
  const commits = makeRepository(t, site);
  const source = `git::${site.url}/repo.git`;
  assert.equal(readFileSync(join(await get(t, source), 'dir/file'), 'utf8'), 'two');
  for (const ref of ['v1', commits[0] ?? '', (commits[0] ?? '').slice(0, 8)])
    assert.equal(readFileSync(join(await get(t, `${source}//dir?ref=${ref}`), 'file'), 'utf8'), 'one', ref);
  for (const query of ['', '?ref=v1'])
    assert.match(
      String(execFileSync('git', ['-C', await get(t, source + query), 'describe', '--tags'])),
      /^v1\b/,
    );
  await assert.rejects(get(t, `${source}?ref=--upload-pack=x`), /not a valid branch/);
  const tiny = { limits: { downloadBytes: 100, unpackedBytes: 0, files: 0 } };
  await assert.rejects(
    get(t, source, tiny),
    /http_max_size/,
    'also when the clone ends before the first look',
  );
  for (const authority of ['-oName=x', 'a;b@127.0.0.1', 'git@a$(b)'])
    await assert.rejects(
      get(t, `git::ssh://${authority}/repo`),
      /characters that are not allowed/,
      authority,
    );
  await assert.rejects(get(t, `${source}?ref=nowhere`), /git failed to clone .*nowhere/);
  await assert.rejects(get(t, source, { options: { sshkey: 'eA==' } }), /private key in base64/);
  await assert.rejects(get(t, source, { options: { checksum: '0'.repeat(32) } }), /pin a commit/);
});

/** A fake ssh that looks up the host key according to its arguments, as ssh does, then runs the command locally. */
const ssh = `#!/bin/sh
port=22
while :; do
  case $1 in
    -o) case $2 in UserKnownHostsFile=*) known=\${2#*=} ;; esac; shift 2 ;;
    -F) shift 2 ;;
    -p) port=$2; shift 2 ;;
    -*) shift ;;
    *) break ;;
  esac
done
found=$(ssh-keygen -F "[\${1#*@}]:$port" -f "$known" | tail -n 1)
case $found in
  *' AAAAold') echo '@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @' >&2 ;;
  *' AAAAnew') exec sh -c "$2" ;;
esac
echo 'Host key verification failed.' >&2
exit 255
`;

test('cloning over SSH requires a known host key, and the error names the host and the fix', async (t) => {
  const folder = makeFolder(t);
  writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 });
  execFileSync('git', ['init', '--quiet', '--bare', join(folder, 'repo')]);
  const path = process.env['PATH'];
  t.after(() => {
    process.env['PATH'] = path;
  });
  process.env['PATH'] = `${folder}:${path}`;
  const clone = (key: string): Promise<string> =>
    get(t, `git::ssh://git@code.example.com:2222${folder}/repo`, {
      knownHosts: key === '' ? '' : `[code.example.com]:2222 ssh-ed25519 ${key}\n`,
    });
  await assert.rejects(
    clone(''),
    /key of code\.example\.com is not known .*ssh_known_hosts \(ssh-keyscan -p 2222 code\.example\.com\)/,
  );
  await assert.rejects(
    clone('AAAAold'),
    /code\.example\.com has a different SSH host key than this node knows/,
  );
  await assert.rejects(clone('AAAAnew'), /HEAD/, 'the host is asked, and its repository is empty');
});

test('a submodule cannot be a local path, even where git is configured to allow it', async (t) => {
  const site = await openSite(t);
  const local = makeFolder(t);
  execFileSync('git', ['init', '--quiet', local]);
  const settings = {
    GIT_CONFIG_COUNT: '1',
    GIT_CONFIG_KEY_0: 'protocol.file.allow',
    GIT_CONFIG_VALUE_0: 'always',
  };
  const before = { ...process.env };
  Object.assign(process.env, settings);
  t.after(() => {
    for (const name of Object.keys(settings)) delete process.env[name];
    Object.assign(process.env, before);
  });
  makeRepository(t, site, local);
  await assert.rejects(get(t, `git::${site.url}/repo.git`), /transport 'file' not allowed/);
});

test('the size of a repository includes names that are not UTF-8, and its entries are limited', async (t) => {
  const folder = makeFolder(t);
  const odd = Buffer.concat([Buffer.from(`${folder}/`), Buffer.of(0xff)]);
  mkdirSync(odd);
  writeFileSync(Buffer.concat([odd, Buffer.from('/file')]), 'four');
  const budget = new DownloadBudget({ downloadBytes: mib, unpackedBytes: 0, files: 0 });
  assert.equal(await checkRepositorySize(folder, budget), 4);
  await assert.rejects(checkRepositorySize(folder, budget, 2), /more than 2 files and directories/);
});

test('a redirect to a name in unescaped UTF-8 keeps its bytes', async (t) => {
  const location = Buffer.from('/café').toString('latin1');
  const site = await openSite(t, {
    '/file': (_, response) => void response.writeHead(302, { location }).end(),
    '/caf%C3%A9': 'x',
  });
  await assert.doesNotReject(get(t, `${site.url}/file`));
});

test('a denied address is not contacted: directly, by name or after a redirect', async (t) => {
  let requests = 0;
  const closed = await openSite(t, { '*': (_, response) => void response.end(String(++requests)) });
  const { port } = new URL(closed.url);
  const redirecting = await openSite(
    t,
    { '*': (_, response) => void response.writeHead(302, { location: closed.url }).end() },
    '127.0.0.2',
  );
  const denied = addressCheck(undefined, ['127.0.0.1']);
  for (const url of [
    closed.url,
    `http://localhost:${port}`,
    `http://[::ffff:127.0.0.1]:${port}`,
    redirecting.url,
  ])
    await assert.rejects(
      downloadText({ url: new URL(url), headers: {}, insecure: false, denied }, systemClock),
      { code: 'denied' },
      url,
    );
  assert.equal(requests, 0);
  assert.equal(
    await downloadText(
      { url: new URL(`http://localhost:${port}`), headers: {}, insecure: false },
      systemClock,
    ),
    '1',
  );
});

test("a confined job's artifact does not reach the loopback, by any getter", async (t) => {
  let requests = 0;
  const site = await openSite(t, { '*': (_, response) => void response.end(String(++requests)) });
  const { port } = new URL(site.url);
  for (const source of [
    `${site.url}/file`,
    `http://localhost:${port}/file`,
    `s3::${site.url}/bucket/key`,
    `git::${site.url}/repo.git`,
    `git::http://localhost:${port}/repo.git`,
    `git::git://127.0.0.1:${port}/repo.git`,
  ])
    await assert.rejects(
      get(t, source, { confinement: { taskNetworks: [], nodeAddresses: [] } }),
      /on the node's loopback/,
      source,
    );
  assert.equal(requests, 0);
});

test('the proxy of a confined clone passes allowed addresses, and checks those of submodules', async (t) => {
  const closed = await openSite(t, {}, '127.0.0.2');
  const clone = async (submoduleUrl?: string): Promise<string> => {
    const site = await openSite(t);
    const folder = makeFolder(t);
    makeRepository(t, site, submoduleUrl);
    const request = {
      source: parseArtifactSource(`git::${site.url}/repo.git`),
      knownHosts: '',
      insecure: false,
      into: join(folder, 'content'),
      privateDir: join(folder, 'private'),
      onSize: () => {},
      denied: addressCheck(undefined, ['127.0.0.2']),
      budget: new DownloadBudget({ downloadBytes: mib, unpackedBytes: 0, files: 0 }),
    };
    await cloneRepository(request, systemClock);
    return readFileSync(join(request.into, 'dir/file'), 'utf8');
  };
  assert.equal(await clone(), 'two');
  await assert.rejects(clone(`${closed.url}/repo.git`), { code: 'denied' });
});
