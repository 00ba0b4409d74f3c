// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nullLogger, Secret, seededRandom, systemClock } from '#base';
import { TestCa } from '#testing';
import { fileLeaseStore, VaultSource } from '#vault';
import { adoptVaultCertificates } from './vault-certificates.ts';

const ca = await TestCa.create();
const { certificatePem, keyPem, texts } = await ca.issue({});
const name = /^CN=(.+)$/m.exec(new X509Certificate(certificatePem).subject)?.[1] ?? '';

/** Adopts files, each rendered from a template's body, and returns what `pkiCert` yields next. */
async function pkiCertAfter(
  t: TestContext,
  files: readonly (readonly [body: string, rendered: string])[],
  commonName = name,
): Promise<unknown> {
  const root = mkdtempSync(join(tmpdir(), 'serai-takeover-'));
  t.after(() => rmSync(root, { recursive: true }));
  const of = { allocRoot: join(root, 'alloc'), stateDir: join(root, 'client'), allocId: 'a', task: 't' };
  mkdirSync(join(of.allocRoot, 'a/t/secrets'), { recursive: true });
  const templates = files.map(([body, rendered], index) => {
    writeFileSync(join(of.allocRoot, `a/t/secrets/${index}`), rendered);
    const EmbeddedTmpl = `{{ with pkiCert "pki/issue/web" }}${body}{{ end }}`;
    return { EmbeddedTmpl, DestPath: `\${NOMAD_SECRETS_DIR}/${index}` };
  });
  await adoptVaultCertificates(of, templates);
  const caller = { call: () => Promise.reject(new Error('issued again')) };
  const session = { caller, token: new Secret('hvs.a'), namespace: '', replaced: t.signal };
  const source = new VaultSource({
    vault: async () => session as never,
    leases: fileLeaseStore(join(of.stateDir, 'tasks/a/t')),
    defaultLeaseMs: 300_000,
    leadMs: 0,
    clock: systemClock,
    random: seededRandom(1),
    log: nullLogger,
  });
  const call = { kind: 'vault.pki', path: 'pki/issue/web', data: { common_name: commonName } } as const;
  for await (const { value } of source.watch(call, t.signal)) return value;
  return undefined;
}

test('a task keeps the certificate that Nomad rendered with pkiCert', async (t) => {
  const value = await pkiCertAfter(t, [
    ['{{ .Cert }}{{ .CA }}', certificatePem + texts.ca.text],
    ['{{ .Key }}{{ .Key | writeToFile "key.pem" "" "" "0600" }}', keyPem],
  ]);
  const CA = texts.ca.text.trim();
  assert.deepEqual(value, { Cert: certificatePem.trim(), Key: keyPem.trim(), CA, CAChain: [CA] });
});

test('a certificate is issued again if a part of it is missing, or it has another name', async (t) => {
  const both = certificatePem + keyPem;
  for (const file of [
    ['{{ .Cert }}{{ .Key | base64Encode }}', certificatePem],
    ['{{ .Cert }}{{ .Key }}{{ .CA | base64Encode }}', both],
    ['{{ .Cert }}{{ .Key }}{{ .CAChain | writeToFile "a" "" "" "0600" }}', both],
  ] as const)
    await assert.rejects(pkiCertAfter(t, [file]), /issued again/);
  await assert.rejects(pkiCertAfter(t, [['{{ .Cert }}{{ .Key }}', both]], 'other'), /issued again/);
});
