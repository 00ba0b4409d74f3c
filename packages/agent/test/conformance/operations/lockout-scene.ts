// SPDX-License-Identifier: MPL-2.0
// A cluster with ACLs, the built-in CA and Vault, in which a client runs a team's job.

import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import * as api from '@serai/api';
import { must, nullLogger, systemClock } from '#base';
import { TlsStore } from '#pki';
import { noAcls } from '#server';
import { activeRootKey, latestOperation, recordCertificate, type Tx } from '#state';
import {
  autoTls,
  FakeVault,
  mockJob,
  mockTask,
  mockTaskGroup,
  TestCluster,
  type TestClusterOptions,
  VirtualClock,
} from '#testing';
import { testKeyring } from '../../../src/testing/memory-server.ts';

const server = { address: 'http://vault.test', namespace: '', tls: { serverName: '', skipVerify: false } };
const identity = { audience: ['vault.io'], ttlMs: 0, env: false, file: false, extraClaims: {} };
export const machineId = '11111111-1111-4111-8111-111111111111';

async function startCluster(
  t: TestContext,
  dependencies: TestClusterOptions['dependencies'],
  { rsa = false, hasVault = true },
) {
  const directory = await mkdtemp(join(tmpdir(), 'serai-lockout-'));
  const clock = new VirtualClock();
  const vault = new FakeVault(clock);
  const cluster = await TestCluster.start(t, {
    clock,
    options: {
      catalog: true,
      acl: { ...noAcls, enabled: true },
      pki: { directory, leafLifetimeMs: 86_400_000, rules: autoTls, dnsNames: [], ipAddresses: [] },
      keyring: { ...testKeyring, rsa, wrapping: { kind: 'file', path: join(directory, 'sealing.key') } },
      vaults: !hasVault
        ? []
        : [{ name: 'default', server, jwtMount: 'jwt-nomad', auth: { kind: 'identity', identity } }],
    },
    dependencies: {
      ...dependencies,
      connectVault: () => vault,
      tls: new TlsStore(undefined, { clock, log: nullLogger }),
    },
  });
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  return { cluster, vault };
}

/** The servers log in to Vault only with `rsa`, whose keys are slow to generate. */
export async function lockoutScene(
  t: TestContext,
  dependencies: TestClusterOptions['dependencies'] = {},
  options: Parameters<typeof startCluster>[2] = {},
) {
  const { cluster, vault } = await startCluster(t, dependencies, options);
  const AuthToken = (await cluster.call(api.ACL_Bootstrap, {})).Tokens?.[0]?.SecretID ?? '';
  const call: TestCluster['call'] = (method, args) => cluster.call(method, { AuthToken, ...args });
  const write = (change: (tx: Tx) => void) => cluster.server.context.writes.write('test', change);
  const enroll = (Role: string, Holder: string, name: string) => {
    const certificate = api.make(api.PkiCertificate, {
      Role,
      Holder,
      Serial: name,
      NotAfter: '2100-01-01T00:00:00Z',
    });
    return write((tx) =>
      recordCertificate(tx, { certificate, node: { name, pool: '' }, dnsNames: [], ipAddresses: [] }),
    );
  };
  const token = async (fields: Partial<api.ACLToken>) =>
    must(
      (await call(api.ACL_UpsertTokens, { Tokens: [api.make(api.ACLToken, fields)] })).Tokens?.[0],
      'token',
    );
  await enroll('client', machineId, 'worker');
  const node = await cluster.addNode({ ID: machineId, Name: 'worker' });
  await call(api.Namespace_UpsertNamespaces, { Namespaces: [api.make(api.Namespace, { Name: 'acme' })] });
  const Rules = 'namespace "acme" { capabilities = ["alloc-exec"] }';
  await call(api.ACL_UpsertPolicies, { Policies: [api.make(api.ACLPolicy, { Name: 'acme', Rules })] });
  const bob = await token({ Name: 'bob', Type: 'client', Policies: ['acme'], ExpirationTTL: 60e9 });
  const Identities = [api.make(api.WorkloadIdentity, { Name: 'own', Audience: ['vault.io'] })];
  const TaskGroups = [mockTaskGroup({ Count: 1, Tasks: [mockTask({ Name: 'web', Identities })] })];
  await cluster.register(mockJob({ ID: 'pay', Namespace: 'acme', TaskGroups }), { AuthToken });
  await cluster.settle();
  const oldKey = must(activeRootKey(cluster.state), 'root key').KeyID;
  const isOldKeyPublished = async () =>
    JSON.stringify(await call(api.Keyring_ListPublic, {})).includes(oldKey);
  /** Waits for the latest operation of an object. */
  const operation = async (lock: string, isReady = api.isOperationSettled) => {
    for (let round = 0; round < 5_000; round++) {
      const row = latestOperation(cluster.state, lock);
      if (row && isReady(row)) return row;
      await cluster.advance(100);
      await systemClock.sleep(1);
    }
    throw new Error(`the operation of ${lock} is stuck`);
  };
  return { cluster, vault, AuthToken, call, write, enroll, token, node, bob, isOldKeyPublished, operation };
}

export type LockoutScene = Awaited<ReturnType<typeof lockoutScene>>;
