// SPDX-License-Identifier: MPL-2.0
// Tests what the audit log says about requests that a server authorizes.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACLAuthMethod,
  type ACLTokenResponse,
  type ACLWho,
  type AuditEvent,
  auditActorOf,
  auditOutcomeOf,
  Backup_RestoreVolume,
  Deployment,
  HostVolume,
  make,
  Txn_Apply,
  TxnOp,
  VolumeRestore,
} from '@serai/api';
import { matcher, type SearchCriteria } from '#audit';
import { aclCluster, mockJob, RecordedEvidence, VirtualClock } from '#testing';

async function audited(t: TestContext) {
  const serverEvidence = new RecordedEvidence(new VirtualClock());
  const acl = await aclCluster(t, { dependencies: { serverEvidence } });
  const asRoot = <T>(line: string, body?: object): Promise<T> => acl.value<T>(acl.root, line, body);
  const policy = (Name: string, Rules: string) => asRoot(`PUT /v1/acl/policy/${Name}`, { Name, Rules });
  const token = (Name: string, ...Policies: string[]) =>
    asRoot<ACLTokenResponse>('PUT /v1/acl/token', { Name, Type: 'client', Policies });
  const search = (criteria: SearchCriteria): AuditEvent[] => serverEvidence.events.filter(matcher(criteria));
  return { ...acl, asRoot, policy, token, search, serverEvidence };
}

test('a change of access names the person, and what they gained or lost', async (t) => {
  const { asRoot, policy, token, search } = await audited(t);
  await policy('ops', 'namespace "prod" { capabilities = ["read-job", "read-logs"] }');
  await policy('ops', 'namespace "prod" { capabilities = ["read-job", "alloc-exec"] }');
  await policy('viewer', 'node { policy = "read" }');
  const alice = await token('alice', 'viewer');
  await asRoot(`PUT /v1/acl/token/${alice.AccessorID}`, { ...alice, Policies: ['ops'] });
  await asRoot('PUT /v1/acl/role', { Name: 'oncall', Policies: [{ Name: 'ops' }] });
  await asRoot('DELETE /v1/acl/tokens?user=alice');

  assert.deepEqual(
    search({ kinds: ['access'] }).map(
      (each) => `${each.Operation} ${each.ObjectName || each.Object}: ${each.Detail}`,
    ),
    [
      'token.bootstrap Bootstrap Token: grants management',
      'policy.put ops: namespace "prod" grants read-job, read-logs',
      'policy.put ops: namespace "prod" grants alloc-exec; revokes read-logs',
      'policy.put viewer: node grants read',
      'token.create alice: grants policy viewer',
      'token.update alice: grants policy ops; revokes policy viewer',
      'role.put oncall: grants policy ops',
      'token.delete alice: revokes policy ops',
    ],
  );
  assert.equal(search({ object: alice.AccessorID }).length, 3);
});

test('each token that goes with a person or an auth method is an event', async (t) => {
  const { cluster, value, asRoot, token, search } = await audited(t);
  const admin = await asRoot<ACLTokenResponse>('PUT /v1/acl/token', { Name: 'eve', Type: 'management' });
  await value(admin.SecretID, 'PUT /v1/acl/token', { Name: 'backdoor', Type: 'management' });
  await asRoot('DELETE /v1/acl/tokens?user=eve&cascade=true');

  const { AccessorID } = await token('OIDC-company', 'ops');
  await cluster.server.context.writes.write('test', (tx) => {
    const Login = { Method: 'company', Rules: [], Users: ['sam'] };
    tx.put('aclAuthMethods', make(ACLAuthMethod, { Name: 'company' }));
    tx.put('aclTokens', { ...(tx.get('aclTokens', AccessorID) ?? assert.fail()), Login });
  });
  await asRoot('DELETE /v1/acl/auth-method/company');
  assert.deepEqual(
    search({ operation: 'token.delete' }).map((each) => `${each.ObjectName}: ${each.Detail}`),
    [
      'eve: revokes management',
      'backdoor: with user eve; revokes management',
      'sam: with auth-method company; revokes policy ops',
    ],
  );
});

test('a denial names the permission that was missing, or the policy that denies it', async (t) => {
  const { ask, policy, token, search } = await audited(t);
  await policy('fence', 'namespace "prod" { policy = "deny" }');
  const { SecretID } = await token('bob', 'fence');
  for (const namespace of ['prod', 'default'])
    assert.equal((await ask(SecretID, `GET /v1/job/web?namespace=${namespace}`)).status, 403);
  assert.deepEqual(
    search({ user: 'bob', outcome: 'denied' }).map(
      (each) => `${each.Operation} ${each.Object}: ${each.DeniedBy}`,
    ),
    [
      'job.get web: policy fence denies read-job on namespace "prod"',
      'job.get web: needs read-job on namespace "default"',
    ],
  );
});

test('a job that a Sentinel policy or its namespace refuses is a denial, and a malformed job is a failure', async (t) => {
  const { ask, asRoot, policy, token, search } = await audited(t);
  await asRoot('PUT /v1/namespace/locked', {
    Name: 'locked',
    Capabilities: { EnabledTaskDrivers: ['qemu'] },
  });
  await asRoot('PUT /v1/sentinel/policy/no-bad', {
    Name: 'no-bad',
    Description: 'Ask the platform team',
    Scope: 'submit-job',
    EnforcementLevel: 'hard-mandatory',
    Policy: 'main = rule { job.id != "bad" }',
  });
  await policy('deploy', 'namespace "*" { policy = "write" }');
  const { SecretID } = await token('ci', 'deploy');
  const plan = await ask(SecretID, 'PUT /v1/job/bad/plan', { Job: mockJob({ ID: 'bad' }) });
  assert.match(plan.text, /Description: Ask the platform team/);
  for (const ID of ['good', 'bad']) await ask(SecretID, 'PUT /v1/validate/job', { Job: mockJob({ ID }) });
  for (const fields of [{ ID: 'bad' }, { ID: 'web', Namespace: 'locked' }, { ID: 'odd', Type: 'nonsense' }])
    assert.equal((await ask(SecretID, 'PUT /v1/jobs', { Job: mockJob(fields) })).status, 500);

  assert.deepEqual(
    search({ user: 'ci', kinds: ['change'] }).map((each) => [
      each.Operation,
      each.Object,
      auditOutcomeOf(each),
      each.DeniedBy,
    ]),
    [
      ['job.plan', 'bad', 'denied', 'Sentinel policy no-bad (hard-mandatory)'],
      ['job.validate', 'bad', 'denied', 'Sentinel policy no-bad (hard-mandatory)'],
      ['job.register', 'bad', 'denied', 'Sentinel policy no-bad (hard-mandatory)'],
      ['job.register', 'web', 'denied', 'namespace locked'],
      ['job.register', 'odd', 'failed', ''],
    ],
  );
});

test("a secret's read is one event with its namespace and address, and no event has its value", async (t) => {
  const { ask, asRoot, root, search, serverEvidence } = await audited(t);
  for (const namespace of ['red', 'blue']) {
    await asRoot(`PUT /v1/namespace/${namespace}`, { Name: namespace });
    await asRoot(`PUT /v1/var/db?namespace=${namespace}`, { Items: { password: 'canary' } });
  }
  await asRoot('GET /v1/var/db?namespace=red');
  assert.equal((await ask(root, 'GET /v1/var/absent?namespace=red')).status, 404);
  await asRoot('GET /v1/vars?namespace=red');
  await ask(root, 'DELETE /v1/var/db?namespace=blue');

  assert.deepEqual(
    search({ operation: 'variable.*' }).map(
      (each) => `${each.Kind} ${each.Operation} ${each.Namespace}/${each.Object} ${each.Address}`,
    ),
    [
      'change variable.put red/db 127.0.0.1',
      'change variable.put blue/db 127.0.0.1',
      'secret variable.get red/db 127.0.0.1',
      'change variable.delete blue/db 127.0.0.1',
    ],
  );
  assert.doesNotMatch(JSON.stringify(serverEvidence.events), new RegExp(`canary|${root}`));
});

test('each job that a policy refuses in an apply is a denial, and an apply is no event beside its steps', async (t) => {
  const { ask, asRoot, root, search } = await audited(t);
  const rule = {
    Scope: 'submit-job',
    EnforcementLevel: 'hard-mandatory',
    Policy: 'main = rule { job.id == "web" }',
  };
  await asRoot('PUT /v1/sentinel/policy/only-web', { Name: 'only-web', ...rule });
  const apply = async (...ids: string[]): Promise<number> => {
    const Objects = ids.map((ID) => ({ Kind: 'job', Path: `${ID}.hcl`, Spec: mockJob({ ID }) }));
    return (await ask(root, 'PUT /v1/apply', { Source: 'laptop', Objects })).status;
  };
  assert.deepEqual(
    [await apply('web', 'bad', 'worse'), await apply('web'), await apply('web')],
    [400, 200, 200],
  );
  assert.deepEqual(
    search({ kinds: ['change'] })
      .slice(1)
      .map((each) => `${each.Operation} ${each.Object} ${auditOutcomeOf(each)} ${each.DeniedBy}`),
    [
      'job.register bad denied Sentinel policy only-web (hard-mandatory)',
      'job.register worse denied Sentinel policy only-web (hard-mandatory)',
      'apply.run laptop failed ',
      'job.register web ok ',
    ],
  );
});

test('a write whose reply holds the stored items is also a read of the secret', async (t) => {
  const { ask, asRoot, root, search } = await audited(t);
  await asRoot('PUT /v1/var/db', { Items: { password: 'canary' } });
  assert.deepEqual(search({ kinds: ['secret'] }), []);
  assert.match((await ask(root, 'PUT /v1/var/db?cas=0', { Items: { a: 'b' } })).text, /canary/);
  assert.match((await ask(root, 'PUT /v1/var/db?lock-acquire', { Lock: { TTL: '15s' } })).text, /canary/);
  assert.equal(search({ kinds: ['secret'], operation: 'variable.get', object: 'db' }).length, 2);
});

test("an action on a deployment is found by its job's name", async (t) => {
  const { cluster, asRoot, root, search } = await audited(t);
  const deployment = make(Deployment, { ID: 'd1', Namespace: 'default', JobID: 'web', Status: 'running' });
  await cluster.register(mockJob({ ID: 'web' }), { AuthToken: root });
  await cluster.server.context.writes.write('test', (tx) => tx.put('deployments', deployment));
  await asRoot('PUT /v1/deployment/pause/d1', { DeploymentID: 'd1', Pause: true });
  assert.equal(search({ operation: 'job.*', object: 'web' }).at(-1)?.Operation, 'deployment.pause');
});

test('a Consul transaction names its keys, and is denied or failed if it is not applied', async (t) => {
  const { cluster, root, search } = await audited(t);
  const run = (AuthToken: string, Verb: string) =>
    cluster.call(Txn_Apply, {
      AuthToken,
      Ops: [make(TxnOp, { KV: { Verb, Key: 'app/a', Value: null, Flags: 0, Index: 7, Session: '' } })],
    });
  for (const verb of ['set', 'cas', 'get']) await run(root, verb);
  await run('', 'set');
  assert.deepEqual(
    search({ object: 'app/a' }).map((each) => auditOutcomeOf(each)),
    ['ok', 'failed', 'denied'],
  );
});

test("a person is found by the names of their login, whatever their token's name is", async (t) => {
  const { cluster, ask, asRoot, policy, token, search } = await audited(t);
  const { AccessorID, SecretID } = await token('OIDC-company', 'none');
  await cluster.server.context.writes.write('test', (tx) => {
    const Login = { Method: 'company', Rules: [], Users: ['8f1c', 'sam@example.com'] };
    tx.put('aclTokens', { ...(tx.get('aclTokens', AccessorID) ?? assert.fail()), Login });
  });
  await policy('none', 'node { policy = "read" }');
  const { Tokens } = await asRoot<ACLWho>('GET /v1/acl/who?action=read+on+node');
  assert.ok(Tokens?.some(({ Name }) => Name === 'OIDC-company (sam@example.com)'));
  await ask(SecretID, 'GET /v1/var/db');
  await asRoot(`DELETE /v1/acl/token/${AccessorID}`);
  assert.deepEqual(search({ user: 'sam@example.com' }).map(auditActorOf), ['sam@example.com']);
  assert.equal(search({ object: 'sam@example.com' })[0]?.Operation, 'token.delete');
});

test('write access does not include searching or verifying the audit log', async (t) => {
  const { ask, root, policy, token } = await audited(t);
  await policy(
    'wide',
    'namespace "*" { policy = "write" }\noperator { policy = "write" }\nagent { policy = "write" }',
  );
  const { SecretID } = await token('wide', 'wide');
  for (const path of ['/v1/operator/calls', '/v1/operator/calls/verify']) {
    for (const as of [SecretID, '']) assert.equal((await ask(as, `GET ${path}`)).status, 403);
    assert.match((await ask(root, `GET ${path}`)).text, /keeps no audit log: set audit \{ enabled = true \}/);
  }
});

test("a namespace's event is in that namespace, and says which settings have changed", async (t) => {
  const { asRoot, search } = await audited(t);
  const Capabilities = { EnabledTaskDrivers: ['*', 'raw_exec'] };
  await asRoot('PUT /v1/namespace/shop', { Name: 'shop', Egress: { Internet: false } });
  await asRoot('PUT /v1/namespace/shop', { Name: 'shop', Capabilities });
  const Egress = { Allow: [{ To: '10.0.0.9', Ports: ['9099'] }] };
  await asRoot('PUT /v1/namespace/shop', { Name: 'shop', Capabilities, Egress });
  await asRoot('PUT /v1/namespace/shop', { Name: 'shop', Capabilities, Description: 'not recorded' });
  await asRoot('DELETE /v1/namespace/shop');
  assert.deepEqual(
    search({ namespace: 'shop' }).map(({ Operation, Detail = '' }) => `${Operation}: ${Detail}`),
    [
      'namespace.put: sets no internet; unsets outbound rules only for confined jobs',
      'namespace.put: sets enabled driver *, enabled driver raw_exec',
      'namespace.put: sets outbound grant 10.0.0.9:9099; unsets no internet',
      'namespace.put: ',
      'namespace.delete: ',
    ],
  );
});

test('a refused preview of a stop is a refused change', async (t) => {
  const { ask, token, search } = await audited(t);
  const { SecretID } = await token('bob', 'none');
  assert.equal((await ask(SecretID, 'GET /v1/operator/impact?action=stop&job=web')).status, 403);
  assert.deepEqual(
    search({ kinds: ['change'], outcome: 'denied' }).map((each) => `${each.Object}: ${each.Detail}`),
    ['web: preview of stop'],
  );
});

test("a volume's restore is found by the volume's name", async (t) => {
  const { cluster, token, search } = await audited(t);
  const volume = make(HostVolume, {
    ID: 'c0ffee00-0000-4000-8000-000000000000',
    Name: 'shop--data',
    Namespace: 'default',
  });
  await cluster.server.context.writes.write('test', (tx) => tx.put('hostVolumes', volume));
  const { SecretID: AuthToken } = await token('bob', 'none');
  const Restore = make(VolumeRestore, { VolumeID: volume.ID });
  await assert.rejects(cluster.call(Backup_RestoreVolume, { AuthToken, Restore }));
  assert.deepEqual(
    search({ object: 'shop--data' }).map((each) => each.Object),
    [volume.ID],
  );
});
