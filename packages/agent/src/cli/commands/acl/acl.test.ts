// SPDX-License-Identifier: MPL-2.0
// Tests the ACL commands, as users type them, against a full server.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ACLAuthMethodResponse, decode } from '@serai/api';
import { aclCluster, FakeTerminal } from '#testing';
import { dispatch } from '../../run.ts';
import { authMethodText } from './show.ts';

type Run = (line: string, token?: string) => Promise<FakeTerminal & { readonly code: number }>;

const files: Readonly<Record<string, string>> = {
  'deployer-policy.hcl': 'namespace "default" { policy = "write" }',
  'read-only-policy.hcl': 'namespace "*" { policy = "read" }',
  'ci.json': JSON.stringify({
    JWKSURL: 'https://ci.example.com/jwks',
    BoundIssuer: ['https://ci.example.com'],
    BoundAudiences: ['serai'],
    ClaimMappings: { repo: 'repo' },
  }),
  'bad.hcl': 'namespace "x" { polizy = "read" }',
  '-': '2b778dd9-f5f1-6f29-b4b4-9a5fa948757a\n',
};

async function setUp(t: TestContext, bootstrap = true): Promise<{ run: Run; root: string }> {
  const { root, port, cluster } = await aclCluster(t, { bootstrap });
  const run: Run = async (line, token = root) => {
    const ui = new FakeTerminal();
    const words = [...line.matchAll(/"([^"]*)"|\S+/g)].map(([word, quoted]) => quoted ?? word);
    const code = await dispatch(words, {
      ui,
      env: { NOMAD_ADDR: `http://127.0.0.1:${port}`, NOMAD_TOKEN: token },
      cwd: '/',
      clock: cluster.clock,
      signal: new AbortController().signal,
      readInput: async (path) => files[path.replace(/^\//, '')] ?? assert.fail(`no file ${path}`),
      readBytes: async () => new Uint8Array(0),
      stdinIsPiped: false,
    });
    return Object.assign(ui, { code });
  };
  return { run, root };
}

const field = (out: string, name: string): string =>
  new RegExp(`^${name} += (.*)$`, 'm').exec(out)?.[1] ?? assert.fail(`no ${name} in\n${out}`);

test('the bootstrap token can use a secret that the operator provides', async (t) => {
  const { run } = await setUp(t, false);
  const { out } = await run('acl bootstrap -');
  assert.equal(field(out, 'Secret ID'), '2b778dd9-f5f1-6f29-b4b4-9a5fa948757a');
  assert.equal(field(out, 'Type'), 'management');
  assert.equal(field(out, 'Policies'), 'n/a');
  const again = await run('acl bootstrap');
  assert.equal(again.code, 1);
  assert.match(again.err, /Error bootstrapping: .*ACL bootstrap already done \(reset index: \d+\)/);
});

test('auth methods can be managed, with their configuration given as a file or inline', async (t) => {
  const { run } = await setUp(t);
  const create = 'acl auth-method create -name ci -type jwt -token-locality local -max-token-ttl 15m -config';
  for (const config of ['@ci.json', 'ci.json', files['ci.json']]) {
    const made = await run(`${create} ${config}`);
    assert.equal(field(made.out, 'Type'), 'JWT', made.err);
    assert.match(made.out, /https:\/\/ci\.example\.com\/jwks/);
  }
  const updated = await run('acl auth-method update -max-token-ttl 30m ci');
  assert.equal(field(updated.out, 'Max Token TTL'), '30m0s');
  assert.match((await run('acl auth-method list')).out, /^ci +JWT +false/m);
  const rule = await run(
    'acl binding-rule create -auth-method ci -bind-type policy -bind-name ${value.repo} -selector "value.repo == web"',
  );
  const id = field(rule.out, 'ID');
  assert.match((await run(`acl binding-rule update -description pages ${id}`)).out, /pages/);
  assert.equal((await run(`acl binding-rule delete ${id}`)).code, 0);
  assert.equal((await run('acl auth-method delete ci')).code, 0);
  assert.match((await run(`${create} {"JWKSURI":"x"}`)).err, /missing .*JWKSURL/);
  assert.match((await run(`${create} {"JWKSURL":`)).err, /not valid JSON/);
});

test('policies and tokens can be managed with the commands in the guides', async (t) => {
  const { run } = await setUp(t);
  const readOnly = await run(
    'acl policy create -description "Read-only access" -job "*" read-only-policy.hcl',
  );
  assert.equal(readOnly.out, 'Successfully wrote "read-only-policy" ACL policy!\n');
  assert.match(readOnly.err, /-job "\*" is ignored/);
  await run('acl policy create -description "Deployer access" -namespace "team-alpha" deployer-policy.hcl');
  const shown = await run('acl policy info deployer-policy');
  assert.equal(field(shown.out, 'Description'), 'Deployer access');
  assert.doesNotMatch(shown.out, /Associated Workload/, 'no task gets rights of it');
  const made = await run('acl token create -name "deployer-token" -policy "deployer-policy" -expire "720h"');
  assert.equal(made.code, 0, made.err);
  assert.equal(field(made.out, 'Policies'), '[deployer-policy]');
  assert.notEqual(field(made.out, 'Expiry Time'), '<none>');
  const secret = field(made.out, 'Secret ID');
  const accessor = field(made.out, 'Accessor ID');

  assert.match((await run('acl token list')).out, /^Name +Type +Global +Accessor ID +Expired\n/);
  const self = await run('acl token self', secret);
  assert.equal(field(self.out, 'Secret ID'), secret);
  assert.equal(
    field((await run(`acl token info ${accessor}`)).out, 'Secret ID'),
    'shown only when the token is created',
  );
  assert.match((await run('acl policy list', secret)).out, /^deployer-policy/m);
  assert.doesNotMatch((await run('acl policy list', secret)).out, /read-only/);
  const refused = await run('acl token list', secret);
  assert.equal(refused.code, 1);
  assert.match(refused.err, /Permission denied/);
  assert.equal((await run(`acl token delete ${accessor}`)).out, `Token ${accessor} successfully deleted\n`);
  assert.equal((await run('acl token self', secret)).code, 1);
});

test('a policy can be attached to a task, and an invalid policy is rejected', async (t) => {
  const { run } = await setUp(t);
  await run('acl policy apply -namespace prod -job web -group api -task main web-policy deployer-policy.hcl');
  const { out } = await run('acl policy info web-policy');
  assert.match(
    out,
    /Associated Workload\nNamespace = prod\nJobID += {1,2}web\nGroup += {1,2}api\nTask += {1,2}main/,
  );
  assert.match((await run('acl policy apply -task main x deployer-policy.hcl')).err, /-task needs -group/);
  const bad = await run('acl policy apply bad bad.hcl');
  assert.equal(bad.code, 1);
  assert.match(bad.err, /polizy/);
  assert.match((await run('acl policy create -')).err, /from standard input needs -name/);
});

test('roles', async (t) => {
  const { run } = await setUp(t);
  await run('acl policy apply dev deployer-policy.hcl');
  await run('acl policy apply ops read-only-policy.hcl');
  const id = field((await run('acl role create -name devs -policy dev')).out, 'ID');
  assert.equal(field((await run(`acl role update -policy ops ${id}`)).out, 'Policies'), 'dev,ops');
  assert.equal(
    field((await run(`acl role update -no-merge -name devs -policy ops ${id}`)).out, 'Policies'),
    'ops',
  );
  assert.equal(field((await run('acl role info -by-name devs')).out, 'ID'), id);
  const made = await run('acl token create -role-name devs');
  assert.match(made.out, new RegExp(`Roles\\nID +Name\\n${id} +devs`));
  const accessor = field(made.out, 'Accessor ID');
  const manager = await run(`acl token update -type management ${accessor}`);
  assert.equal(field(manager.out, 'Type'), 'management', manager.err);
  assert.match((await run('acl role list')).out, /devs/);
  assert.equal((await run(`acl role delete ${id}`)).out, `ACL role ${id} successfully deleted\n`);
});

test('an ID prefix, as shown in tables and the audit log, is accepted', async (t) => {
  const { run } = await setUp(t);
  await run('acl policy apply dev deployer-policy.hcl');
  const made = await run('acl token create -name ci -policy dev');
  const accessor = field(made.out, 'Accessor ID');
  const secret = field(made.out, 'Secret ID');
  const short = accessor.slice(0, 8);
  assert.equal(field((await run(`acl token info ${short}`)).out, 'Accessor ID'), accessor);
  assert.equal(field((await run(`acl token info ${short}`, secret)).out, 'Accessor ID'), accessor, 'its own');
  assert.match((await run('acl token info 00000000', secret)).err, /Permission denied/);
  assert.match((await run(`acl explain -accessor ${short} job.register`)).out, /Decision += allowed/);
  assert.equal(field((await run(`acl token update -name x ${short}`)).out, 'Name'), 'x');
  const role = field((await run('acl role create -name devs -policy dev')).out, 'ID');
  assert.equal(field((await run(`acl role info ${role.slice(0, 8)}`)).out, 'ID'), role);
  assert.match((await run(`acl role delete ${role.slice(0, 8)}`)).out, new RegExp(`ACL role ${role}`));
  assert.match((await run(`acl token delete ${short}`)).out, new RegExp(`Token ${accessor}`));
  assert.match((await run(`acl token delete ${short}`)).err, /No token\(s\) with prefix/);
});

test("the status shows the caller's identity", async (t) => {
  const { run } = await setUp(t);
  await run('acl policy apply dev deployer-policy.hcl');
  assert.match((await run('acl status')).out, /Tokens += {1,2}1 \(1 management\)/);
  const secret = field((await run('acl token create -policy dev -ttl 8h')).out, 'Secret ID');
  const own = (await run('acl status', secret)).out;
  assert.equal(field(own, 'Policies'), 'dev');
  assert.match(field(own, 'Expires'), /from now$/);
  assert.match((await run('acl status', '')).out, /you are anonymous and have no permissions/);
});

test('an auth method shows only the fields that are set, with readable labels', () => {
  const Config = {
    AllowedRedirectURIs: ['http://a'],
    OIDCDiscoveryURL: 'https://b',
  };
  const method = decode(ACLAuthMethodResponse, { Name: 'x', Config });
  const text = authMethodText(method, { color: false });
  assert.match(text, /^Allowed Redirect URIs += http:\/\/a$/m);
  assert.match(text, /^OIDC Discovery URL += https:\/\/b$/m);
  assert.doesNotMatch(text, /null/);
});

test('replacing a policy that is attached to another workload causes a warning', async (t) => {
  const { run } = await setUp(t);
  const apply = async (flags: string) =>
    (await run(`acl policy apply ${flags} web read-only-policy.hcl`)).err;
  assert.equal(await apply('-namespace prod -job web'), '');
  assert.equal(await apply('-namespace prod -job web'), '');
  assert.match(
    await apply('-yes -namespace dev -job web'),
    /was attached to job "web" of namespace "prod" and is now attached to job "web" of namespace "dev"/,
  );
  assert.match(await apply('-yes -job='), /is now attached to no workload/);
});

test('deleting an unknown policy causes a warning instead of a success message', async (t) => {
  const { run } = await setUp(t);
  await run('acl policy apply web read-only-policy.hcl');
  const mistyped = await run('acl policy delete wbe');
  assert.deepEqual([mistyped.code, mistyped.out], [0, '']);
  assert.match(mistyped.err, /Policy "wbe" does not exist/);
  const deleted = await run('acl policy delete web');
  assert.deepEqual([deleted.out, deleted.err], ['Successfully deleted web policy!\n', '']);
});
