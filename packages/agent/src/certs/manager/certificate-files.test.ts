// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { keyPem, newKey } from '#pki';
import { TestCa } from '#testing';
import { CertificateFiles } from './certificate-files.ts';

const ca = await TestCa.create();
const issued = await ca.issue({ role: 'client', holder: 'n1' });
const set = { caPem: ca.issuer.certificatePem, certificatePem: issued.certificatePem, rootId: 'r1' };

async function directory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'held-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  return join(path, 'pki');
}

async function filled(t: TestContext): Promise<CertificateFiles> {
  const files = new CertificateFiles(await directory(t));
  await files.read();
  await writeFile(files.paths.key, issued.keyPem, { mode: 0o600 });
  await files.writeIssued(set);
  return files;
}

test('an empty directory yields no files and no problems', async (t) => {
  const files = new CertificateFiles(await directory(t));
  assert.deepEqual(await files.read(), {
    key: undefined,
    caPem: undefined,
    certificate: undefined,
    rootId: '',
    problems: [],
  });
});

test('written files are read back', async (t) => {
  const files = await filled(t);
  const held = await files.read();
  assert.deepEqual(held.problems, []);
  assert.equal(held.certificate?.identity.certified?.holder, 'n1');
  assert.equal(held.caPem, set.caPem);
  assert.equal(held.rootId, 'r1');
});

test('other users cannot read the files', async (t) => {
  const path = await directory(t);
  const files = new CertificateFiles(path);
  await files.read();
  await files.makeKey();
  await files.writeIssued(set).catch(() => {});
  const mode = async (name: string): Promise<number> => (await stat(name)).mode & 0o777;
  assert.equal(await mode(path), 0o700);
  for (const name of await readdir(path)) assert.equal(await mode(join(path, name)), 0o600, name);
});

test('a partial file left by a crash is removed, and the previous file is used', async (t) => {
  const files = await filled(t);
  const { certificate, ca: caFile, key } = files.paths;
  for (const path of [certificate, caFile, key]) {
    await writeFile(`${path}.tmp`, (await readFile(path, 'utf8')).slice(0, 100));
  }
  const held = await files.read();
  assert.deepEqual(held.problems, []);
  assert.ok(held.certificate && held.key);
  assert.deepEqual((await readdir(join(certificate, '..'))).sort(), [
    'ca.pem',
    'certificate.pem',
    'key.pem',
    'root-id',
  ]);
});

test('CAs are written first, so a crash between files leaves a working set', async (t) => {
  const files = await filled(t);
  const other = await TestCa.create();
  // Simulates the first step of writeIssued: the new bundle trusts both roots.
  await files.writeCa(set.caPem + other.issuer.certificatePem);
  const held = await files.read();
  assert.deepEqual(held.problems, []);
  assert.ok(held.certificate);
});

for (const name of ['ca', 'certificate', 'key'] as const) {
  test(`a truncated ${name} file is reported, and the others are read`, async (t) => {
    const files = await filled(t);
    await truncate(files.paths[name], 60);
    const held = await files.read();
    assert.equal(held.problems.length, 1);
    assert.match(held.problems[0] ?? '', new RegExp(`${name}.*(no end|no base64)`));
    assert.equal(held.key === undefined, name === 'key');
    assert.equal(held.caPem === undefined, name === 'ca');
    assert.equal(held.certificate === undefined, name === 'certificate');
  });
}

test('a certificate that does not match the key is treated as missing', async (t) => {
  const files = await filled(t);
  await writeFile(files.paths.key, keyPem(newKey()).reveal());
  const held = await files.read();
  assert.equal(held.certificate, undefined);
  assert.match(held.problems.join(), /does not belong to the key/);
});

test('a certificate from a server is validated before it replaces the working one', async (t) => {
  const files = await filled(t);
  const before = await files.read();
  await assert.rejects(
    files.writeIssued({ ...set, certificatePem: 'garbage' }),
    /certificate of the servers/,
  );
  await assert.rejects(files.writeIssued({ ...set, certificatePem: set.caPem }), /no agent certificate/);
  await assert.rejects(files.writeCa('garbage'), /CA bundle of the servers/);
  assert.equal((await files.read()).certificate?.pem, before.certificate?.pem);
});

test("a certificate's lifetime starts when it was issued, not at the start of its validity", async (t) => {
  const { certificatePem, keyPem: key } = await ca.issue({ notBeforeMs: -300_000, notAfterMs: 60_000 });
  const files = new CertificateFiles(await directory(t));
  await files.read();
  await writeFile(files.paths.key, key);
  await files.writeIssued({ ...set, certificatePem });
  const life = (await files.read()).certificate?.lifetime;
  assert.equal((life?.notAfterMs ?? 0) - (life?.issuedMs ?? 0), 60_000);
});
