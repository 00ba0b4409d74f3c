// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadConfig } from '../load/load.ts';
import { type CompileResult, checkConfig } from './compile.ts';

const network = {
  hostName: 'host-1',
  defaultInterface: 'eth0',
  addresses: [{ name: 'eth0', address: '10.0.0.5', family: 'IPv4' as const, prefix: 24, loopback: false }],
};

function compile(text: string, minLeafTtlMs?: number): CompileResult {
  const files = { kind: () => 'file' as const, list: () => [], read: () => Buffer.from(text) };
  const raw = loadConfig({ paths: ['a.hcl'], flags: { 'data-dir': '/data' } }, files);
  return checkConfig(raw, { network, minLeafTtlMs });
}

const server = 'server {\n enabled = true\n}\n';
const client = 'client {\n enabled = true\n}\n';

function tlsOf(text: string): NonNullable<CompileResult['config']>['tls'] {
  const { config, errors } = compile(text);
  assert.deepEqual(errors, []);
  assert.ok(config);
  return config.tls;
}

test('tls.auto turns on TLS everywhere, with all checks', () => {
  const tls = tlsOf(`${server}tls {\n auto = true\n}\n`);
  assert.deepEqual(
    [tls.auto, tls.http, tls.rpc, tls.verifyServerHostname, tls.verifyHttpsClient, tls.tlsMinVersion],
    [true, true, true, true, true, 'tls13'],
  );
  assert.equal(tls.leafTtlMs, 72 * 3_600_000);
});

test('a weaker setting beside tls.auto does not weaken it', () => {
  const tls = tlsOf(`${server}tls {\n auto = true\n http = false\n tls_min_version = "tls10"\n}\n`);
  assert.equal(tls.http, true);
  assert.equal(tls.tlsMinVersion, 'tls13');
});

test('a setting that tls.auto overrides is reported', () => {
  const overridden = (keys: string): string[] =>
    compile(`${server}tls {\n auto = true\n ${keys}\n}\n`).warnings.flatMap(
      ({ detail }) => /^(\S+) = \S+ has no effect: tls\.auto/.exec(detail)?.[1] ?? [],
    );
  assert.deepEqual(overridden('verify_https_client = false\n tls_min_version = "tls10"'), [
    'tls.verify_https_client',
    'tls.tls_min_version',
  ]);
  assert.deepEqual(overridden('http = true'), []);
});

test("the guides' auto_encrypt blocks mean tls.auto on the agent's own side", () => {
  assert.equal(
    tlsOf('server {\n enabled = true\n auto_encrypt {\n allow_registration = true\n }\n}\n').auto,
    true,
  );
  assert.equal(tlsOf('client {\n enabled = true\n auto_encrypt {\n tls = true\n }\n}\n').auto, true);
});

test('auto_encrypt has no effect for a mode that is not enabled', () => {
  assert.equal(tlsOf(`${client}server {\n auto_encrypt {\n allow_registration = true\n }\n}\n`).auto, false);
  assert.equal(tlsOf(`${server}client {\n auto_encrypt {\n tls = true\n }\n}\n`).auto, false);
});

test('without tls.auto nothing is turned on', () => {
  const tls = tlsOf(server);
  assert.deepEqual([tls.auto, tls.http, tls.rpc, tls.tlsMinVersion], [false, false, false, 'tls12']);
});

test('explicit certificate files override auto, and the agent reports it', () => {
  const files = ' ca_file = "ca"\n cert_file = "c"\n key_file = "k"\n';
  const { config, warnings } = compile(`${server}tls {\n auto = true\n rpc = true\n${files}}\n`);
  assert.equal(config?.tls.auto, false);
  assert.equal(config?.tls.caFile, 'ca');
  assert.match(warnings.map(({ detail }) => detail).join('\n'), /files, so they are used as they are/);
});

test('a leaf_ttl too short to allow for failed renewals is rejected, unless a test lowers the minimum', () => {
  const text = `${server}tls {\n auto = true\n leaf_ttl = "60s"\n}\n`;
  assert.match(compile(text).errors[0]?.detail ?? '', /leaf_ttl must be between 300 seconds and 365 days/);
  assert.equal(compile(text, 10_000).config?.tls.leafTtlMs, 60_000);
  assert.match(compile(text.replace('60s', '10000h')).errors[0]?.detail ?? '', /365 days/);
});

test('a join token without tls.auto is reported as having no effect', () => {
  const { warnings } = compile(`${client}tls {\n join_token_file = "/t"\n}\n`);
  assert.match(warnings.map(({ detail }) => detail).join('\n'), /join_token_file has no effect/);
});
