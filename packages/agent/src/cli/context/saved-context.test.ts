// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Secret } from '#base';
import { contextDirectory, parseContext, readContext, writeContext } from './saved-context.ts';

const texts = { ca: 'CA\n', certificate: 'CERT\n', key: new Secret('KEY\n') };

async function directory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'serai-context-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  return join(path, 'serai');
}

const facts = (at: string) => ({
  directory: at,
  address: 'https://127.0.0.1:4646',
  region: 'global',
  serverName: 'server.global.nomad',
  dataDir: '/var/lib/serai',
  renewAtMs: Date.UTC(2026, 0, 2),
  expiresMs: Date.UTC(2026, 0, 3),
});

test("the context is stored in the user's configuration directory, unless a path is specified", () => {
  assert.equal(contextDirectory({ HOME: '/home/ann' }), '/home/ann/.config/serai');
  assert.equal(contextDirectory({ HOME: '/home/ann', XDG_CONFIG_HOME: '/etc/ann' }), '/etc/ann/serai');
  assert.equal(
    contextDirectory({ HOME: '/home/ann', XDG_CONFIG_HOME: 'relative' }),
    '/home/ann/.config/serai',
  );
  assert.equal(contextDirectory({ HOME: '/home/ann', SERAI_CONTEXT: '/tmp/c' }), '/tmp/c');
  assert.equal(contextDirectory({}), undefined);
});

test('a saved context is read back, and other users cannot read it', async (t) => {
  const at = await directory(t);
  const written = await writeContext(facts(at), texts);
  assert.deepEqual(readContext({ SERAI_CONTEXT: at }), written);
  assert.equal(await readFile(written.clientKey, 'utf8'), 'KEY\n');
  assert.equal(written.clientCert, join(at, 'cli.pem'));
  assert.equal((await stat(at)).mode & 0o777, 0o700);
  const files = await readdir(at);
  assert.deepEqual(files.toSorted(), ['ca.pem', 'cli-key.pem', 'cli.pem', 'context.json']);
  for (const file of files) assert.equal((await stat(join(at, file))).mode & 0o777, 0o600, file);
  // Write the context again, overwriting the old one.
  await writeContext({ ...facts(at), address: 'https://10.0.0.1:4646' }, texts);
  assert.equal(readContext({ SERAI_CONTEXT: at })?.address, 'https://10.0.0.1:4646');
});

test('a missing context is not an error', async (t) => {
  assert.equal(readContext({}), undefined);
  assert.equal(readContext({ SERAI_CONTEXT: await directory(t) }), undefined);
  assert.equal(readContext({ SERAI_CONTEXT: '/dev/null/x' }), undefined);
});

test('a context that other users can write is rejected, because they could redirect commands', async (t) => {
  const at = await directory(t);
  await writeContext(facts(at), texts);
  for (const mode of [0o620, 0o602, 0o666]) {
    await chmod(join(at, 'context.json'), mode);
    assert.throws(() => readContext({ SERAI_CONTEXT: at }), /can be written by other users.*chmod 600/);
  }
});

test('a damaged context is reported with its path and the fix', async (t) => {
  const at = await directory(t);
  await mkdir(at);
  const good = JSON.stringify({
    address: 'https://127.0.0.1:1',
    region: '',
    server_name: '',
    ca_cert: 'ca.pem',
    client_cert: 'a',
    client_key: '/abs/key.pem',
    data_dir: '',
    renew_after: '2026-01-01T00:00:00Z',
    expires: '2026-01-01T00:00:00Z',
  });
  assert.equal(parseContext(good, at).clientKey, '/abs/key.pem');
  const cases: readonly [string, RegExp][] = [
    ['', /context\.json is not valid JSON: run "serai up" to recreate it/],
    ['[', /is not valid JSON/],
    ['null', /is not a JSON object/],
    ['{}', /has no string field "address"/],
    [good.replace('"ca.pem"', '7'), /has no string field "ca_cert"/],
    [good.replace('2026-01-01T00:00:00Z', 'soon'), /has an invalid time in "renew_after"/],
    [good + ' '.repeat(20_000), /is larger than/],
  ];
  for (const [text, message] of cases) {
    await writeFile(join(at, 'context.json'), text, { mode: 0o600 });
    assert.throws(() => readContext({ SERAI_CONTEXT: at }), message);
  }
});
