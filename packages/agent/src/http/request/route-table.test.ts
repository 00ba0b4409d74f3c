// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allRoutes, type HttpMethod, type Route } from '@serai/api';
import { RouteTable } from './route-table.ts';

const table = new RouteTable(allRoutes.map((route) => ({ route })));

function find(method: HttpMethod, path: string): [string | undefined, Readonly<Record<string, string>>] {
  const match = table.find(path);
  return [match?.methods.get(method)?.route.name, match?.params ?? {}];
}

test('static paths match their routes', () => {
  assert.deepEqual(find('GET', '/v1/jobs'), ['jobs.list', {}]);
  assert.deepEqual(find('POST', '/v1/jobs'), ['jobs.register', {}]);
  assert.deepEqual(find('PUT', '/v1/jobs/parse'), ['jobs.parse', {}]);
  assert.deepEqual(find('GET', '/v1/node/pools'), ['node-pools.list', {}]);
});

test("a path parameter captures everything between the route's prefix and suffix", () => {
  assert.deepEqual(find('GET', '/v1/job/web'), ['jobs.get', { id: 'web' }]);
  assert.deepEqual(find('GET', '/v1/job/a/b'), ['jobs.get', { id: 'a/b' }]);
  assert.deepEqual(find('PUT', '/v1/job/a/b/plan'), ['jobs.plan', { id: 'a/b' }]);
  assert.deepEqual(find('GET', '/v1/job/plan'), ['jobs.get', { id: 'plan' }]);
  assert.deepEqual(find('PUT', '/v1/job/plan/plan'), ['jobs.plan', { id: 'plan' }]);
});

test('the longest prefix wins, then the longest suffix', () => {
  assert.deepEqual(find('GET', '/v1/node/pool/gpu'), ['node-pools.get', { name: 'gpu' }]);
  assert.deepEqual(find('GET', '/v1/node/pool/gpu/nodes'), ['node-pools.nodes', { name: 'gpu' }]);
  assert.deepEqual(find('GET', '/v1/node/pool'), ['nodes.get', { id: 'pool' }]);
  assert.deepEqual(find('GET', '/v1/deployment/allocations/d1'), ['deployments.allocations', { id: 'd1' }]);
  assert.deepEqual(find('GET', '/v1/deployment/d1'), ['deployments.get', { id: 'd1' }]);
});

test('in a path with two parameters, the second is the segment after the last slash', () => {
  const params = { name: 'api', id: '_nomad-task-1' };
  assert.deepEqual(find('DELETE', '/v1/service/api/_nomad-task-1'), ['services.delete', params]);
  assert.deepEqual(find('DELETE', '/v1/service/a/b/c'), ['services.delete', { name: 'a/b', id: 'c' }]);
  assert.deepEqual(find('GET', '/v1/service/api'), ['services.get', { name: 'api' }]);
  assert.deepEqual(find('GET', '/v1/service/api/'), ['services.get', { name: 'api/' }]);
});

test('a route with a literal segment between two parameters is matched', () => {
  const params = { id: 'web', tag: 'v1' };
  assert.deepEqual(find('PUT', '/v1/job/web/versions/v1/tag'), ['jobs.tag', params]);
  assert.deepEqual(find('DELETE', '/v1/job/a/b/versions/v1/tag'), ['jobs.untag', { id: 'a/b', tag: 'v1' }]);
  assert.deepEqual(find('GET', '/v1/job/web/versions'), ['jobs.versions', { id: 'web' }]);
  assert.deepEqual(find('GET', '/v1/job/web/tag'), ['jobs.get', { id: 'web/tag' }]);
  assert.deepEqual(find('PUT', '/v1/job/x/versions/a/b/tag'), ['jobs.update', { id: 'x/versions/a/b/tag' }]);
});

test('a path that matches only part of a route is not found', () => {
  for (const path of [
    '',
    '/',
    '/v1',
    '/v1/job',
    '/v1/job/',
    '/v1/jobs/',
    '/v2/jobs',
    '/v1/client/fs/ls/',
    '/V1/jobs',
  ])
    assert.equal(table.find(path), undefined, path);
});

test('an action path with an empty ID is not found', () => {
  assert.equal(table.find('/v1/job//scale'), undefined);
});

test('an unknown action is treated as part of the ID', () => {
  assert.deepEqual(find('GET', '/v1/job/x/nope'), ['jobs.get', { id: 'x/nope' }]);
});

test('two routes cannot register the same method and path', () => {
  const [route] = allRoutes as [Route];
  assert.throws(() => new RouteTable([{ route }, { route }]), /is declared twice/);
});

test('every declared route is found under its own path, for each of its methods', () => {
  for (const route of allRoutes) {
    const path = route.path.replaceAll(/:\w+/g, 'x1');
    for (const method of route.methods) assert.equal(find(method, path)[0], route.name);
  }
});
