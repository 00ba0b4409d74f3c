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
import { FakeRpc, VirtualClock } from '#testing';
import { CatalogSource } from './catalog-source.ts';
import { readServiceQuery } from './catalog-views.ts';

function scene() {
  const rpc = new FakeRpc();
  const source = new CatalogSource(
    { region: 'global', datacenter: 'dc1', node: () => 'here', blockQueryWaitMs: 1_000 },
    { clock: new VirtualClock(), rpc, token: () => 'agent' },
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

test('a service is the instances whose checks pass, unless the template says otherwise', async () => {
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

test('keys are texts, lists of them are relative to their prefix; what is not there is null', async () => {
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
  assert.deepEqual((await first('consul.keys', 'app')).value, [
    { Path: 'app/a', Key: 'a', Value: '1' },
    { Path: 'app/b/c', Key: 'b/c', Value: '2' },
  ]);
});

test('services by name, and those of this node', async () => {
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

test('a refusal and a question that nobody understands say what to do', async () => {
  const { rpc, first } = scene();
  rpc.on(KVS_Read, () => {
    throw new AppError('denied', 'Permission denied');
  });
  await assert.rejects(first('consul.key', 'x'), { code: 'denied', message: /set-agent-token default/ });
  await assert.rejects(first('consul.service', 'a b'), { code: 'invalid', message: /write "name"/ });
  await assert.rejects(first('consul.ca-leaf', 'web'), { code: 'unsupported' });
  assert.throws(() => readServiceQuery('web|good'), /good is not one of any, passing/);
});
