// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as api from '@serai/api';
import { operationOfCall, operationOfRoute } from './operation.ts';

const { allRoutes, routes } = api;

/** The arguments with which a route calls a method that serves several operations. */
const variants = new Map<api.Route, object>([
  [routes.aclTokens.put, { Tokens: [{ AccessorID: 'a1' }] }],
  [routes.variables.delete, { Op: 'delete-cas' }],
  [routes.jobs.tag, { Tag: {} }],
  [routes.jobs.action, { Action: 'migrate' }],
  [routes.client.allocPortForward, { Port: 'http' }],
  [routes.mesh.deleteIntention, { Mode: 'delete' }],
]);

test('an action has one name and one kind, over HTTP and over RPC', () => {
  for (const route of allRoutes)
    if (route.by)
      assert.deepEqual(
        operationOfCall(route.by, variants.get(route) ?? {}),
        operationOfRoute(route),
        route.name,
      );
});

test("operation names match the guides, and every route's name has the form noun.verb", () => {
  assert.equal(operationOfRoute(routes.jobs.register).operation, 'job.register');
  assert.equal(operationOfRoute(routes.aclTokens.create).operation, 'token.create');
  assert.equal(operationOfCall(api.Variables_Read, {}).operation, 'variable.get');
  const names = allRoutes.map((route) => operationOfRoute(route).operation);
  assert.ok(names.length > 100);
  assert.deepEqual(
    names.filter((name) => !/^[a-z][a-z-]*\.[a-z][a-z-]*$/.test(name)),
    [],
  );
});

test('every route that must be recorded before it runs is evidence', () => {
  const routine = allRoutes.filter(
    (route) =>
      ['write', 'critical'].includes(route.security.audit) && operationOfRoute(route).kind === 'read',
  );
  assert.deepEqual(
    routine.map(({ name }) => name),
    ['login.oidc-auth-url'],
  );
});

test('each kind of event is told apart', () => {
  const cases = [
    [api.Job_Register, {}, 'change'],
    [api.Job_Plan, {}, 'read'],
    [api.Node_Remove, { DryRun: true }, 'read'],
    [api.Operator_TransferLeadershipToPeer, {}, 'change'],
    [api.ACL_UpsertPolicies, {}, 'access'],
    [api.Pki_IssueCli, {}, 'access'],
    [api.ACL_Login, {}, 'login'],
    [api.Variables_Read, {}, 'secret'],
    [api.FileSystem_Stream, {}, 'secret'],
    [api.Backup_Download, {}, 'secret'],
    [api.Allocations_Exec, {}, 'shell'],
    [api.Variables_RenewLock, {}, 'read'],
  ] as const;
  for (const [method, args, kind] of cases)
    assert.equal(operationOfCall(method, args).kind, kind, method.name);
});

test("an agent can't give a call the name of another operation", () => {
  assert.equal(
    operationOfCall(api.Job_Register, {}, 'consul.session.renew.id.put').operation,
    'job.register',
  );
  assert.equal(operationOfCall(api.Job_Register, {}, 'job.get').kind, 'change');
});
