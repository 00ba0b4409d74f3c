// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Catalog_ListServices,
  Catalog_NodeServices,
  Catalog_ServiceInstances,
  CatalogCheck,
  CatalogInstance,
  CatalogNode,
  CatalogService,
  KVS_Read,
  KvPair,
  make,
} from '@serai/api';
import { AppError } from '#base';
import type { Dependency, SourceReading } from '#template';
import { bytesOfText } from '#template';
import { FakeRpc, VirtualClock } from '#testing';
import type { IdentityToken } from '../identity-token.ts';
import { CatalogSource } from './catalog-source.ts';
import { readServiceQuery } from './catalog-views.ts';

function scene(
  token = 'agent',
  identity: IdentityToken = async (_, refresh) => (refresh ? 'renewed' : 'signed'),
) {
  const rpc = new FakeRpc();
  const source = new CatalogSource(
    { namespace: 'red', region: 'global', datacenter: 'dc1', node: () => 'here', blockQueryWaitMs: 1_000 },
    {
      clock: new VirtualClock(),
      rpc,
      token: () => token,
      identity,
    },
  );
  const first = async (kind: Dependency['kind'], query: string): Promise<SourceReading> => {
    for await (const reading of source.watch({ kind, query } as Dependency, new AbortController().signal))
      return reading;
    return assert.fail('no reading');
  };
  return { rpc, source, first };
}

const instance = (ID: string, status: string, Tags: string[] = []) =>
  make(CatalogInstance, {
    Node: make(CatalogNode, { Node: 'n1', Address: '10.0.0.1' }),
    Service: make(CatalogService, { ID, Service: 'web', Port: 80, Tags }),
    Checks: [make(CatalogCheck, { CheckID: 'c', Status: status })],
  });

test('a service query returns the instances whose checks pass, unless the template specifies otherwise', async () => {
  const { rpc, first } = scene();
  const Instances = [
    instance('b', 'passing', ['v2', 'v1']),
    instance('a', 'passing'),
    instance('c', 'critical'),
  ];
  rpc.on(Catalog_ServiceInstances, () => make(Catalog_ServiceInstances.reply, { Instances, Index: 7 }));
  const ids = async (query: string): Promise<unknown> =>
    ((await first('consul.service', query)).value as { ID: string }[]).map(({ ID }) => ID);
  assert.deepEqual(await ids('web'), ['a', 'b']);
  assert.deepEqual(await ids('web|any'), ['a', 'b', 'c']);
  assert.deepEqual(await ids('v1.web@dc1'), ['b']);
  assert.deepEqual(await ids('V1.web'), ['b']);
  const { Region, AuthToken, ServiceName } = rpc.last(Catalog_ServiceInstances) as Record<string, unknown>;
  assert.deepEqual([Region, AuthToken, ServiceName], ['global', 'agent', 'web']);
  await ids('web@west|passing,warning');
  assert.equal((rpc.last(Catalog_ServiceInstances) as { Region: string }).Region, 'west');
  const [one] = (await first('consul.service', 'v2.web')).value as Record<string, unknown>[];
  assert.deepEqual(
    [one?.['Address'], one?.['Port'], one?.['Tags'], one?.['Status'], one?.['Node']],
    ['10.0.0.1', 80, ['v1', 'v2'], 'passing', 'n1'],
  );
});

test('keys are strings, key lists are relative to their prefix, and a missing key is null', async () => {
  const { rpc, first } = scene();
  const pair = (Key: string, text: string) =>
    make(KvPair, { Key, Value: Buffer.from(text).toString('base64') });
  rpc.on(KVS_Read, ({ Key, Recurse }) => {
    const Pairs = Recurse
      ? [pair('app/a', '1'), pair('app/b/c', '2')]
      : Key === 'app/a'
        ? [pair(Key, '1')]
        : null;
    return make(KVS_Read.reply, { Pairs, Index: 3 });
  });
  assert.deepEqual(await first('consul.key', 'app/a'), { index: 3, value: '1' });
  assert.equal((await first('consul.key', 'none')).value, null);
  const metadata = { CreateIndex: 0, ModifyIndex: 0, LockIndex: 0, Flags: 0, Session: '' };
  assert.deepEqual((await first('consul.keys', 'app')).value, [
    { Path: 'app/a', Key: 'a', Value: '1', ...metadata },
    { Path: 'app/b/c', Key: 'b/c', Value: '2', ...metadata },
  ]);
  const binary = Buffer.from('ff00fe61', 'hex');
  rpc.on(KVS_Read, () =>
    make(KVS_Read.reply, { Pairs: [make(KvPair, { Value: binary.toString('base64') })] }),
  );
  assert.deepEqual(bytesOfText(String((await first('consul.key', 'keystore')).value)), binary);
});

test('services are listed by name, and for the local node', async () => {
  const { rpc, first } = scene();
  const Services = { web: ['b', 'a'], db: null };
  rpc.on(Catalog_ListServices, () => make(Catalog_ListServices.reply, { Services, Index: 1 }));
  assert.deepEqual((await first('consul.services', '')).value, [
    { Name: 'db', Tags: [] },
    { Name: 'web', Tags: ['a', 'b'] },
  ]);
  rpc.on(Catalog_NodeServices, ({ Node }) =>
    make(Catalog_NodeServices.reply, { Node: make(CatalogNode, { Node }), Services: [], Index: 1 }),
  );
  const { Node } = (await first('consul.node', '')).value as { Node: { Node: string } };
  assert.equal(Node.Node, 'here');
});

test('a denial and an unsupported query produce errors with the fix', async () => {
  const { rpc, first } = scene();
  rpc.on(KVS_Read, () => {
    throw new AppError(
      'denied',
      `Permission denied: token with AccessorID 'a' lacks permission 'key:read' on "x"`,
    );
  });
  await assert.rejects(first('consul.key', 'x'), { code: 'denied', message: /set-agent-token default/ });
  await assert.rejects(first('consul.service', 'a b'), { code: 'invalid', message: /write "name"/ });
  await assert.rejects(first('consul.other' as Dependency['kind'], 'web'), { code: 'unsupported' });
  assert.throws(() => readServiceQuery('web|good'), /good is not one of any, passing/);
});

test("a query carries the task's identity and the namespace that it names", async () => {
  const { rpc, first } = scene();
  rpc.on(Catalog_ServiceInstances, () => make(Catalog_ServiceInstances.reply, {}));
  rpc.on(Catalog_ListServices, () => make(Catalog_ListServices.reply, {}));
  const sent = async (query: string): Promise<unknown> => {
    await first('consul.service', query);
    return (rpc.last(Catalog_ServiceInstances) as { Task: unknown }).Task;
  };
  const own = { Identity: 'signed', Namespace: 'red', ServiceNamespace: '' };
  assert.deepEqual(await sent('db'), own);
  assert.deepEqual(await sent('v1.db?ns=blue@dc1|any'), { ...own, ServiceNamespace: 'blue' });
  assert.deepEqual(await sent('db@west'), own, 'only the server knows whether that is another region');
  await first('consul.services', '?ns=blue');
  assert.deepEqual((rpc.last(Catalog_ListServices) as { Task: unknown }).Task, {
    ...own,
    ServiceNamespace: 'blue',
  });
  await assert.rejects(first('consul.service', 'db?ns=*'), { code: 'invalid' });
  await assert.rejects(first('consul.services', '?peer=a'), { code: 'invalid' });
});

test("a rejected identity is renewed once, and the server's denial reaches the task unchanged", async () => {
  const { rpc, first } = scene();
  const message = `Permission denied: the task lacks 'key:read' on "x". To grant it, create a token`;
  rpc.on(KVS_Read, ({ Key, Task }) => {
    if (Key === 'x') throw new AppError('denied', message);
    if (Task?.Identity !== 'renewed') throw new AppError('denied', 'ACL token not found');
    return make(KVS_Read.reply, { Index: 2 });
  });
  assert.deepEqual(await first('consul.key', 'a'), { index: 2, value: null });
  await assert.rejects(first('consul.key', 'x'), { code: 'denied', message });
});

test('a task without a valid identity reads only what the default token allows', async () => {
  const unsigned = (): Promise<string> => Promise.reject(new AppError('denied', 'allocation is terminal'));
  for (const { rpc, first } of [scene(), scene('agent', unsigned)]) {
    rpc.on(KVS_Read, ({ Key, Task }) => {
      if (Task?.Identity !== '') throw new AppError('denied', 'ACL token not found');
      if (Key !== 'shared') throw new AppError('denied', "Permission denied: the task lacks 'key:read'");
      return make(KVS_Read.reply, { Index: 2 });
    });
    assert.deepEqual(await first('consul.key', 'shared'), { index: 2, value: null });
    await assert.rejects(first('consul.key', 'own'), {
      code: 'denied',
      message: /identity is not valid.*lacks 'key:read'/,
    });
  }
});

test('a new index with the same instances is not a change', async () => {
  const { rpc, source } = scene();
  rpc.on(Catalog_ServiceInstances, ({ MinQueryIndex }) => {
    const Instances = [instance(MinQueryIndex < 3 ? 'a' : 'b', 'passing')];
    return make(Catalog_ServiceInstances.reply, { Instances, Index: MinQueryIndex + 1 });
  });
  const indexes: number[] = [];
  for await (const { index } of source.watch(
    { kind: 'consul.service', query: 'web' },
    new AbortController().signal,
  ))
    if (indexes.push(index) === 2) break;
  assert.deepEqual(indexes, [1, 4]);
});
