// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { TestCa } from '#testing';
import type { TlsSettings } from './settings.ts';
import { explainTlsError } from './tls-error.ts';
import { transportTls } from './tls-files.ts';

const ca = await TestCa.create();
const nothing: TlsSettings = {
  caCert: '',
  caPath: '',
  clientCert: '',
  clientKey: '',
  serverName: '',
  skipVerify: false,
};

async function directory(t: TestContext): Promise<{ path: string; settings: TlsSettings }> {
  const path = await mkdtemp(join(tmpdir(), 'serai-cli-tls-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  const mine = await ca.issue({ role: 'cli' });
  const settings = {
    ...nothing,
    caCert: join(path, 'ca.pem'),
    clientCert: join(path, 'cli.pem'),
    clientKey: join(path, 'cli-key.pem'),
  };
  await writeFile(settings.caCert, ca.issuer.certificatePem);
  await writeFile(settings.clientCert, mine.certificatePem);
  await writeFile(settings.clientKey, mine.keyPem);
  return { path, settings };
}

test('unspecified TLS settings keep their defaults', async () => {
  assert.deepEqual(await transportTls(nothing), {});
});

test('TLS files, the server name and the verification setting apply to the connection', async (t) => {
  const { settings } = await directory(t);
  const tls = await transportTls({ ...settings, serverName: 'server.global.nomad', skipVerify: true });
  assert.equal(tls.ca, `${ca.issuer.certificatePem.trimEnd()}\n`);
  assert.equal(tls.servername, 'server.global.nomad');
  assert.equal(tls.rejectUnauthorized, false);
  assert.match(String(tls.key), /PRIVATE KEY/);
});

test('CA certificates are read from a directory, and its other files are ignored', async (t) => {
  const { path, settings } = await directory(t);
  await rm(settings.clientKey);
  await rm(settings.clientCert);
  await writeFile(join(path, 'second.crt'), (await TestCa.create()).issuer.certificatePem);
  await writeFile(join(path, 'notes.txt'), 'x');
  const { ca: all } = await transportTls({ ...nothing, caPath: path });
  assert.equal(String(all).match(/BEGIN CERTIFICATE/g)?.length, 2);
  await assert.rejects(
    transportTls({ ...nothing, caPath: join(path, 'none') }),
    /none \(-ca-path\): does not exist/,
  );
});

test('an error about a file includes its name', async (t) => {
  const { settings } = await directory(t);
  const alone = { ...settings, clientKey: '' };
  await assert.rejects(transportTls(alone), /-client-cert is given without -client-key/);
  await assert.rejects(
    transportTls({ ...settings, caCert: settings.clientKey }),
    /cli-key\.pem: line 1: holds a private key/,
  );
  await writeFile(settings.clientKey, (await ca.issue()).keyPem);
  await assert.rejects(
    transportTls(settings),
    /cli-key\.pem does not belong to the certificate in .*cli\.pem/,
  );
});

test("a hostname mismatch is reported with the certificate's names and two fixes", () => {
  const error = Object.assign(new Error('x'), {
    code: 'ERR_TLS_CERT_ALTNAME_INVALID',
    host: '10.0.0.5',
    cert: { subjectaltname: 'DNS:server.eu.nomad, DNS:localhost, IP Address:127.0.0.1' },
  });
  assert.equal(
    explainTlsError(error, true, 'my-ca.pem'),
    'x509: certificate is valid for server.eu.nomad, localhost, 127.0.0.1, not 10.0.0.5; use -tls-server-name server.eu.nomad, or create a certificate with this name: serai tls cert create -server -additional-ipaddress 10.0.0.5 -ca my-ca.pem',
  );
  assert.match(
    explainTlsError({ ...error, cert: undefined, host: 'nomad.example' } as never, true) ?? '',
    /valid for no names, not nomad\.example; create a certificate .* -additional-dnsname nomad\.example/,
  );
});

test('a reset connection is attributed to the client certificate only if one was presented', () => {
  const reset = Object.assign(new Error('x'), { code: 'ECONNRESET' });
  const asked = Object.assign(new Error('x'), { code: 'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED' });
  assert.match(
    explainTlsError(asked, true, 'my-ca.pem') ?? '',
    /create one with: serai tls cert create -cli -ca my-ca\.pem$/,
  );
  assert.match(explainTlsError(reset, true) ?? '', /may not accept this client certificate/);
  assert.doesNotMatch(explainTlsError(reset, false) ?? '', /certificate/);
  assert.equal(explainTlsError(Object.assign(new Error('x'), { code: 'EPIPE' }), true), undefined);
});
