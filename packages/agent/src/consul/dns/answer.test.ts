// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppError, seededRandom, systemClock } from '#base';
import { resolveQuery } from './answer.ts';
import { type InstanceSpec, MemoryCatalog } from './fixture.ts';
import { ReverseNames } from './reverse-names.ts';
import { type DnsSettings, defaultDnsSettings, serviceTtl } from './settings.ts';
import { nameOf } from './wire/encode.ts';
import { type DnsRecord, type DnsReply, recordType } from './wire/message.ts';

const instances: readonly InstanceSpec[] = [
  { node: 's1', nodeAddress: '127.0.0.1', service: 'web', port: 80, tags: ['v1', 'a.b'] },
  { node: 'n2', nodeAddress: '10.0.0.2', service: 'web', port: 8080, address: '10.1.1.9', tags: ['v1'] },
  { node: 'n3', nodeAddress: 'n3.example.com', service: 'ext', port: 443, meta: { os: 'linux' } },
  { node: 'n4', nodeAddress: '10.0.0.4', service: 'six', address: 'fd00::1:2' },
  { node: 'n5', nodeAddress: '10.0.0.5', service: 'sick', status: 'critical' },
  { node: 'n5', nodeAddress: '10.0.0.5', service: 'weak', status: 'warning', warningWeight: 7 },
  { node: 'n5', nodeAddress: '10.0.0.5', service: 'alias', address: 'web.service.consul' },
  { node: 's1', nodeAddress: '127.0.0.1', service: 'consul', port: 8300 },
];

const text = (record: DnsRecord): string => {
  const type = Object.entries(recordType).find(([, number]) => number === record.type)?.[0] ?? '';
  const data = {
    address: () => Buffer.from((record as { address: Uint8Array }).address).toString('hex'),
    name: () => (record as { target: readonly string[] }).target.join('.'),
    service: () => {
      const { priority, weight, port, target } = record as Extract<DnsRecord, { kind: 'service' }>;
      return `${priority} ${weight} ${port} ${target.join('.')}`;
    },
    text: () => (record as { texts: readonly string[] }).texts.join(),
    authority: () => (record as { server: readonly string[] }).server.join('.'),
    other: () => '',
  }[record.kind]();
  return `${record.name.join('.')} ${record.ttl} ${type} ${data}`;
};

interface HttpAccessRequest {
  readonly settings?: Partial<DnsSettings>;
  readonly source?: MemoryCatalog;
}

async function ask(
  name: string,
  type: keyof typeof recordType = 'a',
  asked: HttpAccessRequest = {},
): Promise<DnsReply | 'foreign'> {
  const source = asked.source ?? new MemoryCatalog(instances);
  const question = { name: nameOf(name) ?? [], type: recordType[type], class: 1 };
  return await resolveQuery(question, {
    source,
    settings: { ...defaultDnsSettings, ...asked.settings },
    token: '',
    reverse: new ReverseNames(source, { clock: systemClock }),
    random: seededRandom(1),
    nowMs: () => 5_000,
    resolveExternal: async () => [],
  });
}

async function shown(
  name: string,
  type?: keyof typeof recordType,
  asked?: HttpAccessRequest,
): Promise<string[]> {
  const reply = await ask(name, type, asked);
  if (reply === 'foreign') return ['foreign'];
  return [
    String(reply.code),
    ...reply.answers.map(text).sort(),
    ...reply.additional.map((each) => `+ ${text(each)}`).sort(),
  ];
}

// Except where marked below, each case was compared with the response of Consul 1.7.3 for the same catalog.
const cases: readonly (readonly [name: string, type: keyof typeof recordType, ...expected: string[]])[] = [
  ['web.service.consul', 'a', '0', 'web.service.consul 0 a 0a010109', 'web.service.consul 0 a 7f000001'],
  ['Web.Service.Consul', 'any', '0', 'Web.Service.Consul 0 a 0a010109', 'Web.Service.Consul 0 a 7f000001'],
  [
    'v1.web.service.dc1.consul',
    'a',
    '0',
    'v1.web.service.dc1.consul 0 a 0a010109',
    'v1.web.service.dc1.consul 0 a 7f000001',
  ],
  ['a.b.web.service.consul', 'a', '0', 'a.b.web.service.consul 0 a 7f000001'],
  [
    '_web._tcp.service.consul',
    'srv',
    '0',
    '_web._tcp.service.consul 0 srv 1 1 80 s1.node.dc1.consul',
    '_web._tcp.service.consul 0 srv 1 1 8080 0a010109.addr.dc1.consul',
    '+ 0a010109.addr.dc1.consul 0 a 0a010109',
    '+ s1.node.dc1.consul 0 a 7f000001',
  ],
  ['_web._a.b.consul', 'srv', '3'],
  [
    '_ext._tcp.consul',
    'srv',
    '0',
    '_ext._tcp.consul 0 srv 1 1 443 n3.example.com',
    '+ n3.node.dc1.consul 0 txt os=linux',
  ],
  ['n2.node.consul', 'a', '0', 'n2.node.consul 0 a 0a000002'],
  ['n2.node.dc1.dc.consul', 'a', '0', 'n2.node.dc1.dc.consul 0 a 0a000002'],
  ['n2.node.consul', 'aaaa', '0'],
  ['n3.node.consul', 'a', '0', 'n3.node.consul 0 cname n3.example.com', '+ n3.node.consul 0 txt os=linux'],
  ['n3.node.consul', 'any', '0', 'n3.node.consul 0 cname n3.example.com', 'n3.node.consul 0 txt os=linux'],
  ['n3.node.consul', 'txt', '0', 'n3.node.consul 0 txt os=linux'],
  ['six.service.consul', 'a', '0'],
  ['six.service.consul', 'aaaa', '0', 'six.service.consul 0 aaaa fd000000000000000000000000010002'],
  ['sick.service.consul', 'a', '3'],
  [
    'weak.service.consul',
    'srv',
    '0',
    'weak.service.consul 0 srv 1 7 80 n5.node.dc1.consul',
    '+ n5.node.dc1.consul 0 a 0a000005',
  ],
  [
    'alias.service.consul',
    'a',
    '0',
    'alias.service.consul 0 cname web.service.consul',
    'web.service.consul 0 a 0a010109',
    'web.service.consul 0 a 7f000001',
  ],
  ['0a010109.addr.dc1.consul', 'a', '0', '0a010109.addr.dc1.consul 0 a 0a010109'],
  ['0a010109.addr.consul', 'aaaa', '0', '+ 0a010109.addr.consul 0 a 0a010109'],
  ['zz.addr.consul', 'a', '3'],
  ['2.0.0.10.in-addr.arpa', 'ptr', '0', '2.0.0.10.in-addr.arpa 0 ptr n2.node.dc1.consul'],
  ['9.1.1.10.in-addr.arpa', 'ptr', '0', '9.1.1.10.in-addr.arpa 0 ptr web.service.dc1.consul'],
  ['7.7.7.10.in-addr.arpa', 'ptr', 'foreign'],
  ['consul', 'ns', '0', 'consul 0 ns s1.node.dc1.consul', '+ s1.node.dc1.consul 0 a 7f000001'],
  ['consul', 'soa', '0', 'consul 0 soa ns.consul', '+ s1.node.dc1.consul 0 a 7f000001'],
  ['nope.service.consul', 'a', '3'],
  // Consul 1.7.3 mishandles this case. Later versions return NXDOMAIN.
  ['web.service.dc9.consul', 'a', '3'],
  ['web.service.a.b.c.consul', 'a', '3'],
  ['x.consul', 'a', '3'],
  // Consul returns NXDOMAIN for these parents of its own names.
  ['service.consul', 'a', '0'],
  ['dc1.consul', 'a', '0'],
  ['dc1.dc.consul', 'a', '0'],
  ['dc.consul', 'a', '0'],
  ['_tcp.service.consul', 'a', '0'],
  ['_tcp.service.consul', 'srv', '0'],
  ['_v1.service.dc1.consul', 'a', '0'],
  ['_tcp.query.consul', 'a', '0'],
  ['_tcp.consul', 'a', '0'],
  ['_web._tcp.consul', 'a', '0'],
  ['_tcp.consul', 'srv', '0'],
  ['_web._tcp.dc1.consul', 'a', '0'],
  ['_nope._tcp.service.consul', 'srv', '3'],
  ['_tcp.service.dc9.consul', 'a', '3'],
  ['a.b.consul', 'a', '3'],
  ['consul', 'a', '0'],
  ['example.com', 'a', 'foreign'],
];
for (const [name, type, ...expected] of cases) {
  test(`${name} ${type}`, async () => {
    assert.deepEqual(await shown(name, type), expected);
  });
}

test('with only_passing a warning is treated as a failure', async () => {
  assert.deepEqual(await shown('weak.service.consul', 'a', { settings: { onlyPassing: true } }), ['3']);
});

test('a query in the alternative domain is answered in that domain', async () => {
  const settings = { domains: ['consul', 'cluster.local', 'local'] } as const;
  assert.deepEqual(await shown('_web._v1.service.cluster.local', 'srv', { settings }), [
    '0',
    '_web._v1.service.cluster.local 0 srv 1 1 80 s1.node.dc1.cluster.local',
    '_web._v1.service.cluster.local 0 srv 1 1 8080 0a010109.addr.dc1.cluster.local',
    '+ 0a010109.addr.dc1.cluster.local 0 a 0a010109',
    '+ s1.node.dc1.cluster.local 0 a 7f000001',
  ]);
});

test('a caller without read permission is told that the name does not exist', async () => {
  const source = new MemoryCatalog(instances);
  source.token = 'secret';
  assert.deepEqual(await shown('web.service.consul', 'a', { source }), ['3']);
  source.failure = new AppError('denied', 'ACL not found');
  assert.deepEqual(await shown('web.service.consul', 'a', { source }), ['3']);
  source.failure = new AppError('unavailable', 'No cluster leader');
  assert.deepEqual(await shown('web.service.consul', 'a', { source }), ['2']);
});

test('a prepared query keeps its order and uses its own TTL', async () => {
  const source = new MemoryCatalog(instances);
  const Nodes = source.instancesKnown.slice(0, 2);
  source.queries.set('near.web', {
    Service: 'web',
    Nodes,
    DNS: { TTL: '10s' },
    Datacenter: 'dc1',
    Failovers: 0,
  });
  for (const name of ['near.web.query.consul', '_near.web._tcp.query.consul']) {
    const reply = await ask(name, 'a', { source });
    assert.ok(reply !== 'foreign');
    assert.deepEqual(reply.answers.map(text), [`${name} 10 a 7f000001`, `${name} 10 a 0a010109`]);
  }
  assert.deepEqual(await shown('other.query.consul', 'a', { source }), ['3']);
});

test('resolving a loop of aliases terminates', async () => {
  const source = new MemoryCatalog([{ node: 'n', service: 'a', address: 'a.service.consul' }]);
  assert.equal((await shown('a.service.consul', 'a', { source })).length, 5);
});

test('the order of instances is shuffled, and each address appears once', async () => {
  const source = new MemoryCatalog(
    [1, 2, 3, 4, 4].map((i) => ({ node: `n${i}`, nodeAddress: `10.0.0.${i}`, service: 'web', port: i })),
  );
  const firsts = new Set<string>();
  const random = seededRandom(7);
  for (let i = 0; i < 50; i++) {
    const reply = await resolveQuery(
      { name: ['web', 'service', 'consul'], type: recordType.a, class: 1 },
      {
        source,
        settings: defaultDnsSettings,
        token: '',
        reverse: new ReverseNames(source, { clock: systemClock }),
        random,
        nowMs: () => 0,
        resolveExternal: async () => [],
      },
    );
    assert.ok(reply !== 'foreign');
    assert.equal(reply.answers.length, 4);
    firsts.add(text(reply.answers[0] as DnsRecord));
  }
  assert.equal(firsts.size, 4);
});

test("a service's TTL comes from its exact name, then the longest prefix, then the wildcard", () => {
  const settings = { ...defaultDnsSettings, serviceTtl: { web: 1, 'we*': 2, 'w*': 3, '*': 4 } };
  assert.deepEqual(
    ['web', 'wet', 'wall', 'db'].map((name) => serviceTtl(settings, name)),
    [1, 2, 3, 4],
  );
});
