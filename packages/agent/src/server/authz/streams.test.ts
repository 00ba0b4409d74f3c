// SPDX-License-Identifier: MPL-2.0
// Streams end when their caller loses access, and contain only what the caller may see.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  ACLPolicy,
  ACLToken,
  Allocations_Exec,
  Event_Stream,
  type EventStreamFrame,
  HostVolume,
  Job_Register,
  make,
  Namespace,
} from '@serai/api';
import { AppError } from '#base';
import { frameError, type RpcStream } from '#rpc';
import { deleteAclTokens, secretHash, type Tx, upsertAclTokens, type VariableRow } from '#state';
import { mockJob, TestCluster } from '#testing';
import { pipeStreams } from '../cluster/pipe.ts';
import { noAcls } from '../core/options.ts';

async function setUp(t: TestContext, more: Partial<ACLToken> = {}) {
  const cluster = await TestCluster.start(t, { options: { acl: { ...noAcls, enabled: true } } });
  const write = (operation: (tx: Tx) => unknown) => cluster.server.context.writes.write('test', operation);
  const token = (name: string, Type: string, fields: Partial<ACLToken> = {}) => {
    const { SecretID: _, ...row } = make(ACLToken, { AccessorID: `of-${name}`, Name: name, Type, ...fields });
    return { ...row, SecretHash: secretHash(name) };
  };
  await write((tx) => {
    tx.put('namespaces', make(Namespace, { Name: 'other' }));
    tx.put('aclPolicies', make(ACLPolicy, { Name: 'web', Rules: 'namespace "default" { policy = "read" }' }));
    upsertAclTokens(tx, [
      token('root', 'management'),
      token('web', 'client', { Policies: ['web'], ...more }),
    ]);
  });
  const register = (ID: string, name: string) =>
    cluster.call(Job_Register, { AuthToken: 'root', Namespace: name, Job: mockJob({ ID, Namespace: name }) });
  const events = (args: object) =>
    cluster.rpc.stream(Event_Stream, { Region: 'global', AuthToken: 'web', Topics: { Job: ['*'] }, ...args });
  return { cluster, write, register, events };
}

/** Follows a stream, and returns the keys of the jobs in its events and the reason that it ended. */
function follow(stream: RpcStream): { readonly keys: string[]; readonly ended: Promise<unknown> } {
  const keys: string[] = [];
  const read = async (): Promise<unknown> => {
    for await (const frame of stream.frames()) {
      const error = frameError(frame);
      if (error) return error.message;
      const { Events = [] } = JSON.parse(
        Buffer.from((frame as EventStreamFrame).Event?.Data ?? []).toString(),
      ) as { Events?: { Key: string }[] };
      keys.push(...Events.map(({ Key }) => Key));
    }
    return 'closed';
  };
  return { keys, ended: read() };
}

test('a subscription to all namespaces gets only events that the token may read', async (t) => {
  const { cluster, register, events, write } = await setUp(t);
  const { keys, ended } = follow(await events({ Namespace: '*' }));
  await register('seen', 'default');
  await register('hidden', 'other');
  await register('seen-too', 'default');
  await cluster.settle();
  assert.deepEqual([...new Set(keys)], ['seen', 'seen-too']);
  await write((tx) => deleteAclTokens(tx, ['of-web']));
  assert.equal(await ended, 'ACL token not found');
});

test('permission to read nodes grants no access to namespaced events', async (t) => {
  const { cluster, register, events, write } = await setUp(t);
  const rules = 'namespace "default" { policy = "read" }\nnode { policy = "read" }';
  await write((tx) => tx.put('aclPolicies', make(ACLPolicy, { Name: 'web', Rules: rules })));
  const { keys } = follow(await events({ Namespace: '*', Topics: { Job: ['*'], Node: ['*'] } }));
  await register('seen', 'default');
  await register('hidden', 'other');
  await cluster.settle();
  assert.deepEqual([...new Set(keys)], ['seen']);
});

test('volume events require permission to read volumes in each namespace', async (t) => {
  const { events, write, cluster } = await setUp(t);
  const allow = (Rules: string) =>
    write((tx) => tx.put('aclPolicies', make(ACLPolicy, { Name: 'web', Rules })));
  const refused = async (Topics: object, Namespace = 'default') =>
    assert.equal(await follow(await events({ Namespace, Topics })).ended, 'Permission denied');
  await allow('namespace "default" { capabilities = ["read-job"] }');
  for (const topic of ['HostVolume', 'CSIVolume', 'CSIPlugin']) await refused({ Job: ['*'], [topic]: ['*'] });
  await allow(`namespace "default" { capabilities = ["host-volume-read"] }
namespace "other" { capabilities = ["read-job"] }`);
  await refused({ HostVolume: ['*'] }, 'other');
  const { keys } = follow(await events({ Namespace: '*', Topics: { HostVolume: ['*'] } }));
  await write((tx) => {
    const volume = (ID: string, Namespace: string) =>
      tx.put('hostVolumes', make(HostVolume, { ID, Namespace, HostPath: '/v' }));
    volume('seen', 'default');
    volume('hidden', 'other');
  });
  await cluster.settle();
  assert.deepEqual(keys, ['seen']);
});

test('variable events follow the path permissions of each subscriber', async (t) => {
  const { events, write, cluster } = await setUp(t);
  const allow = (paths: string) =>
    write((tx) =>
      tx.put(
        'aclPolicies',
        make(ACLPolicy, { Name: 'web', Rules: `namespace "default" { variables {\n${paths}\n} }` }),
      ),
    );
  const subscribe = async (args: object) => follow(await events({ Topics: { Variable: ['*'] }, ...args }));
  assert.equal(await (await subscribe({})).ended, 'Permission denied');
  await allow('path "app/*" { capabilities = ["list"] }\npath "app/root" { capabilities = ["deny"] }');
  assert.equal(await (await subscribe({ Namespace: 'other' })).ended, 'Permission denied');
  const root = await subscribe({ AuthToken: 'root' });
  const own = await subscribe({});
  const everywhere = await subscribe({ Namespace: '*' });
  await write((tx) => {
    for (const Path of ['app/db', 'app/root', 'billing'])
      tx.put('variables', { Namespace: 'default', Path } as VariableRow);
    tx.put('variables', { Namespace: 'other', Path: 'app/other' } as VariableRow);
  });
  await cluster.settle();
  assert.deepEqual(
    [root.keys, own.keys, everywhere.keys],
    [['app/db', 'app/root', 'billing'], ['app/db'], ['app/db']],
  );
  const late = await subscribe({});
  await cluster.settle();
  assert.deepEqual(late.keys, ['app/db'], "another subscriber's frames are not reused");
  await allow('path "app/*" { capabilities = ["deny"] }');
  assert.equal(await own.ended, 'Permission denied');
});

test('an event stream closes when its token loses permission or expires', async (t) => {
  const expires = 120_000;
  const start = new TestCluster().clock.nowMs();
  const { cluster, events, write } = await setUp(t, {
    ExpirationTime: new Date(start + expires).toISOString(),
  });
  const first = follow(await events({}));
  await cluster.settle();
  await write((tx) => tx.put('aclPolicies', make(ACLPolicy, { Name: 'web', Rules: '' })));
  assert.equal(await first.ended, 'Permission denied');
  const rules = 'namespace "default" { policy = "read" }';
  await write((tx) => tx.put('aclPolicies', make(ACLPolicy, { Name: 'web', Rules: rules })));
  const second = follow(await events({}));
  await cluster.settle();
  await cluster.clock.advance(expires + 1);
  assert.equal(await second.ended, 'ACL token expired');
});

test('the wildcard topic and management-only topics require a management token', async (t) => {
  const { events } = await setUp(t);
  for (const Topics of [null, { '*': ['*'] }, { ACLToken: ['*'] }, { Node: ['*'] }, { constructor: ['*'] }])
    assert.equal(await follow(await events({ Topics })).ended, 'Permission denied', JSON.stringify(Topics));
});

/** Returns a client stream whose peer sends nothing until it is closed. */
function silent(): RpcStream {
  const closed = Promise.withResolvers<void>();
  return {
    send: async () => {},
    frames: async function* () {
      await closed.promise;
      yield* [];
    },
    close: () => closed.resolve(),
  };
}

test('a client stream fails with the reason when access is lost, and ends without an error on disconnect', async () => {
  for (const reason of [new AppError('denied', 'ACL token expired'), undefined]) {
    const abort = new AbortController();
    const between = { caller: silent(), remote: silent(), signal: abort.signal };
    const done = pipeStreams(Allocations_Exec, between);
    abort.abort(reason);
    if (reason) await assert.rejects(done, reason);
    else await done;
  }
});
