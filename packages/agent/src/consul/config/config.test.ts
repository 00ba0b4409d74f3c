// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError } from '#base';
import { merge, type PlainObject, parseConsul } from './read.ts';
import { readConsulServices } from './services.ts';
import { tidyConfig } from './tidy.ts';
import { translateConsul } from './translate.ts';

const parse = (text: string): PlainObject => parseConsul({ name: 'c', text }).config;

test("the guide's blocks parse in both syntaxes, with legacy keys, a stray colon and a stray comma", () => {
  const config = {
    ...parse('encrypt: "cg8StVXbQJ0gPvMd9o7yrg=="'),
    ...parse(`{
    "enable_script_checks": false,
    "disable_remote_exec": true,
    "verify_server_hostname": true,
    "verify_outgoing": true,
    "verify_incoming_https": false,
    "verify_incoming_rpc": true,
    "ca_file": "/c/ca.pem",
    "cert_file": "/c/a.pem",
    "key_file": "/c/a-key.pem",
}`),
    ...parse(`{"acl": {"enabled": true, "default_policy": "deny", "enable_token_persistence": true,
      "tokens": {"default": "a", "agent": "b"}}}`),
    ...parse(
      'server = true\nbootstrap_expect = 3\nretry_join = ["10.0.0.2", "10.0.0.3:9301"]\ndata_dir = "/d"',
    ),
  };
  const { config: own, errors, warnings } = translateConsul(config);
  assert.deepEqual(errors, []);
  assert.equal(warnings.length, 7);
  assert.match(
    warnings[0] ?? '',
    /The 'ca_file' field is deprecated\. Use the 'tls\.defaults\.ca_file' field instead\./,
  );
  assert.deepEqual(own['server'], {
    enabled: true,
    bootstrap_expect: 3,
    encrypt: 'cg8StVXbQJ0gPvMd9o7yrg==',
    state: { peer_port: 8302 },
    server_join: { retry_join: ['10.0.0.2:8301', '10.0.0.3:9301'], retry_max: 0 },
  });
  assert.deepEqual(own['tls'], {
    rpc: true,
    http: false,
    ca_file: '/c/ca.pem',
    cert_file: '/c/a.pem',
    key_file: '/c/a-key.pem',
    verify_server_hostname: true,
    verify_https_client: false,
  });
  const catalog = own['catalog'] as PlainObject;
  assert.deepEqual(catalog['ports'], { http: 8500, https: -1, dns: 8600 });
  assert.deepEqual((catalog['acl'] as PlainObject)['tokens'], { default: 'a', agent: 'b' });
});

test('flags override only their own keys, not neighboring keys from files', () => {
  const files = parse('ports { dns = -1 }\nrecursors = ["10.0.0.1"]');
  assert.deepEqual(merge(files, { ports: { http: 9500 }, recursors: ['10.0.0.2'] }), {
    ports: { dns: -1, http: 9500 },
    recursors: ['10.0.0.1', '10.0.0.2'],
  });
});

test('the access restrictions of http_config are preserved', () => {
  const { config, warnings } = translateConsul(
    parse('{"http_config": {"block_endpoints": ["/v1/agent"], "allow_write_http_from": ["127.0.0.0/8"]}}'),
  );
  assert.deepEqual(warnings, []);
  assert.deepEqual((config['catalog'] as PlainObject)['http_config'], {
    block_endpoints: ['/v1/agent'],
    allow_write_http_from: ['127.0.0.0/8'],
  });
});

test('an existing Consul configuration is accepted, and keys without effect are reported', () => {
  const { errors, warnings, config } = translateConsul(
    parse(`{"rejoin_after_leave": true, "log_rotate_bytes": 1000, "enable_local_script_checks": true,
      "disable_keyring_file": true, "unix_sockets": {"mode": "700"}, "config_entries": {"bootstrap": []},
      "dns_config": {"prefer_namespace": true, "only_passing": true}, "discovery_max_stale": "10s"}`),
  );
  assert.deepEqual(errors, []);
  assert.equal(warnings.length, 3);
  assert.equal(config['log_rotate_bytes'], '1000');
  const catalog = config['catalog'] as PlainObject;
  assert.deepEqual(catalog['dns_config'], { only_passing: true });
  assert.deepEqual([catalog['enable_script_checks'], catalog['enable_local_script_checks']], [false, true]);
});

test('the ID of a node is a UUID', () => {
  assert.match(translateConsul(parse('node_id = "web1"')).errors[0] ?? '', /"web1" is not a UUID/);
});

test('a client uses its join addresses as servers, and runs no jobs', () => {
  const { config } = translateConsul(
    parse('retry_join = ["10.0.0.2"]\nnode_meta { rack = "a" }\nclient_addr = "0.0.0.0"'),
  );
  assert.deepEqual(config['client'], {
    enabled: true,
    servers: ['10.0.0.2:8300'],
    meta: { rack: 'a' },
    options: { 'driver.allowlist': 'none', 'fingerprint.denylist': 'network' },
  });
  assert.deepEqual(config['advertise'], { http: '{{ GetPrivateIP }}' });
  assert.deepEqual((config['catalog'] as PlainObject)['addresses'], {
    http: '0.0.0.0',
    https: '0.0.0.0',
    dns: '0.0.0.0',
  });
});

test('clients leave on shutdown but servers do not, and a TLS client needs a certificate', () => {
  const leaves = (text: string): unknown[] => {
    const { config } = translateConsul(parse(text));
    return [config['leave_on_terminate'], config['leave_on_interrupt']];
  };
  assert.deepEqual(leaves('server = false'), [true, true]);
  assert.deepEqual(leaves('server = true'), [false, false]);
  assert.deepEqual(leaves('leave_on_terminate = false\nskip_leave_on_interrupt = true'), [false, false]);
  const bare = 'ca_file = "/ca.pem"\nverify_outgoing = true\n';
  assert.match(translateConsul(parse(bare)).errors[0] ?? '', /consul tls cert create -client/);
  assert.deepEqual(translateConsul(parse(`${bare}cert_file = "/c.pem"`)).errors, []);
});

test('agents on separate loopback addresses each serve their own API there', () => {
  const { config } = translateConsul(parse('bind_addr = "127.0.0.2"\nserver = true'));
  assert.deepEqual(config['addresses'], { http: '127.0.0.2' });
  assert.deepEqual(config['advertise'], { http: '127.0.0.2', rpc: '127.0.0.2', serf: '127.0.0.2' });
});

test('a key that Consul does not know is rejected with a suggestion', () => {
  const { errors } = translateConsul(parse('{"retry_jion": []}'));
  assert.deepEqual(errors, ['invalid config key retry_jion. Did you mean "retry_join"?']);
});

test('an error in a file is reported with its line, and without secrets', () => {
  assert.throws(
    () => parse('encrypt = "cg8StVXbQJ0gPvMd9o7yrg=="\nacl {'),
    (error) => error instanceof AppError && /c:2/.test(error.message) && !error.message.includes('cg8St'),
  );
});

test('tidying does not change quoted strings', () => {
  const text = '{"a": "http://x/,]", "b": ["#", "}"]}';
  assert.deepEqual(tidyConfig(text), { text, warnings: [] });
  const { text: tidied, warnings } = tidyConfig('{"a": 1, // one\n "b": [1,],\n}');
  assert.deepEqual(JSON.parse(tidied), { a: 1, b: [1] });
  assert.equal(warnings.length, 2);
});

test("services in configuration files get the API's field names", () => {
  const [web, api] = readConsulServices({
    name: 's.hcl',
    text: `service {
  name = "web"
  id = "web-1"
  port = 80
  meta { some_key = "x" }
  tagged_addresses { lan { address = "10.0.0.1" port = 80 } }
  check { id = "c" http = "http://localhost" interval = "10s" deregister_critical_service_after = "1m" }
}
service { name = "api" }`,
  });
  assert.deepEqual(web, {
    Name: 'web',
    ID: 'web-1',
    Port: 80,
    Meta: { some_key: 'x' },
    TaggedAddresses: { lan: { Address: '10.0.0.1', Port: 80 } },
    Checks: [
      { CheckID: 'c', Http: 'http://localhost', Interval: '10s', DeregisterCriticalServiceAfter: '1m' },
    ],
  });
  assert.equal(api?.Name, 'api');
  assert.throws(() => readConsulServices({ name: 'x', text: '{}' }), /x describes no service/);
});
