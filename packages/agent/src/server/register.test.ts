// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import * as api from '@serai/api';
import {
  type Access,
  Job_List,
  make,
  Operator_SnapshotSave,
  requirementText,
  Status_Leader,
} from '@serai/api';
import { memoryServer, TestCluster, VirtualClock } from '#testing';
import { metricName, serverEndpoints, serverStreams } from './register.ts';

/** Methods that are declared, but served by client agents or by whichever peer the caller dials. */
const servedElsewhere: Readonly<Record<string, string>> = {
  'Allocations.Checks': 'reverse call: a client serves it',
  'Allocations.GarbageCollect': 'reverse call: a client serves it',
  'Allocations.GarbageCollectAll': 'reverse call: a client serves it',
  'Allocations.Restart': 'reverse call: a client serves it',
  'Allocations.Signal': 'reverse call: a client serves it',
  'Allocations.Stats': 'reverse call: a client serves it',
  'ClientLogs.Search': 'reverse call: a client serves it',
  'ClientNetwork.Dial': 'reverse call: a client serves it',
  'ClientNetwork.Try': 'reverse call: a client serves it',
  'ClientUsage.Read': 'reverse call: a client serves it',
  'Join.Advertise': 'on the join channel only, by a router of its own',
  'Join.Check': 'on the join channel only, by a router of its own',
  'Join.Turn': 'on the join channel only, by a router of its own',
  'Join.DialBack': 'on the join channel only, by a router of its own',
  'Join.Claim': 'on the join channel only, by a router of its own',
  'Join.Rejoin': 'on the join channel only, by a router of its own',
};

function declaredMethods(): string[] {
  const names: string[] = [];
  for (const value of Object.values(api) as unknown[]) {
    if (typeof value !== 'object' || value === null || !('name' in value) || !('request' in value)) continue;
    if (typeof value.name === 'string' && /^[A-Z]\w+\.[A-Z]\w+$/.test(value.name)) names.push(value.name);
  }
  return names.sort();
}

describe('the list of endpoints', () => {
  const server = memoryServer();
  const { context } = server;
  const served = [...serverEndpoints(context), ...serverStreams(context)];
  const names = served.map(({ method }) => method.name);

  test('serves every declared method exactly once, unless it is listed as served elsewhere', () => {
    const declared = declaredMethods();
    assert.ok(declared.length > 80, `${declared.length}`);
    assert.deepEqual(
      declared.filter((name) => !names.includes(name) && !(name in servedElsewhere)),
      [],
    );
    assert.deepEqual(
      Object.keys(servedElsewhere).filter((name) => names.includes(name)),
      [],
      'no exception that is none',
    );
    assert.equal(new Set(names).size, names.length);
    assert.deepEqual(server.router.methods(), names.toSorted());
  });

  for (const { method } of served) {
    const { access } = method;
    test(`${method.name} declares its access, rate limit and audit settings`, () => {
      assert.ok(access.callers.length > 0);
      assert.match(requirementText(access.capability), /\S/);
      assert.ok(['request', 'object', 'none'].includes(access.namespace));
      assert.ok(['read', 'list', 'write', 'stream'].includes(access.rate));
      assert.ok(['none', 'read', 'write', 'rescue'].includes(access.audit));
      checkConsistent(method.name, access, 'effect' in method ? method.effect : undefined);
    });
  }

  /** Methods for obtaining a token, and signed webhooks. The request body authenticates the caller. */
  const waysIn = [
    'ACL.Bootstrap',
    'ACL.ExchangeOneTimeToken',
    'ACL.Login',
    'ACL.OIDCAuthURL',
    'ACL.OIDCCompleteAuth',
    'GitSource.Hook',
  ];

  /**
   * Consul's methods, which are authorized by catalog tokens. The catalog's own test tries every write without a token.
   */
  const byCatalogRights =
    /^((Catalog|CatalogACL|KVS|Txn|Session|PreparedQuery|Coordinate|UserEvent)\.|Mesh\.(InitializeCA|SignService|ApplyIntentions)$)/;

  /** Asserts that a method has no combination of access settings that would leave a security hole. */
  function checkConsistent(name: string, access: Access, kind: 'read' | 'write' | undefined): void {
    const byUsers = access.callers.includes('user');
    // Token and policy methods check the caller's own tokens and policies instead.
    if (byUsers && !name.startsWith('ACL.'))
      assert.notEqual(access.capability, 'none', 'a user needs a capability');
    if (byUsers) assert.notEqual(access.audit, 'none', 'what a user does is audited');
    if (access.callers.includes('anyone') && !waysIn.includes(name) && !byCatalogRights.test(name))
      assert.equal(kind, 'read', 'anonymous callers only read');
    if (kind === 'write') assert.ok(access.rate === 'write' || access.audit !== 'none');
  }
});

test("metric names match Nomad's", () => {
  assert.equal(metricName('Job.GetJobVersions'), 'nomad.nomad.job.get_job_versions');
  assert.equal(metricName('Node.UpdateStatus'), 'nomad.nomad.client.update_status');
  assert.equal(metricName('Job.Summary'), 'nomad.nomad.job_summary.get_job_summary');
  assert.equal(metricName('ClientAllocations.Stats'), 'nomad.nomad.client_allocations.stats');
});

test('a call with a missing or unknown region is rejected', async (t) => {
  const cluster = await TestCluster.start(t);
  const list = (Region: string): Promise<unknown> =>
    cluster.rpc.call(Job_List, make(Job_List.request, { Region }));
  await assert.rejects(list(''), { status: 500, message: 'missing region for target RPC' });
  await assert.rejects(list('mars'), { status: 500, message: 'No path to region' });
  await list('global');
  const stream = await cluster.rpc.stream(Operator_SnapshotSave, { Region: 'mars' });
  for await (const frame of stream.frames()) {
    assert.deepEqual(frame, { ...(frame as object), ErrorCode: 500, ErrorMsg: 'No path to region' });
  }
});

test('without a leader, a call waits and then fails, but status and stale reads still succeed', async (t) => {
  const clock = new VirtualClock();
  const server = memoryServer({ dependencies: { clock } });
  t.after(() => server.stop());
  const rpc = server.localCaller();
  assert.equal(await rpc.call(Status_Leader, make(Status_Leader.request, { Region: 'global' })), '');
  const stale = await rpc.call(Job_List, make(Job_List.request, { Region: 'global', AllowStale: true }));
  assert.equal(stale.KnownLeader, false);
  let answer = '';
  const refused = rpc.call(Job_List, make(Job_List.request, { Region: 'global' })).then(
    () => assert.fail('answered'),
    (error: Error) => {
      answer = error.message;
    },
  );
  await clock.advance(4_900);
  assert.equal(answer, '');
  await clock.advance(200);
  await refused;
  assert.equal(answer, 'No cluster leader');
  const served = rpc.call(Job_List, make(Job_List.request, { Region: 'global' }));
  await server.start();
  await clock.advance(100);
  assert.equal((await served).KnownLeader, true);
});
