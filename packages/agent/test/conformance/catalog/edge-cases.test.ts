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
  for (const path of [
    'kv/a',
    'catalog/services',
    'agent/services',
    'health/service/web',
    'session/list',
    'acl/tokens',
  ])
    assert.equal(await get(`${path}?ns=other`), `400 Bad request: Invalid query parameter: "ns" - ${why}`);
  assert.equal(
    await get('catalog/services', { headers: { 'X-Consul-Namespace': 'other' } }),
    `400 Bad request: Invalid header: "X-Consul-Namespace" - ${why}`,
  );
  for (const path of ['catalog/nodes', 'agent/self', 'status/leader', 'query', 'event/list'])
    assert.match(await get(`${path}?ns=other`), /^200/);
  // The rest is Serai's own: Consul 1.7.3 knows no peers or partitions, and rejects the default namespace too.
  assert.match(await get('catalog/services?peer=nope'), /^400 .*"peer"/);
  assert.match(await get('catalog/nodes?partition=nope'), /^400 .*"partition"/);
  assert.match(
    await put('txn', [{ KV: { Verb: 'set', Key: 'a', Namespace: 'other' } }]),
    /^400 .*"Namespace"/,
  );
  assert.match(await put('kv/a?ns=other', 'x'), /^400/);
  assert.equal(await get('kv/a?ns=default&partition=default&peer='), '404');
});
