// SPDX-License-Identifier: MPL-2.0
// Unusual requests to the catalog. Unless a comment says otherwise, the expected responses are those of Consul 1.7.3.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { catalogAgent } from './catalog-agent.ts';

async function stage(t: TestContext) {
  const { url } = await catalogAgent(t, 'root');
  const send = (path: string, { headers, ...init }: RequestInit = {}) =>
    fetch(`${url}/v1/${path}`, {
      ...init,
      redirect: 'manual',
      headers: { 'X-Consul-Token': 'root', ...headers },
    });
  /** Returns the status and the body, separated by a space. */
  const get = async (path: string, init: RequestInit = {}): Promise<string> => {
    const response = await send(path, init);
    return `${response.status} ${(await response.text()).trim()}`.trim();
  };
  const put = (path: string, body: unknown) =>
    get(path, { method: 'PUT', body: typeof body === 'string' ? body : JSON.stringify(body) });
  return { send, get, put };
}

test('another namespace, partition or peer is rejected instead of served from the one store', async (t) => {
  const { get, put } = await stage(t);
  const why = 'Namespaces is a Consul Enterprise feature';
  for (const path of ['kv/a', 'agent/services', 'session/list', 'acl/tokens'])
    assert.equal(await get(`${path}?ns=other`), `400 Bad request: Invalid query parameter: "ns" - ${why}`);
  assert.equal(
    await get('kv/a', { headers: { 'X-Consul-Namespace': 'other' } }),
    `400 Bad request: Invalid header: "X-Consul-Namespace" - ${why}`,
  );
  // Services belong to the namespaces of jobs, so only the reason differs from Consul's.
  const unknown = '400 Bad request: Invalid query parameter: "ns" - namespace "other" does not exist';
  for (const path of ['catalog/services', 'health/service/web'])
    assert.equal(await get(`${path}?ns=other`), unknown);
  assert.equal(await get('catalog/services', { headers: { 'X-Consul-Namespace': 'other' } }), unknown);
  for (const path of ['catalog/nodes', 'agent/self', 'status/leader', 'query', 'event/list'])
    assert.match(await get(`${path}?ns=other`), /^200/);
  // The remaining cases are specific to Serai: Consul 1.7.3 has no peers or partitions, and rejects the default
  // namespace too.
  assert.match(await get('catalog/services?peer=nope'), /^400 .*"peer"/);
  assert.match(await get('catalog/nodes?partition=nope'), /^400 .*"partition"/);
  assert.match(
    await put('txn', [{ KV: { Verb: 'set', Key: 'a', Namespace: 'other' } }]),
    /^400 .*"Namespace"/,
  );
  assert.match(await put('kv/a?ns=other', 'x'), /^400/);
  assert.equal(await get('kv/a?ns=default&partition=default&peer='), '404');
});

test('a transaction keeps all 64 bits of flags, and needs a key', async (t) => {
  const { get, put } = await stage(t);
  const set = (flags: string) => put('txn', `[{"KV":{"Verb":"set","Key":"f","Flags":${flags}}}]`);
  for (const flags of ['18446744073709551615', '10000000000000000000', '3']) {
    assert.match(await set(flags), new RegExp(`^200 .*"Flags":${flags},`));
    assert.match(await get('kv/f'), new RegExp(`"Flags":${flags},`));
  }
  for (const flags of ['18446744073709551616', '-1', '1.5', '[]']) assert.match(await set(flags), /^400/);
  for (const Verb of ['set', 'get', 'get-tree', 'delete', 'cas', 'check-not-exists', 'lock'])
    assert.match(await put('txn', [{ KV: { Verb, Key: '' } }]), /^409 .*"What":"Must provide key"/);
  assert.match(await put('txn', [{ KV: { Verb: 'delete-tree', Key: '' } }]), /^200/);
});

test('a session may have a long lock delay, and null for its checks means none', async (t) => {
  const { get, put } = await stage(t);
  const session = async (body: object) =>
    get(`session/info/${(await put('session/create', body)).split('"')[3]}`);
  assert.match(
    await session({ LockDelay: '90s' }),
    /"LockDelay":90000000000,.*"NodeChecks":\["serfHealth"\]/,
  );
  for (const body of [{ Checks: null }, { NodeChecks: null }])
    assert.match(await session(body), /"NodeChecks":\[\]/);
});

test('a path without its trailing slash is redirected', async (t) => {
  const { send } = await stage(t);
  const location = async (path: string) => {
    const { status, headers, body } = await send(path);
    await body?.cancel();
    return [status, headers.get('location')];
  };
  assert.deepEqual(await location('kv?recurse'), [301, '/v1/kv/?recurse']);
  assert.deepEqual(await location('health/service'), [301, '/v1/health/service/']);
  assert.deepEqual(await location('nothing'), [404, null]);
});

test('an empty tag filter is not ignored, and agent health is returned as text to a client that accepts text', async (t) => {
  const { get, put } = await stage(t);
  await put('agent/service/register', { Name: 'web', Tags: ['a'] });
  await put('catalog/register', { Node: 'e', Address: '10.0.0.1', Service: { Service: 'db', Tags: ['a'] } });
  for (const path of ['catalog', 'health']) assert.equal(await get(`${path}/service/db?tag=`), '200 []');
  const health = (name: string, Accept: string) =>
    get(`agent/health/service/name/${name}`, { headers: { Accept } });
  assert.equal(await health('web', 'text/plain, application/json'), '200 passing');
  assert.match(await health('web', 'application/json, text/plain'), /^200 \[\{/);
  assert.equal(await health('nope', 'text/plain'), '404 ServiceName nope Not Found');
});

test('invalid weights and metadata are rejected', async (t) => {
  const { put } = await stage(t);
  const register = (fields: object) => put('agent/service/register', { Name: 'x', ...fields });
  const weights = (Passing: number, Warning: number) => register({ Weights: { Passing, Warning } });
  assert.equal(await weights(0, 1), '400 Invalid Weights: Passing must be greater than 0');
  assert.equal(await weights(1, -1), '400 Invalid Weights: Warning must be greater or equal than 0');
  assert.equal(await weights(70_000, 1), '400 Invalid Weights: DNS Weight must be between 0 and 65535');
  assert.equal(await weights(1, 0), '200');
  const why = "Couldn't load metadata pair ('a.b', 'c'): Key contains invalid characters";
  assert.equal(await register({ Meta: { 'a.b': 'c' } }), `400 Invalid Service Meta: ${why}`);
  assert.equal(
    await put('catalog/register', {
      Node: 'e',
      Address: '10.0.0.1',
      Service: { Service: 'x', Meta: { 'a.b': 'c' } },
    }),
    `500 failed inserting service: Invalid Service Meta for node e and serviceID x: ${why}`,
  );
  const many = Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`k${i}`, '']));
  for (const Meta of [
    { '': 'c' },
    { 'consul-x': 'c' },
    { ['k'.repeat(129)]: 'c' },
    { k: 'v'.repeat(513) },
    many,
  ])
    assert.match(await register({ Meta }), /^400 Invalid Service Meta/);
});

test('a server reports its leader, and a missing role is not mistaken for a denial', async (t) => {
  const { get } = await stage(t);
  const leader = (await get('status/leader')).slice('200 '.length);
  assert.ok(
    (await get('agent/self')).includes(
      `"consul":{"acl":"enabled","server":"true","leader":"true","leader_addr":${leader}}`,
    ),
  );
  const id = '11111111-1111-1111-1111-111111111111';
  for (const path of [`role/${id}`, 'role/name/nope', 'auth-method/nope', `binding-rule/${id}`])
    assert.match(await get(`acl/${path}`), /^404/);
  for (const path of [`policy/${id}`, `token/${id}`])
    assert.match(await get(`acl/${path}`), /^403 .*ACL not found$/);
});

test('a Connect proxy needs a destination that its token may write', async (t) => {
  const { get, put } = await stage(t);
  const SecretID = '11111111-1111-4111-8111-111111111111';
  await put('acl/policy', { Name: 'foo', Rules: 'service_prefix "foo" { policy = "write" }' });
  await put('acl/token', { SecretID, Policies: [{ Name: 'foo' }] });
  const register = (proxy: object) =>
    get('agent/service/register', {
      method: 'PUT',
      headers: { 'X-Consul-Token': SecretID },
      body: JSON.stringify({ Name: 'foo-proxy', Kind: 'connect-proxy', Port: 1, Proxy: proxy }),
    });
  assert.match(await register({ DestinationServiceName: 'ext' }), /^403/);
  assert.match(await register({ destination_service_name: 'ext' }), /^403/);
  assert.equal(await register({ destination_service_name: 'foo' }), '200');
  assert.match(await register({}), /^400 .*must be non-empty/);
  const Service = { Service: 'p', Kind: 'connect-proxy', Port: 1 };
  assert.match(
    await put('catalog/register', { Node: 'n', Address: '192.0.2.1', Service }),
    /^500 .*must be non-empty/,
  );
});
