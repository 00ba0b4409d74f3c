// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import {
  type EtcdStatus,
  make,
  Operator_EtcdStatus,
  Operator_EtcdUpgrade,
  type RpcMethod,
  ServerJoin_Etcd,
} from '@serai/api';
import { AppError, must } from '#base';
import { aclCluster, TestCluster } from '#testing';
import type { Args } from '../core/endpoint.ts';
import type { ClusterContext } from './context.ts';
import { etcdUpgradeEndpoints, ownEtcd } from './etcd-upgrade.ts';
import type { StateMembers } from './state-members.ts';

const older = '3.5.26';
const newer = '3.6.7';
/** The name of a test cluster's server. */
const leader = 'test.global';

/** The etcd members of some servers, which all run the older of two bundled versions. */
class FakeEtcd {
  readonly running: Map<string, string>;
  readonly restarts: string[] = [];
  readonly unhealthy = new Set<string>();
  cluster = '3.5.0';
  /** Runs during each restart. */
  onRestart = async (): Promise<void> => {};

  constructor(names: readonly string[]) {
    this.running = new Map(names.map((name) => [name, older]));
  }

  seenBy(name: string): StateMembers {
    return {
      list: async () => [...this.running.keys()].map((each) => ({ name: each, peerUrl: '' })),
      add: async () => [],
      remove: async () => false,
      versions: {
        program: { path: 'etcd', version: older, isBundled: true },
        report: async () => {
          const version = this.running.get(name);
          if (version === undefined) throw new AppError('unavailable', 'connection refused');
          const isHealthy = !this.unhealthy.has(name);
          return { version, isBundled: true, bundled: [older, newer], cluster: this.cluster, isHealthy };
        },
        change: async (version) => {
          await this.onRestart();
          this.restarts.push(`${name} ${version}`);
          this.running.set(name, version);
        },
      },
    };
  }
}

/** Returns the endpoints of a leader whose calls to two other servers reach their fake members directly. */
async function threeServers(t: TestContext) {
  const { server } = await TestCluster.start(t);
  const others = ['b.global', 'c.global'];
  const etcd = new FakeEtcd([leader, ...others]);
  const to = ({ name }: { readonly name: string }) => ({
    call: (method: RpcMethod, { Version }: Args<typeof ServerJoin_Etcd>) => {
      assert.equal(method.name, ServerJoin_Etcd.name);
      return ownEtcd({ stateMembers: etcd.seenBy(name) }, Version);
    },
  });
  const endpoints = etcdUpgradeEndpoints({
    ...server.context,
    isLeader: () => true,
    stateMembers: etcd.seenBy(leader),
    servers: { members: others.map((name) => ({ id: name, name, region: 'global' })) },
    calls: { to },
  } as unknown as ClusterContext);
  const call = async (method: RpcMethod): Promise<unknown> => {
    const found = endpoints.find((each) => each.method === method);
    const { handler } = must(found, method.name);
    return await handler(make(method.request, {}) as never, { signal: t.signal } as never);
  };
  return {
    etcd,
    status: () => call(Operator_EtcdStatus) as Promise<EtcdStatus>,
    upgrade: () => call(Operator_EtcdUpgrade),
  };
}

test('each call upgrades one member in the planned order, and the leader goes last', async (t) => {
  const { etcd, status, upgrade } = await threeServers(t);
  const order = ['c.global', 'b.global', leader];
  const { Steps, Blocked } = await status();
  assert.deepEqual([Steps, Blocked], [order.map((Server) => ({ Server, From: older, To: newer })), '']);
  const restarts = order.map((name) => `${name} ${newer}`);
  // The last call finds nothing left to do.
  for (const calls of [1, 2, 3, 4]) {
    await upgrade();
    assert.deepEqual(etcd.restarts, restarts.slice(0, calls));
  }
  assert.deepEqual((await status()).Steps, []);
});

test('no member is restarted while a server is unhealthy or unreachable', async (t) => {
  const { etcd, upgrade } = await threeServers(t);
  for (const name of ['b.global', leader]) {
    etcd.unhealthy.add(name);
    const message = `${name} is not healthy: its etcd has no vote or no leader`;
    await assert.rejects(upgrade(), { code: 'conflict', message });
    etcd.unhealthy.clear();
  }
  etcd.running.delete('b.global');
  await assert.rejects(upgrade(), { message: 'b.global is not healthy: connection refused' });
  assert.equal(etcd.restarts.join(), '');
  etcd.running.set('b.global', older);
  await upgrade();
  assert.equal(etcd.restarts.length, 1);
});

test('no member is restarted while etcd has a member that belongs to no known server', async (t) => {
  const { etcd, upgrade } = await threeServers(t);
  etcd.running.set('gone.global', older);
  await assert.rejects(upgrade(), { message: 'etcd has 4 members, but 3 servers are known' });
  assert.equal(etcd.restarts.join(), '');
});

test('the next minor version waits until etcd has raised the version of its cluster', async (t) => {
  const { etcd, upgrade } = await threeServers(t);
  etcd.cluster = '3.4.0';
  await assert.rejects(upgrade(), { code: 'conflict', message: /not yet raised the version/ });
  assert.equal(etcd.restarts.join(), '');
  etcd.cluster = '3.5.0';
  await upgrade();
  assert.equal(etcd.restarts.length, 1);
});

test('a second call is rejected while a member restarts', async (t) => {
  const { etcd, upgrade } = await threeServers(t);
  const began = Promise.withResolvers<void>();
  const ended = Promise.withResolvers<void>();
  etcd.onRestart = () => {
    began.resolve();
    return ended.promise;
  };
  const first = upgrade();
  await began.promise;
  const second = upgrade();
  ended.resolve();
  await assert.rejects(second, { code: 'conflict', message: 'another etcd member is being upgraded' });
  await first;
  assert.deepEqual(etcd.restarts, [`c.global ${newer}`]);
});

test('an operator may read the versions, but only a management token may upgrade', async (t) => {
  const etcd = new FakeEtcd([leader]);
  const dependencies = { stateMembers: etcd.seenBy(leader) };
  const { root, ask, value, token } = await aclCluster(t, { dependencies });
  await value(root, 'PUT /v1/acl/policy/ops', { Name: 'ops', Rules: 'operator { policy = "write" }' });
  const operator = (await token('ops')).SecretID;
  assert.equal((await ask('', 'GET /v1/operator/etcd')).status, 403);
  assert.equal((await ask(operator, 'GET /v1/operator/etcd')).status, 200);
  for (const as of ['', operator]) assert.equal((await ask(as, 'PUT /v1/operator/etcd/upgrade')).status, 403);
  assert.equal(etcd.restarts.join(), '');
  assert.equal((await ask(root, 'PUT /v1/operator/etcd/upgrade')).status, 200);
  assert.deepEqual(etcd.restarts, [`${leader} ${newer}`]);
});
