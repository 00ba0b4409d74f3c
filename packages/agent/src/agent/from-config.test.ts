// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '#base';
import { clientDefaults } from '#client';
import { compileConfig, loadConfig } from '#config';
import { agentOptions } from './from-config.ts';
import type { AgentOptions } from './options.ts';

const network = {
  hostName: 'host-1',
  defaultInterface: 'lo',
  addresses: [{ name: 'lo', address: '127.0.0.1', family: 'IPv4', prefix: 8, loopback: true }],
} as const;

function optionsOf(text: string, dev = true): AgentOptions {
  const files = { kind: () => 'file' as const, list: () => [], read: () => Buffer.from(text) };
  const raw = loadConfig({ paths: ['a.hcl'], flags: { dev }, environment: {} }, files);
  const { config } = compileConfig(raw, { network });
  return agentOptions(config, {
    version: { serai: '0', nomad: '1.6.5' },
    random: seededRandom(1),
    cpus: 2,
  });
}

test('an unconfigured client uses the defaults of the configuration schema', () => {
  const address = (name: string): string => `  ${name} = "10.0.0.1"\n`;
  const advertise = `advertise {\n${['http', 'rpc', 'serf'].map(address).join('')}}`;
  const { client } = optionsOf(`data_dir = "/data"\n${advertise}\nclient {\n  enabled = true\n}`, false);
  // Omits the fields that depend on this machine, and the metadata that every node gets.
  const { nodeName: _, httpAddr: _address, meta: _meta, ...defaults } = clientDefaults;
  assert.partialDeepStrictEqual(client, defaults);
});

test('the rpc block applies to both ends of a connection', () => {
  const options = optionsOf(`rpc {
    keep_alive_interval      = "3s"
    connection_write_timeout = "4s"
    stream_open_timeout      = "5s"
    stream_close_timeout     = "6s"
    dial_timeout             = "7s"
    accept_backlog           = 8
  }`);
  const yamux = {
    maxUnackedOpens: 8,
    keepAliveMs: 3_000,
    writeTimeoutMs: 4_000,
    pingTimeoutMs: 4_000,
    openTimeoutMs: 5_000,
    closeTimeoutMs: 6_000,
  };
  assert.deepEqual(options.rpc, { yamux, dialTimeoutMs: 7_000 });
  assert.deepEqual(options.server?.yamux, yamux);
});

test('rpc intervals, timeouts and backlogs below their minimum are rejected', () => {
  for (const key of ['keep_alive_interval', 'connection_write_timeout', 'dial_timeout'])
    assert.throws(() => optionsOf(`rpc {\n  ${key} = "1ms"\n}`), new RegExp(`${key}.*at least 100`, 's'));
  assert.throws(() => optionsOf('rpc {\n  accept_backlog = -1\n}'), /accept_backlog.*at least 1/s);
});

test("only tls.auto gives a server the region's CA and the matching TLS rules for its ports", () => {
  const { server, tls } = optionsOf('data_dir = "/data"\ntls {\n  auto = true\n  leaf_ttl = "10m"\n}');
  assert.equal(server?.pki?.directory, '/data/server/pki');
  assert.equal(server?.pki?.leafLifetimeMs, 600_000);
  assert.deepEqual(server?.pki?.ipAddresses, ['127.0.0.1']);
  assert.deepEqual(server?.pki?.rules, {
    rpc: 'required',
    http: true,
    verifyServerHostname: true,
    verifyHttpsClient: true,
    policy: { minVersion: 'tls13', cipherSuites: '' },
  });
  assert.equal(tls.keyFile, '/data/server/pki/key.pem');
  assert.equal(optionsOf('').server?.pki, undefined);
});

test("profiling depends on the caller's permissions with ACLs, and on enable_debug without them", () => {
  const server =
    'bind_addr = "192.0.2.1"\ndata_dir = "/data"\nserver {\n  enabled = true\n  bootstrap_expect = 1\n}\n';
  const opens = (text: string): boolean => optionsOf(`${server}${text}`, false).debug;
  assert.equal(opens(''), false);
  assert.equal(opens('enable_debug = true'), true);
  assert.equal(opens('acl {\n  enabled = true\n}'), true);
});

test("the reported configuration uses the field names that Nomad's tools expect, and keeps user keys as written", () => {
  const { redactedConfig } = optionsOf(`client { meta { room = "blue" } }
    consul { token = "hidden" }
    plugin "raw_exec" { config { denied_envvars = ["A"] } }`);
  const { Consul, Vault, Client, Plugins } = redactedConfig as Record<string, Record<string, unknown>>;
  assert.deepEqual(
    [Consul?.['Addr'], Consul?.['Token'], Consul?.['Auth'], Vault?.['Token'], Client?.['Meta']],
    ['127.0.0.1:8500', '<redacted>', '', '', { room: 'blue' }],
  );
  assert.deepEqual(Plugins?.['raw_exec'], { Args: [], Config: { enabled: true, denied_envvars: ['A'] } });
});

test("the path of a task's API socket is short enough under -dev", () => {
  const { dataDir } = optionsOf('');
  const path = `/tmp/${dataDir.split('/').at(-1)}/alloc/${'x'.repeat(36)}/web-frontend/secrets/api.sock`;
  assert.ok(path.length <= 107, path);
});
