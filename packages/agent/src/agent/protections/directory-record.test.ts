// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { seededRandom } from '#base';
import { testConfig } from '#testing';
import { agentOptions } from '../from-config.ts';
import type { AgentOptions } from '../options.ts';
import {
  checkRecordedProtections,
  forgetConfigFiles,
  recordProtections,
  workloadWarnings,
} from './directory-record.ts';

function setUp(t: TestContext, server = true): { dataDir: string; options: (text: string) => AgentOptions } {
  const dataDir = mkdtempSync(join(tmpdir(), 'serai-protections-'));
  t.after(() => rmSync(dataDir, { recursive: true }));
  const from = { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 };
  return { dataDir, options: (text) => agentOptions(testConfig(text, { dataDir, server }), from) };
}

const secured = `
acl { enabled = true }
catalog { enabled = true }
tls {
  http = true
  rpc = true
  verify_server_hostname = true
  verify_https_client = true
}
`;

test('each weakened setting is rejected by name, unless exactly it is allowed', async (t) => {
  const { options } = setUp(t);
  await recordProtections(options(secured));
  const without = (line: string): string => secured.replace(line, '');
  const catalogAcl = (line: string): string =>
    secured.replace('catalog { enabled = true }', `catalog {\n enabled = true\n acl { ${line} }\n}`);
  const catalog = ['catalog.acl.enabled', 'catalog.acl.default_policy'];
  for (const [text, lost] of [
    [without('acl { enabled = true }'), ['acl.enabled', ...catalog]],
    [without('http = true'), ['tls.http', 'tls.verify_https_client']],
    [without('rpc = true'), ['tls.rpc', 'tls.verify_server_hostname']],
    [without('verify_server_hostname = true'), ['tls.verify_server_hostname']],
    [without('verify_https_client = true'), ['tls.verify_https_client']],
    [catalogAcl('enabled = false'), catalog],
    [catalogAcl('default_policy = "allow"'), ['catalog.acl.default_policy']],
  ] as const) {
    const allowing = (keys: readonly string[]): AgentOptions =>
      options(`${text}allow_security_downgrade = ${JSON.stringify(keys)}`);
    assert.throws(
      () => checkRecordedProtections(options(text)),
      ({ message }: Error) =>
        message.includes(`with ${lost.join(', ')}, and`) && message.includes(`downgrade=${lost.join(',')}`),
    );
    assert.throws(
      () => checkRecordedProtections(allowing(lost.slice(1))),
      new RegExp(`with ${lost[0]}, and`),
    );
    await recordProtections(allowing(lost));
    checkRecordedProtections(allowing(lost));
  }
  checkRecordedProtections(options(without('catalog { enabled = true }')));
  assert.throws(() => options('allow_security_downgrade = ["acl"]'), /valid values are acl\.enabled/);
});

test('TLS can be enabled step by step, with rpc_upgrade_mode', async (t) => {
  const { options } = setUp(t);
  const upgrading = secured.replace('rpc = true', 'rpc = true\nrpc_upgrade_mode = true');
  for (const text of ['', 'tls { rpc = true }', upgrading, secured, upgrading]) {
    checkRecordedProtections(options(text));
    await recordProtections(options(text));
  }
  assert.throws(() => checkRecordedProtections(options('')), /was secured with/);
});

test('a client that an earlier release joined keeps its ACLs and TLS', (t) => {
  const { dataDir, options } = setUp(t, false);
  mkdirSync(join(dataDir, 'client/pki'), { recursive: true });
  for (const file of ['client/pki/certificate.pem', 'serai.hcl']) writeFileSync(join(dataDir, file), '');
  assert.throws(() => checkRecordedProtections(options('tls { auto = true }')), /with acl\.enabled, and/);
  assert.throws(
    () => checkRecordedProtections(options('acl { enabled = true }')),
    /with tls\.http, tls\.rpc/,
  );
  checkRecordedProtections(options('tls { auto = true }\nacl { enabled = true }'));
});

test('a client state directory keeps its protections under another data directory', async (t) => {
  const client = `client { state_dir = "${setUp(t).dataDir}" }`;
  await recordProtections(setUp(t, false).options(`${secured}${client}`));
  assert.throws(
    () => checkRecordedProtections(setUp(t, false).options(client)),
    /was secured with acl\.enabled/,
  );
});

test('a damaged record is an error, not an empty record', (t) => {
  const { dataDir, options } = setUp(t);
  for (const text of ['', '{}', 'null']) {
    writeFileSync(join(dataDir, 'protections.json'), text);
    assert.throws(() => checkRecordedProtections(options('')), /cannot read .*protections\.json/);
  }
});

test('other configuration files cannot silently change which tasks a machine accepts', async (t) => {
  const serverOnly = '';
  const client = (body: string): string => `client {\n enabled = true\n ${body}\n}\n`;
  const rawExec = (on: boolean): string =>
    `${client('')}plugin "raw_exec" {\n config { enabled = ${on} }\n}\n`;
  for (const [key, before, after] of [
    ['client.enabled', serverOnly, client('')],
    ['client.node_pool', client('node_pool = "team-a"'), client('')],
    ['plugin.raw_exec.enabled', rawExec(false), rawExec(true)],
  ] as const) {
    const { dataDir, options } = setUp(t);
    const from = (file: string, text: string): AgentOptions => ({
      ...options(text),
      configFiles: [file],
      // The test configuration always enables the client.
      ...(text === serverOnly && { client: null }),
    });
    // Earlier releases recorded none of this.
    checkRecordedProtections(from('/b.hcl', after));
    await recordProtections(from('/a.hcl', before));
    checkRecordedProtections(from('/b.hcl', before));
    const refusal = ({ message }: Error): boolean =>
      message.includes(`allow_security_downgrade = ["${key}"]`);
    assert.throws(() => checkRecordedProtections(from('/b.hcl', after)), refusal);

    checkRecordedProtections(from('/a.hcl', after));
    assert.equal(workloadWarnings(from('/a.hcl', after)).length, 1);
    await forgetConfigFiles(dataDir);
    assert.throws(() => checkRecordedProtections(from('/a.hcl', after)), refusal);

    const confirmed = from('/b.hcl', `${after}allow_security_downgrade = ["${key}"]`);
    checkRecordedProtections(confirmed);
    await recordProtections(confirmed);
    checkRecordedProtections(from('/c.hcl', after));
  }
});

test('a client becomes a server only with confirmation, even in the same file', async (t) => {
  const { options } = setUp(t);
  const server = options('');
  const client = { ...server, server: null };
  await recordProtections(client);
  checkRecordedProtections(client);
  for (const changed of [server, { ...server, configFiles: ['/other.hcl'] }])
    assert.throws(() => checkRecordedProtections(changed), /makes this client a server.*=server\.enabled$/);

  const confirmed = options('allow_security_downgrade = ["server.enabled"]');
  checkRecordedProtections(confirmed);
  await recordProtections(confirmed);
  // A disabled server still has its state, so it may be enabled again.
  await recordProtections(client);
  checkRecordedProtections(server);
});
