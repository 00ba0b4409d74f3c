// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl, Action, NamespaceCapability, VariableCapability } from '../contract.ts';
import { parsePolicy } from '../parse/parse-policy.ts';
import { workloadAcl } from '../workload.ts';
import { compileAcl, denyAll, managementAcl } from './compile-acl.ts';

/** Compiles the given policies, which are named a, b, c and so on. */
const acl = (...texts: string[]): Acl =>
  compileAcl(texts.map((text, index) => parsePolicy(text, { name: String.fromCharCode(97 + index) })));
const on = (namespace: string, capability: NamespaceCapability = 'read-job'): Action => ({
  on: 'namespace',
  namespace,
  capability,
});
const variable = (path: string, capability: VariableCapability = 'read', namespace = 'default'): Action => ({
  on: 'variable',
  namespace,
  path,
  capability,
});
const namespace = (name: string, body: string): string => `namespace "${name}" {\n${body}\n}\n`;
const path = (name: string, ...words: string[]): string =>
  `variables {\n path "${name}" { capabilities = ${JSON.stringify(words)} }\n}`;

test('no policies allow nothing, and a management token allows everything', () => {
  for (const action of [on('default'), { on: 'agent', access: 'read' }, { on: 'management' }] as const) {
    assert.equal(denyAll.allows(action), false);
    assert.equal(managementAcl.allows(action), true);
  }
});

test('only one rule applies: an exact name wins over patterns, and the closest pattern over others', () => {
  const rights = acl(
    namespace('*', 'policy = "write"'),
    namespace('prod-*', 'capabilities = ["read-job"]'),
    namespace('prod-web', 'capabilities = ["list-jobs"]'),
  );
  assert.equal(rights.allows(on('dev', 'submit-job')), true);
  assert.equal(rights.allows(on('prod-api')), true);
  assert.equal(rights.allows(on('prod-api', 'submit-job')), false);
  assert.equal(rights.allows(on('prod-web')), false);
  assert.equal(rights.allows(on('prod-web', 'list-jobs')), true);
  assert.equal(rights.allows(on('prod')), true, 'is not within prod-*');
});

test('policies for the same pattern are merged, but a deny overrides them all', () => {
  const read = namespace('default', 'policy = "read"');
  const submit = namespace('default', 'capabilities = ["submit-job"]');
  assert.equal(acl(read, submit).allows(on('default', 'submit-job')), true);
  assert.equal(acl(read, submit).allows(on('default')), true);
  assert.equal(acl(read, namespace('default', 'policy = "deny"'), submit).allows(on('default')), false);
});

test('a denied variable stays denied even if another policy grants it', () => {
  const grant = namespace('default', path('app/db', 'read', 'write'));
  const refuse = namespace('default', path('app/db', 'deny'));
  assert.equal(acl(grant).allows(variable('app/db')), true);
  assert.equal(acl(grant, refuse).allows(variable('app/db')), false);
  assert.equal(acl(refuse, grant).allows(variable('app/db')), false);
  assert.equal(acl(grant, namespace('default', 'policy = "deny"')).allows(variable('app/db')), false);
});

test('a check on the wildcard namespace passes if any namespace allows it', () => {
  const rights = acl(namespace('a', 'policy = "read"'), namespace('b', path('x/*', 'list')));
  assert.equal(rights.allows(on('*')), true);
  assert.equal(rights.allows(on('*', 'submit-job')), false);
  assert.equal(rights.allows({ on: 'any-of-namespace', namespace: '*' }), true);
  assert.equal(rights.allows({ on: 'any-of-namespace', namespace: 'b' }), true);
  assert.equal(rights.allows({ on: 'any-of-namespace', namespace: 'c' }), false);
  assert.equal(rights.allows(variable('*', 'list', '*')), true);
  assert.equal(rights.allows(variable('*', 'list', 'b')), true);
  assert.equal(rights.allows(variable('*', 'list', 'a')), false);
  assert.equal(rights.allows(variable('*', 'read', '*')), false);
});

test('agent write grants access to the gossip keyring, unless a keyring rule overrides it', () => {
  const agent = 'agent {\n policy = "write"\n}\n';
  const keyring = { on: 'keyring', access: 'read' } as const;
  assert.equal(acl(agent).allows(keyring), true);
  assert.equal(acl('agent {\n policy = "read"\n}\n').allows(keyring), false);
  assert.equal(acl(`${agent}keyring {\n policy = "none"\n}`).allows(keyring), false);
  assert.equal(acl('keyring {\n policy = "read"\n}').allows(keyring), true);
});

test('a task can read only the variables of its job, its group and itself', () => {
  const claims = { namespace: 'default', jobId: 'web', group: 'front', task: 'nginx' };
  const own = ['nomad/jobs', 'nomad/jobs/web', 'nomad/jobs/web/front', 'nomad/jobs/web/front/nginx'];
  const others = ['nomad', 'nomad/jobs/web-admin', 'nomad/jobs/we', 'nomad/jobs/web/back', 'app'];
  const rights = workloadAcl(claims, []);
  for (const each of own) {
    assert.equal(rights.allows(variable(each)), true, each);
    assert.equal(rights.allows(variable(each, 'list')), true, each);
    assert.equal(rights.allows(variable(each, 'write')), false, each);
    assert.equal(rights.allows(variable(each, 'read', 'other')), false, each);
  }
  for (const each of others) assert.equal(rights.allows(variable(each)), false, each);
  assert.equal(rights.management, false);
  assert.equal(rights.allows(on('default')), false);
  assert.equal(rights.allows({ on: 'any-of-namespace', namespace: 'default' }), false);
  // A job name that looks like a glob pattern is not treated as one.
  assert.equal(
    workloadAcl({ namespace: 'default', jobId: '*' }, []).allows(variable('nomad/jobs/web')),
    false,
  );
});

test("an attached policy can extend or restrict a task's permissions", () => {
  const claims = { namespace: 'default', jobId: 'web' };
  const attached = (body: string): Acl =>
    workloadAcl(claims, [parsePolicy(namespace('default', body), { name: 'a' })]);
  const own = variable('nomad/jobs/web');
  assert.equal(attached(path('*', 'deny')).allows(own), false);
  assert.equal(attached(path('nomad/jobs/web', 'deny')).allows(own), false);
  assert.equal(attached(path('nomad/jobs/web', 'list')).allows(own), false, 'the exact rule decides alone');
  assert.equal(attached(path('*', 'list')).allows(own), true);
  assert.equal(attached(path('*', 'write')).allows(variable('nomad/jobs/web', 'write')), true);
  assert.equal(attached('policy = "deny"').allows(own), false);
});

test('an explanation names the rule and what would allow it', () => {
  const rights = acl('# first\nnamespace "prod-*" {\n  capabilities = ["read-job"]\n}\n');
  assert.deepEqual(rights.explain(on('prod-web', 'submit-job')), {
    allowed: false,
    needed: 'submit-job on namespace "prod-web"',
    rule: { policy: 'a', block: 'namespace "prod-*"', line: 2, grants: ['read-job'] },
    remedy: 'namespace "prod-web" {\n  capabilities = ["read-job", "submit-job"]\n}\n',
  });
  assert.deepEqual(rights.explain({ on: 'node', access: 'write' }), {
    allowed: false,
    needed: 'write on node',
    rule: undefined,
    remedy: 'node {\n  policy = "write"\n}\n',
  });
  assert.equal(rights.explain(on('prod-web')).allowed, true);
  assert.equal(rights.explain({ on: 'management' }).remedy, '');
});

test('a denial of variables holds in a closer namespace, unless a grant names the path as closely', () => {
  const reads = (name: string, ...more: string[]): boolean =>
    acl(namespace('*', path('keys/*', 'deny')), namespace('production', path('*', 'read')), ...more).allows(
      variable(name, 'read', 'production'),
    );
  assert.equal(reads('keys/tls'), false);
  assert.equal(reads('app/db'), true);
  assert.equal(reads('keys/tls', namespace('production', path('keys/*', 'read'))), true);
  assert.equal(reads('keys/t', namespace('*', path('keys/t*', 'read'))), true);
});
