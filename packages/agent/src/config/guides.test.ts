// SPDX-License-Identifier: MPL-2.0
// Tests that every agent configuration snippet from the guides loads, and that anything unusual in it is reported.

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { NetworkInfo } from './address/network.ts';
import { type CompileResult, checkConfig } from './compile/compile.ts';
import { loadConfig } from './load/load.ts';

const folder = fileURLToPath(new URL('../../test/fixtures/guides/', import.meta.url));

const network: NetworkInfo = {
  hostName: 'host-1',
  defaultInterface: 'eth0',
  addresses: [{ name: 'eth0', address: '10.0.0.5', family: 'IPv4', prefix: 24, loopback: false }],
};

/** Loads a snippet. Most snippets set no mode or data directory, so flags supply them. */
function load(
  file: string,
  flags: Record<string, string | boolean> = { server: true, 'data-dir': '/data' },
): CompileResult {
  return checkConfig(loadConfig({ paths: [folder + file], flags }), { network });
}

const warnings: Readonly<Record<string, readonly RegExp[]>> = {
  '000-acl.hcl': [/no acl\.default_policy/, /no acl\.enable_token_persistence/],
  '000-encrypt.hcl': [/encrypt belongs in the server block: server \{ encrypt = "…" \}/],
  '001-acl.hcl': [/"30d" is treated as "720h"\. Write token_ttl = "720h"/, /Write policy_ttl = "720h"/],
  '001-auto-encrypt-server.hcl': [/Nomad has no auto_encrypt/],
  '001-auto-encrypt-client.hcl': [/Nomad has no auto_encrypt/],
  '001-gossip-client.hcl': [/Clients do not gossip; encrypt belongs in the server block/],
  '001-drivers.hcl': [
    /The argument "options" was already set/,
    /"driver\.whitelist" is now called "driver\.allowlist"/,
    /"driver\.blacklist" is now called "driver\.denylist"/,
  ],
  '001-audit.hcl': [/sink "file" \{ type = "file"/, /sink "syslog" \{ type = "syslog"/],
  '001-telemetry.hcl': [/Nomad has no telemetry\.enable_hostname_label/],
  '001-vault.hcl': [/no Vault token is set .* `serai vault setup` prepares Vault/],
  '002-server.hcl': [/Bootstrap mode enabled/],
  '002-gossip.hcl': [/Bootstrap mode enabled/],
  '002-tls-files.hcl': [/TLS is off/],
  '002-tls-verify.hcl': [/verify_https_client has no effect/],
};

/** The expected errors of snippets that cannot load, such as one with a placeholder instead of a key. */
const mistakes: Readonly<Record<string, RegExp>> = {
  '000-encrypt.hcl': /^Invalid encryption key: it must be base64/,
};

const files = readdirSync(folder).filter((name) => name.endsWith('.hcl'));

test('the configuration snippets of all four guides are present', () => {
  assert.deepEqual([...new Set(files.map((name) => name.slice(0, 3)))], ['000', '001', '002', '003']);
  assert.equal(files.length, 26);
});

for (const file of files) {
  test(`${file} loads`, () => {
    const result = load(file);
    const errors = result.errors.map((each) => each.detail);
    const mistake = mistakes[file];
    if (mistake) assert.match(errors.join(), mistake);
    else assert.deepEqual(errors, []);
    const found = result.warnings.map((each) => each.detail);
    const expected = warnings[file] ?? [];
    for (const pattern of expected)
      assert.ok(
        found.some((each) => pattern.test(each)),
        `${pattern} in ${found.join('\n')}`,
      );
    assert.equal(found.length, expected.length, found.join('\n'));
  });
}

test("the guides' snippets produce the settings that their authors intended", () => {
  assert.equal(load('001-acl.hcl').config?.acl.tokenTtlMs, 720 * 3_600_000);
  assert.equal(load('001-auto-encrypt-server.hcl').config?.server.autoEncrypt.allowRegistration, true);
  assert.equal(load('001-auto-encrypt-client.hcl').config?.client.autoEncrypt.tls, true);
  assert.equal(load('001-telemetry.hcl').config?.telemetry.enableHostnameLabel, true);
  assert.equal(load('002-gossip.hcl').config?.gossipKey?.reveal(), 'cg8StVXbQJ0gPvMd9o7yrg==');
  assert.equal(load('002-client.hcl', {}).config?.ports.http, 5656);
  assert.deepEqual(load('002-client.hcl', {}).config?.client.servers, ['127.0.0.1:4647']);
  assert.deepEqual(load('001-drivers.hcl').config?.client.options, {
    'driver.allowlist': 'docker,exec',
    'driver.denylist': 'java,exec',
  });
  assert.deepEqual(load('001-host-volumes.hcl').config?.client.hostVolume, {
    logs: { path: '/var/log/nomad', readOnly: true },
    data: { path: '/var/nomad/data', readOnly: false },
  });
  assert.deepEqual(load('001-node-class.hcl').config?.client.meta, {
    environment: 'production',
    trust_zone: 'high',
  });
  const { audit, vault } = { ...load('001-audit.hcl').config, vault: load('001-vault.hcl').config?.vault };
  assert.equal(audit?.enabled, true);
  assert.deepEqual(
    Object.values(audit?.sink ?? {}).map((sink) => [sink.type, sink.path, sink.facility]),
    [
      ['file', '/var/log/nomad/audit.log', 'LOCAL0'],
      ['syslog', '', 'LOCAL0'],
    ],
  );
  assert.equal(vault?.tlsServerName, 'vault.example.com');
});

test('a top-level key is the gossip key, also on a client that is a server too', () => {
  const flags = { server: true, client: true, 'data-dir': '/data' };
  assert.equal(load('001-gossip-client.hcl', flags).config?.gossipKey?.reveal(), 'pVejSYRVGQzFBvXzR8+3jQ==');
  assert.equal(load('001-gossip-client.hcl', { 'data-dir': '/data' }).config?.gossipKey, null);
});

test('all snippets of one guide combine into one agent configuration', () => {
  const paths = files
    .filter((name) => name.startsWith('001') && !name.includes('tls-client'))
    .map((name) => folder + name);
  const result = checkConfig(loadConfig({ paths, flags: { 'data-dir': '/data' } }), { network });
  assert.deepEqual(
    result.errors.map((each) => each.detail),
    [],
  );
  assert.equal(result.config?.server.enabled && result.config.client.enabled && result.config.tls.http, true);
});

test('no message reveals a key', () => {
  for (const file of ['001-gossip-client.hcl', '002-gossip.hcl', '000-encrypt.hcl']) {
    const { errors, warnings: found } = load(file);
    for (const each of [...errors, ...found]) {
      const line = each.subject?.source.line(each.subject.startPosition.line) ?? '';
      assert.doesNotMatch(`${each.detail} ${line}`, /pVejSYRV|cg8StVX|32-byte/);
    }
  }
});
