// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QuotaSpec } from '../objects/quota.ts';
import { Quota_GetQuotaSpec, Quota_ListQuotaSpecs, Quota_UpsertQuotaSpecs } from '../rpc/quota.ts';
import { zero } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, found, isForwarding, listed } from './forward.ts';
import { body, json } from './route.ts';
import { allRoutes, routes } from './table.ts';

test('a route takes its name from its key and its settings from its RPC, unless it declares them', () => {
  const { listAll, put } = routeGroup('quotas', {
    listAll: route({ by: Quota_ListQuotaSpecs, path: '/v1/quotas' }),
    put: route({
      name: 'quotas.save',
      by: Quota_UpsertQuotaSpecs,
      path: '/v1/quota',
      request: body(QuotaSpec),
      security: { audit: 'critical' },
    }),
  });
  assert.deepEqual([listAll.name, listAll.methods], ['quotas.list-all', ['GET']]);
  assert.deepEqual(listAll.security, { callers: 'user', bodyLimitBytes: 0, rate: 'read', audit: 'read' });
  assert.deepEqual([put.name, put.methods], ['quotas.save', ['PUT', 'POST']]);
  assert.deepEqual(put.security, {
    callers: 'user',
    bodyLimitBytes: 65_536,
    rate: 'write',
    audit: 'critical',
  });
});

test('a declaration compiles only if it fits its path, RPC and response', () => {
  const get = { by: Quota_GetQuotaSpec, path: '/v1/quota/:name' } as const;
  const named = { ...get, response: json(QuotaSpec), args: () => ({ Name: 'a' }) };
  assert.ok(isForwarding(forward({ ...named, result: (reply) => found(reply.Quota, '') })));
  assert.ok(!isForwarding(route(get)));
  // @ts-expect-error: the RPC needs a name
  forward(get);
  // @ts-expect-error: the RPC has no such argument
  forward({ ...get, args: ({ params }) => ({ ID: params.name }) });
  // @ts-expect-error: the path has no such parameter
  forward({ ...get, args: ({ params }) => ({ Name: params.id }) });
  // @ts-expect-error: the reply is not a quota
  forward(named);
  // @ts-expect-error: a list is not a quota
  forward({ ...named, result: (reply) => listed([reply.Quota]) });
  // @ts-expect-error: without an RPC, there are no default security settings
  route({ path: '/v1/quotas', security: { audit: 'none' } });
});

test("no forwarded body replaces the request's token, region or namespace", () => {
  const withBody = allRoutes.filter(isForwarding).filter(({ request }) => request.kind === 'json');
  assert.ok(withBody.length > 20);
  for (const { name, request, args } of withBody) {
    assert.ok(request.kind === 'json');
    // The zero value leaves out optional fields.
    const fields = Object.entries(request.schema.fields ?? {}).map(([key, schema]) => [key, zero(schema)]);
    const whole = fields.length > 0 ? Object.fromEntries(fields) : zero(request.schema);
    const own = args?.({ params: {}, query: {}, body: whole, namespace: '' }) ?? {};
    for (const field of ['AuthToken', 'Region', 'Namespace', 'Forwarded', 'PassedOn'])
      assert.ok(!(field in own), `${name} sets ${field}`);
  }
});

test("an action with a read request's format is no GET route", () => {
  const { by } = routes.client.allocSignal;
  assert.deepEqual(by && route({ by, path: '/v1/signal' }).methods, ['PUT', 'POST']);
});

test('changes of credentials, secrets and cluster settings are recorded before they run', () => {
  const guarded = Object.entries(routes)
    .filter(([group]) =>
      /^(acl.+|login|sessions|pki|keyring|variables|namespaces|operator|agent|system)$/.test(group),
    )
    .flatMap(([, group]) => Object.values(group));
  assert.ok(guarded.length > 50);
  assert.deepEqual(
    guarded.filter(({ security }) => security.audit === 'write').map(({ name }) => name),
    [],
    "declare security: { audit: 'critical' }",
  );
});
