// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { ApiRequest } from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { readBytes, readInput } from '../input.ts';
import { dispatch } from '../run.ts';

interface Ran {
  readonly code: number;
  readonly ui: FakeTerminal;
  readonly requests: readonly ApiRequest[];
}

async function run(
  argv: readonly string[],
  { cwd = '/', env = {}, body = '[]' }: { cwd?: string; body?: string; env?: Record<string, string> } = {},
): Promise<Ran> {
  const ui = new FakeTerminal();
  const requests: ApiRequest[] = [];
  const code = await dispatch(argv[0] === 'setup' ? argv : ['consul', ...argv], {
    ui,
    env,
    cwd,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput,
    readBytes,
    stdinIsPiped: false,
    transport: async (request) => {
      requests.push(request);
      const text = async (): Promise<string> => body;
      return { status: 200, headers: {}, text, close: () => {} } as Awaited<
        ReturnType<import('@serai/api').ApiTransport>
      >;
    },
  });
  return { code, ui, requests };
}

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'serai-consul-cli-'));
  t.after(() => rmSync(path, { recursive: true, force: true }));
  return path;
}

test('config write and delete fail if their check-and-set does', async (t) => {
  const file = join(directory(t), 'entry.json');
  writeFileSync(file, '{"Kind":"service-intentions","Name":"db"}');
  for (const [verb = '', ...rest] of [
    ['write', file],
    ['delete', '-kind=service-intentions', '-name=db'],
  ]) {
    const { code, ui, requests } = await run(['config', verb, '-cas', '-modify-index=7', ...rest], {
      body: 'false',
    });
    assert.equal(code, 1);
    assert.match(ui.err, /ModifyIndex is not 7/);
    assert.match(JSON.stringify(requests), /cas=7/);
    assert.deepEqual((await run(['config', verb, '-modify-index=7', ...rest])).requests, []);
  }
});

test("the guide's certificate commands work, with the nonstandard -d flag treated as -days", async (t) => {
  const cwd = directory(t);
  assert.equal((await run(['tls', 'ca', 'create'], { cwd })).code, 0);
  const made = await run(['tls', 'cert', 'create', '-server', '-d=3650'], { cwd });
  assert.equal(made.code, 0, made.ui.err);
  assert.match(made.ui.err, /-d is treated as -days/);
  assert.match(made.ui.err, /expires with its CA on \d{4}-\d\d-\d\d, not in 3650 days/);
  assert.match(
    made.ui.out,
    /==> Using consul-agent-ca\.pem and consul-agent-ca-key\.pem\n==> Saved dc1-server-consul-0\.pem/,
  );
  assert.doesNotMatch((await run(['tls', 'cert', 'create', '-server'], { cwd })).ui.err, /expires with/);
  await run(['tls', 'cert', 'create', '-client', '-dc=eu'], { cwd });
  const files = readdirSync(cwd).filter((name) => !name.includes('-key'));
  assert.deepEqual(files, [
    'consul-agent-ca.pem',
    'dc1-server-consul-0.pem',
    'dc1-server-consul-1.pem',
    'eu-client-consul-0.pem',
  ]);
  const certificate = new X509Certificate(readFileSync(join(cwd, 'dc1-server-consul-0.pem')));
  assert.equal(certificate.subjectAltName, 'DNS:server.dc1.consul, DNS:localhost, IP Address:127.0.0.1');
  const days = (certificate.validToDate.getTime() - Date.now()) / 86_400_000;
  assert.ok(days > 1820, `${days}: as long as its CA`);
  assert.equal(statSync(join(cwd, 'dc1-server-consul-0-key.pem')).mode & 0o777, 0o600);
});

test('config write keeps the sources of an HCL entry apart', async () => {
  const { parseConsul } = await import('#consul');
  const text = 'Sources = [{ Name = "web", Action = "allow" }, { Name = "*", Action = "deny" }]';
  assert.deepEqual(parseConsul({ name: 'entry.hcl', text }).config['Sources'], [
    { Name: 'web', Action: 'allow' },
    { Name: '*', Action: 'deny' },
  ]);
});

test('an unsupported command says what to use instead, whatever follows it', async () => {
  const lines = ['connect envoy -sidecar-for x', 'exec uptime'];
  for (const line of lines) {
    const { code, ui, requests } = await run(line.split(' '));
    assert.deepEqual([code, ui.out, requests.length], [1, '', 0]);
    assert.match(ui.err, /^"consul \w+" is not supported: .*"serai /);
  }
});

test('legacy ACL rules are translated to the current syntax, and the remaining text is preserved', async () => {
  const old =
    '# for traefik\nkey "traefik" { policy = "write" }\nservice_prefix "a" { policy = "read" }\noperator = "read"';
  const { ui } = await run(['acl', 'translate-rules', old]);
  assert.equal(ui.out, `${old.replace('key "', 'key_prefix "')}\n`);
  const json = await run(['acl', 'translate-rules', '{"node": {"": {"policy": "read"}}}']);
  assert.equal(json.ui.out, '{"node_prefix": {"": {"policy": "read"}}}\n');
  const wrong = await run(['acl', 'translate-rules', 'key "a" { policy = "all" }']);
  assert.deepEqual([wrong.code, wrong.ui.out], [1, '']);
});

test('a missing or invalid state file is reported as such', async (t) => {
  const cwd = directory(t);
  writeFileSync(join(cwd, 'none.snap'), 'no archive');
  for (const name of ['missing.snap', 'none.snap']) {
    const { code, ui } = await run(['snapshot', 'inspect', name], { cwd });
    assert.deepEqual([code, ui.out, ui.err.includes(name)], [1, '', true], ui.err);
  }
});

test('a gossip key has 32 bytes', async () => {
  const { ui } = await run(['keygen']);
  assert.equal(Buffer.from(ui.out.trim(), 'base64').length, 32);
});

test('the token is sent as a header, preferring the flag to the environment, and the datacenter in the query', async () => {
  const env = { CONSUL_HTTP_TOKEN: 'from-env' };
  const [byEnv] = (await run(['catalog', 'datacenters'], { env })).requests;
  assert.deepEqual([byEnv?.headers['x-consul-token'], byEnv?.path], ['from-env', '/v1/catalog/datacenters']);
  const [byFlag] = (await run(['catalog', 'datacenters', '-token=flag', '-datacenter=eu', '-stale'], { env }))
    .requests;
  assert.equal(byFlag?.headers['x-consul-token'], 'flag');
  assert.equal(byFlag?.path, '/v1/catalog/datacenters?dc=eu&stale=');
});

test('a key may contain characters that are special in URL paths', async () => {
  const { requests } = await run(['kv', 'delete', '/a b/ö?x#y']);
  assert.equal(requests[0]?.path, '/v1/kv/a%20b/%C3%B6%3Fx%23y');
});

test('kv get -detailed, export and import keep all digits of 64-bit flags', async () => {
  for (const flags of ['42', '3304740253564472344', '18446744073709551615']) {
    const body = `[{"Key":"k","Flags":${flags},"Value":"dg==","LockIndex":0,"CreateIndex":1,"ModifyIndex":1}]`;
    const shown = await run(['kv', 'get', '-detailed', 'k'], { body });
    assert.match(shown.ui.out, new RegExp(`^Flags +${flags}$`, 'm'));
    const exported = await run(['kv', 'export'], { body });
    assert.match(exported.ui.out, new RegExp(`"flags": ${flags},`));
    const imported = await run(['kv', 'import', exported.ui.out], { body: 'true' });
    assert.deepEqual(
      imported.requests.map(({ path }) => path),
      [`/v1/kv/k?flags=${flags}`],
    );
  }
});

test('CONSUL_NAMESPACE and -namespace select the namespace of a request', async () => {
  const env = { CONSUL_NAMESPACE: 'b' };
  const pathOf = async (...flags: string[]): Promise<unknown> =>
    (await run(['intention', 'create', ...flags, 'web', 'db'], { env })).requests[0]?.path;
  assert.equal(await pathOf(), '/v1/connect/intentions?ns=b');
  assert.equal(await pathOf('-namespace=c'), '/v1/connect/intentions?ns=c');
});

test('setup consul writes only what is missing, and only with -y and an explicit address', async () => {
  const writes = async (flags: readonly string[], body = '[]'): Promise<string[]> => {
    const { requests } = await run(['setup', 'consul', ...flags], { body });
    return requests.filter(({ method }) => method !== 'GET').map(({ method, path }) => `${method} ${path}`);
  };
  const address = '-http-addr=consul.test:8500';
  for (const flags of [['-y'], [address], [address, '-y', '-check']])
    assert.deepEqual(await writes(flags), []);
  const puts = (...kinds: string[]): string[] => kinds.map((kind) => `PUT /v1/acl/${kind}`);
  assert.deepEqual(
    await writes([address, '-y']),
    puts('auth-method', 'binding-rule', 'binding-rule', 'policy', 'role'),
  );
  const existing = JSON.stringify([
    { ID: '1', Name: 'policy-nomad-tasks' },
    { Selector: '"nomad_service" in value and value.nomad_namespace == a' },
  ]);
  assert.deepEqual(await writes([address, '-y'], existing), puts('auth-method', 'binding-rule', 'role'));
  assert.deepEqual(await writes([address, '-y', '-destroy'], existing), ['DELETE /v1/acl/policy/1']);
});

test('JSON output keeps unknown fields and their order, and a wrong type names its field', async () => {
  const argv = ['acl', 'policy', 'list', '-format=json'];
  const body = '[{"New":1,"Name":"a","Datacenters":null,"ID":"b"}]';
  assert.equal((await run(argv, { body })).ui.out.replace(/\s/g, ''), body);
  assert.match((await run(argv, { body: '[{"Name":1}]' })).ui.err, /Name: cannot use number/);
});

test('kv import writes nothing if an entry has a wrong type', async () => {
  const { ui, requests } = await run(['kv', 'import', '[{"key":"a","value":""},{"key":"b","value":1}]']);
  assert.match(ui.err, /\[1\]\.value: cannot use number/);
  assert.deepEqual(requests, []);
});
