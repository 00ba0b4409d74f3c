// SPDX-License-Identifier: MPL-2.0
// Compares each route's parameters with the table in test/fixtures/http, and tests the list parameters against a full
// server.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { allRoutes, make, Node_Register, NodePool, NodePool_UpsertNodePools, type Route } from '@serai/api';
import { memoryServer, mockJob, mockNode, mockTaskGroup, type TestHttp, testHttp } from '#testing';

interface Row {
  readonly route: Route;
  readonly line: string;
  readonly wanted: readonly string[];
}

const rows: readonly Row[] = readFileSync(
  new URL('../../fixtures/http/parameters.txt', import.meta.url),
  'utf8',
)
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => {
    const [method = '', path = '', ...wanted] = line.split(' ');
    const shape = (text: string): string => text.replace(/:\w+/g, ':x');
    const route = allRoutes.find(
      (known) => shape(known.path) === shape(path) && known.methods.some((each) => each === method),
    );
    assert.ok(route, `no route ${line}`);
    return { route, line: `${method} ${path}`, wanted };
  });

test('every route accepts the parameters in the table', () => {
  for (const { route, line, wanted } of rows) {
    const own = wanted.filter((word) => word !== 'BLOCKS' && word !== 'PAGES');
    const missing = own.filter((name) => !(name in route.query));
    assert.deepEqual(missing, [], line);
    assert.equal(route.blocking, wanted.includes('BLOCKS'), `${line} blocks`);
    if (wanted.includes('PAGES')) assert.ok(route.paginated, `${line} has pages`);
  }
});

test('every route that has its own parameters or supports blocking queries is in the table', () => {
  // Routes that Nomad does not have: certificates and Serai's own settings.
  const ours =
    /^\/(\.well-known|v1\/(pki|machines|git|operation|usage|images|network|client\/allocation\/:id\/(port-forward|container)|acl\/(explain|session|who)|agent\/(tls|reload)|operator\/(attention|rebalance|catalog|impact|changes|calls)|nodes\/map|jobs\/(statuses|overview|launches)|job\/:id\/(placement|logs|log-search)|job\/:id\/(actions|dispatch\/payload)))/;
  const listed = new Set(rows.map(({ route }) => route.name));
  const missing = allRoutes.filter(
    ({ name, path, query, blocking }) =>
      (Object.keys(query).length > 0 || blocking) && !listed.has(name) && !ours.test(path),
  );
  assert.deepEqual(
    // `client.apply-meta` takes the same parameters as the GET route with the same path.
    // The parameters of these token routes are Serai's own.
    missing
      .map(({ name }) => name)
      .filter((name) => !['client.apply-meta', 'acl-tokens.create', 'acl-tokens.rotate'].includes(name)),
    [],
  );
});

async function setUp(t: TestContext): Promise<TestHttp> {
  const server = memoryServer();
  await server.start();
  const rpc = server.localCaller();
  t.after(async () => {
    await rpc.stop();
    await server.stop();
  });
  for (let i = 0; i < 3; i++) {
    const request = make(Node_Register.request, { Region: 'global', Node: mockNode({ Status: 'ready' }) });
    await rpc.call(Node_Register, request);
  }
  const NodePools = ['pa', 'pb'].map((Name) => make(NodePool, { Name }));
  await rpc.call(
    NodePool_UpsertNodePools,
    make(NodePool_UpsertNodePools.request, { Region: 'global', NodePools }),
  );
  const http = await testHttp(t, { dependencies: { rpc } });
  for (const ID of ['ja', 'jb', 'kc']) {
    const Job = { ...mockJob({ ID, Name: ID }), TaskGroups: [mockTaskGroup({ Count: 1 })] };
    const answer = await http.ask('PUT /v1/jobs', { body: JSON.stringify({ Job }) });
    assert.equal(answer.status, 200, answer.text);
  }
  // Wait for the scheduler to place the allocations.
  while (((await list(http, '/v1/allocations')).length ?? 0) < 3)
    await new Promise<void>((resolve) => setImmediate(resolve));
  return http;
}

type Item = Readonly<Record<string, unknown>>;

async function list(http: TestHttp, path: string): Promise<readonly Item[]> {
  const answer = await http.ask(`GET ${path}`);
  assert.equal(answer.status, 200, `${path}: ${answer.text}`);
  return JSON.parse(answer.text) as Item[];
}

interface ListCase {
  readonly path: string;
  readonly least: number;
  /** The field that identifies an item. */
  readonly key: string;
  /** Whether `reverse=true` must reverse the order. Other lists may also support it. */
  readonly reverse?: boolean;
  /** Whether the prefix is a UUID prefix. */
  readonly uuid?: boolean;
  /** Whether a prefix is rejected. */
  readonly noPrefix?: boolean;
}

const lists: readonly ListCase[] = [
  { path: '/v1/jobs', least: 3, key: 'ID' },
  { path: '/v1/nodes', least: 3, key: 'ID', uuid: true },
  { path: '/v1/node/pools', least: 4, key: 'Name', reverse: true },
  { path: '/v1/node/pool/default/nodes', least: 3, key: 'ID', noPrefix: true },
  { path: '/v1/node/pool/default/jobs', least: 3, key: 'ID', noPrefix: true },
  { path: '/v1/allocations', least: 3, key: 'ID', reverse: true, uuid: true },
  { path: '/v1/evaluations', least: 3, key: 'ID', reverse: true, uuid: true },
  { path: '/v1/deployments', least: 3, key: 'ID', reverse: true, uuid: true },
];

test('lists support pagination, filters, prefixes and ordering', async (t) => {
  const http = await setUp(t);
  for (const { path, least, key, reverse, uuid, noPrefix } of lists) {
    const names = async (query: string): Promise<unknown[]> =>
      (await list(http, `${path}?namespace=*&${query}`)).map((item) => item[key]);
    const all = await names('');
    assert.ok(all.length >= least, `${path}: ${all.length}`);

    const paged: unknown[] = [];
    for (let token = ''; ; ) {
      const answer = await http.ask(
        `GET ${path}?namespace=*&per_page=1&next_token=${encodeURIComponent(token)}`,
      );
      paged.push(...(JSON.parse(answer.text) as Item[]).map((item) => item[key]));
      const next = answer.headers['x-nomad-nexttoken'];
      if (next === undefined) break;
      token = String(next);
    }
    assert.deepEqual(paged, all, `${path} in pages`);
    if (reverse) assert.deepEqual(await names('reverse=true'), all.toReversed(), `${path} reversed`);
    assert.deepEqual(await names('reverse=1'), all, `${path}: only "true" counts`);

    const [first] = all;
    const one = encodeURIComponent(`${key} == "${String(first)}"`);
    assert.deepEqual(await names(`filter=${one}`), [first], `${path} filtered`);
    const bad = await http.ask(`GET ${path}?filter=${encodeURIComponent('ID ==')}`);
    assert.equal(bad.status, 400, path);
    assert.match(bad.text, /^failed to create result paginator: failed to read filter expression: /, path);
    const unknown = await http.ask(`GET ${path}?namespace=*&filter=${encodeURIComponent('Nothing == "x"')}`);
    assert.equal(unknown.status, 400, `${path}: ${unknown.text}`);

    const prefix = String(first).slice(0, 2);
    const prefixed = await http.ask(`GET ${path}?namespace=*&prefix=${prefix}`);
    if (noPrefix) assert.equal(prefixed.status, 400, `${path}: ${prefixed.text}`);
    else
      assert.deepEqual(
        (JSON.parse(prefixed.text) as Item[]).map((item) => item[key]).sort(),
        all.filter((name) => String(name).startsWith(prefix)).sort(),
        `${path} by prefix`,
      );
    if (uuid) {
      const odd = await http.ask(`GET ${path}?prefix=abc`);
      assert.deepEqual([odd.status, odd.text], [500, 'Input (without hyphens) must be even length'], path);
    }
  }
});

test('optional list fields are returned only on request', async (t) => {
  const http = await setUp(t);
  const has = async (path: string, field: string): Promise<boolean> => {
    const [item] = await list(http, path);
    return item?.[field] !== undefined && item[field] !== null;
  };
  for (const [path, query, field] of [
    ['/v1/nodes', 'resources=true', 'NodeResources'],
    ['/v1/node/pool/default/nodes', 'resources=true', 'NodeResources'],
    ['/v1/allocations', 'resources=true', 'AllocatedResources'],
    ['/v1/jobs', 'meta=true', 'Meta'],
    ['/v1/node/pool/default/jobs', 'meta=true', 'Meta'],
  ] as const) {
    assert.equal(await has(path, field), false, path);
    assert.equal(await has(`${path}?${query}`, field), true, `${path}?${query}`);
  }
});

test('routes reject invalid values for common parameters', async (t) => {
  const http = await setUp(t);
  // ACL routes are excluded, because they fail when ACLs are disabled.
  const reads = rows.filter(
    ({ route, wanted }) => wanted.includes('BLOCKS') && !/:|^\/v1\/acl\//.test(route.path),
  );
  for (const { route } of reads) {
    for (const [query, text] of [
      ['index=x', 'Invalid index'],
      ['index=-1', 'Invalid index'],
      ['index=1&wait=soon', 'Invalid wait time'],
    ]) {
      const answer = await http.ask(`GET ${route.path}?${query}`);
      assert.deepEqual([answer.status, answer.text], [400, text], `${route.path}?${query}`);
    }
    const stale = await http.ask(`GET ${route.path}?stale=maybe`);
    assert.equal(stale.status, 400, route.path);
    assert.match(stale.text, /maybe/, route.path);
    const answer = await http.ask(`GET ${route.path}?stale&pretty`);
    assert.equal(answer.status, 200, `${route.path}: ${answer.text}`);
    assert.match(answer.headers['x-nomad-index'] as string, /^\d+$/, route.path);
    assert.equal(answer.headers['x-nomad-knownleader'], 'true', route.path);
    assert.match(answer.headers['x-nomad-lastcontact'] as string, /^\d+$/, route.path);
    assert.ok(answer.text.endsWith('\n'), route.path);
  }
});
