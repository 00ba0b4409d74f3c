// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { requirementText } from '../permissions/requirement.ts';
import { zero } from '../schema.ts';
import type { BodyOf, ParamsOf, QueryOf, ResponseOf } from './index.ts';
import { needsOf } from './route.ts';
import { allRoutes, type routes } from './table.ts';

/** Compiles only when both types are the same. */
function sameType<A, B>(
  _same: (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false,
): void {}

/** Fixed by RFC 8615 and by OpenID Connect Discovery. */
const wellKnown = /^\/\.well-known\/[a-z.-]+$/;

test('names are unique, paths begin with /v1/ and have at most two parameters', () => {
  assert.ok(allRoutes.length > 60);
  assert.equal(new Set(allRoutes.map((route) => route.name)).size, allRoutes.length);
  for (const route of allRoutes) {
    if (wellKnown.test(route.path)) continue;
    assert.match(route.path, /^\/v1\/[a-z0-9/-]+(:[a-z]+)?[a-z/-]*(:[a-z]+)?[a-z/-]*$/, route.name);
    assert.match(route.name, /^[a-z-]+\.[a-z-]+$/);
  }
});

test('no path and method is declared twice', () => {
  const seen = allRoutes.flatMap((route) => route.methods.map((method) => `${method} ${route.path}`));
  assert.equal(new Set(seen).size, seen.length);
});

test('every route that reads a body has a positive body limit', () => {
  for (const { name, request, security } of allRoutes)
    if (request.kind !== 'none') assert.ok(security.bodyLimitBytes > 0, name);
});

/** Routes with which a caller without a token can get one. Each route checks the alternative credential itself. */
const waysToToken = [
  '/v1/acl/bootstrap',
  '/v1/acl/token/onetime/exchange',
  '/v1/acl/auth-methods',
  '/v1/acl/login',
  '/v1/acl/oidc/auth-url',
  '/v1/acl/oidc/complete-auth',
  '/v1/acl/session',
];

/** Reports the caller's own permissions. It is a POST with the queries in its body, like the next route. */
const ownPermissions = '/v1/acl/may';
/** Reports what the policy in the body would allow, so the response depends only on the request. */
const policyCheck = '/v1/acl/check';
/** Its caller proves the secret of a Git source's webhook instead of a token. */
const signedWebhook = '/v1/git/hook/:name';

test('every write route requires authentication and is audited, apart from listed exceptions', () => {
  for (const route of allRoutes) {
    const { name, path, methods, security } = route;
    if (methods.includes('GET') || [ownPermissions, policyCheck].includes(path)) continue;
    assert.notEqual(security.audit, 'none', name);
    if (waysToToken.includes(path) || path === signedWebhook) continue;
    assert.equal(security.callers, 'user', name);
    // It is created for the caller and has the caller's permissions.
    if (['acl-tokens.one-time', 'acl-sessions.end', 'acl-sessions.leave'].includes(name)) continue;
    assert.notEqual(requirementText(needsOf(route)), 'none', name);
  }
});

test('blocking and paginated routes are reads', () => {
  // This route is a read, although it is a POST with the requested IDs in its body.
  const readByBody = ['jobs.selected-statuses'];
  for (const { name, methods, blocking, paginated } of allRoutes)
    if ((blocking || paginated) && !readByBody.includes(name)) assert.deepEqual(methods, ['GET'], name);
});

test('public routes expose nothing about jobs or tasks', () => {
  assert.deepEqual(
    allRoutes
      .filter((route) => route.security.callers === 'anyone')
      .map((route) => route.path)
      .sort(),
    [
      '/v1/agent/health',
      '/v1/status/leader',
      '/v1/status/peers',
      '/v1/regions',
      ...waysToToken,
      signedWebhook,
      ownPermissions,
      '/.well-known/jwks.json',
      '/.well-known/openid-configuration',
    ].sort(),
  );
});

test('responses have a zero value, so a client can decode a partial one', () => {
  for (const { name, response } of allRoutes)
    if (response.kind === 'json') assert.doesNotThrow(() => zero(response.schema), name);
});

test('types are inferred from the route declaration', () => {
  sameType<ParamsOf<'/v1/job/:id/plan'>, { readonly id: string }>(true);
  sameType<ParamsOf<'/v1/jobs'>, Readonly<Record<never, string>>>(true);
  type Logs = QueryOf<typeof routes.fs.logs.query>;
  const logs: Logs = { follow: true, plain: false, origin: 'start', task: 'web' };
  assert.equal(logs.task, 'web');
  sameType<Logs['follow'], boolean>(true);
  sameType<Logs['offset'], number | undefined>(true);
  sameType<ResponseOf<typeof routes.status.leader>, string>(true);
  sameType<BodyOf<typeof routes.client.allocSignal>['Task'], string>(true);
});

test("deleting a host volume responds with JSON, which Nomad's Go client decodes", () => {
  assert.equal(allRoutes.find(({ name }) => name === 'volumes.delete-host')?.response.kind, 'json');
});
