// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
  JobACL,
  make,
  Namespace,
  NodePool,
  zeroTime,
} from '@serai/api';
import { mockAlloc, mockJob, mockNode } from '#testing';
import { emptyTables } from '../../table-set.ts';
import type { TableName } from '../../tables/rows.ts';
import { Tx } from '../../tx.ts';
import { issuedBy } from '../acl/token.ts';
import { recordDeletion, wasDeleted } from '../deletion-record.ts';
import { upsertJob } from '../job/job.ts';
import { affectedBy, deleteReferenced, isStored, references } from './deletion.ts';
import { referencedKinds } from './reference.ts';

/** A state in which every reference of the table leads to an object named `x`, and a twin of each to `y`. */
function populated(): Tx {
  let tx = new Tx({ index: 5, tables: emptyTables(), tableIndexes: {}, freezeRows: false });
  const put = (table: TableName, row: object): void =>
    tx.put(table, { CreateIndex: 1, ModifyIndex: 1, ...row } as never);
  for (const n of ['x', 'y']) {
    const token = (id: string, more: object): void =>
      put('aclTokens', { ...make(ACLToken, { AccessorID: id }), SecretHash: id, ...more });
    const policy = (Name: string, ...names: string[]): void =>
      put(
        'aclPolicies',
        make(ACLPolicy, {
          Name,
          Rules: names.map((name) => `namespace "${name}" { policy = "read" }`).join('\n'),
        }),
      );
    const Issuers = [`user:${n}`, n];
    put('namespaces', { ...make(Namespace, { Name: n }), NodePoolConfiguration: { Default: n } });
    put('nodePools', make(NodePool, { Name: n }));
    put('nodes', { ...mockNode(), ID: n, SecretID: n, NodePool: n });
    policy(n, n);
    policy(`shared-${n}`, n, 'other');
    put('aclPolicies', make(ACLPolicy, { Name: `tasks-${n}`, JobACL: make(JobACL, { Namespace: n }) }));
    put('aclRoles', make(ACLRole, { ID: n, Name: n, Policies: [{ Name: n }] }));
    put('aclAuthMethods', make(ACLAuthMethod, { Name: n }));
    put('aclBindingRules', make(ACLBindingRule, { ID: n, AuthMethod: n, BindType: 'policy', BindName: n }));
    put('aclBindingRules', make(ACLBindingRule, { ID: `role-${n}`, BindType: 'role', BindName: n }));
    token(n, { Name: `${n} (invitation 1a)`, Policies: [n] });
    token(`child-${n}`, { Issuers });
    token(`login-${n}`, { Login: { Method: n, Rules: [n], Users: [] } });
    put('catalogTokens', { AccessorID: n, Description: '', SecretHash: n, Issuers });
    put('joinTokens', { ID: n, CreatedBy: n, Grant: { Name: n, Policies: [n], Roles: [n] } });
    put('pkiHolders', { ID: `client/${n}`, Revoked: zeroTime, Issuers });
    put('pkiHolders', { ID: `cli/a.${n}`, Role: 'cli', Holder: `a.${n}`, Revoked: zeroTime });
    for (const Name of [`serai-policy-${n}`, `serai-tasks-${n}`])
      put('catalogGrants', { Kind: 'policy', ID: Name, Name, Value: { ID: Name } });
    upsertJob(tx, { job: { ...mockJob(), Namespace: n, ID: 'live', NodePool: n } });
    const dead = upsertJob(tx, { job: { ...mockJob(), Namespace: n, ID: 'dead', Stop: true } });
    put('jobs', { ...dead, Status: 'dead' });
    for (const [JobID, ClientStatus] of [
      ['live', 'running'],
      ['dead', 'complete'],
    ] as const)
      put('allocs', {
        ...mockAlloc(),
        ID: `${n}-${JobID}`,
        Namespace: n,
        JobID,
        Job: tx.job(n, JobID),
        ClientStatus,
      });
    for (const table of ['csiVolumes', 'hostVolumes', 'deployments', 'evals'] as const)
      put(table, { ID: n, Namespace: n, JobID: 'dead', NodeID: '', Status: 'complete' });
    put('variables', { Namespace: n, Path: 'p' });
    put('meshIntentions', { ID: n, SourceNS: n, DestinationNS: n });
    put('networkAddresses', { Address: n, Namespace: n, AllocID: `${n}-dead`, NodeID: n });
    put('networkNames', { Address: n, Namespace: n, Network: 'default', Name: 'db', JobID: 'dead' });
    put('images', { Namespace: n, ID: 'sha256:1', LastName: 'web:1' });
    put('imageBlobs', { Namespace: n, Digest: 'sha256:1' });
    put('kvPairs', { Key: `serai/jobs/${n}/web/k` });
    put('backupSources', { ID: n, Namespace: n, Name: 'data' });
    for (const Status of ['failed', 'running']) put('operations', { ID: n + Status, Namespace: n, Status });
    put('notifyTargets', { Name: n, Namespaces: [n] });
    put('gitSources', { Name: n, Namespace: n, AccessorID: `git-${n}` });
    put('sentinelPolicies', { Name: n, Namespace: n });
  }
  put('schedulerConfig', { ExemptNamespaces: { x: 'confine-tenants', y: 'confine-tenants' } });
  put('ingressSettings', { Settings: { Reservations: { 'x.example.com': 'x', 'y.example.com': 'y' } } });
  tx = new Tx({ index: 6, tables: tx.tables, tableIndexes: {}, freezeRows: false });
  return tx;
}

for (const kind of referencedKinds)
  test(`deleting a ${kind} removes or lists everything that refers to it, and nothing else`, () => {
    for (const cascade of [undefined, { nowMs: 1, spared: '' }]) {
      const tx = populated();
      const found = (name: string): number[] => references[kind].map(({ find }) => find(tx, name).length);
      assert.ok(!found('x').includes(0), `the state lacks an example: ${found('x')}`);
      const twins = found('y');
      const listed = affectedBy(tx, { kind, name: 'x' }, cascade).filter(({ fate }) => fate !== 'removed');
      deleteReferenced(tx, { kind, name: 'x' }, cascade);
      assert.equal(isStored(tx, { kind, name: 'x' }), false);
      for (const { what, find } of references[kind])
        for (const { label } of find(tx, 'x'))
          assert.ok(
            listed.some((each) => each.what === what && each.label === label),
            `${what} ${label} is left, and not listed`,
          );
      if (cascade)
        assert.deepEqual(
          listed.filter(({ is, remove }) => is || remove),
          [],
        );
      assert.deepEqual(found('y'), twins);
    }
  });

test("a cascade spares the caller's token, and reaches past a token that was deleted in between", () => {
  const tx = populated();
  const create = (AccessorID: string, issuer: string): void =>
    tx.put('aclTokens', {
      ...make(ACLToken, { AccessorID }),
      SecretHash: AccessorID,
      ...issuedBy(tx, issuer),
    });
  create('caller', 'x');
  create('t0', 'x');
  for (let n = 1; n <= 40; n++) create(`t${n}`, `t${n - 1}`);
  assert.equal(tx.get('aclTokens', 't40')?.Issuers?.length, 32);
  deleteReferenced(tx, { kind: 'token', name: 't0' });
  deleteReferenced(tx, { kind: 'user', name: 'x' }, { nowMs: 1, spared: 'caller' });
  assert.deepEqual(
    ['x', 't1', 't40', 'caller'].filter((id) => tx.get('aclTokens', id)),
    ['caller'],
  );
});

test('the oldest record of a deletion is dropped at the limit', () => {
  const tx = populated();
  for (const name of ['a', 'b', 'c']) recordDeletion(tx, 'secret', name, 2);
  assert.deepEqual(
    ['a', 'b', 'c'].map((name) => wasDeleted(tx, 'secret', name)),
    [false, true, true],
  );
});
