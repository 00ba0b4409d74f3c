// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { Join_Advertise, Join_Check, Join_DialBack, Join_Turn, make } from '@serai/api';
import { parseJoinToken } from '#pki';
import { PkiServer, TestMachine } from '#testing';

async function setUp(t: TestContext, advertise = '127.0.0.1') {
  const advertised: string[] = [];
  const firstServer = {
    whyNoEtcd: () => 'no etcd',
    openEtcdPort: async () => 4650,
    canAdvertise: () => true,
    advertise: async (address: string) => void advertised.push(address),
  };
  const stateMembers = { list: async () => [], add: async () => [], remove: async () => false, firstServer };
  const server = await PkiServer.start(t, { stateMembers, advertise });
  const holder = async (Role: string, wrong?: string) => {
    const token = await server.token({ Role });
    const { id, secret, pin } = parseJoinToken(token);
    const channel = await server.channel(t, pin);
    const own = { Region: 'global', TokenID: id, Secret: wrong ?? secret.reveal() };
    return {
      claim: () => new TestMachine().claim(t, server, { token }),
      turn: async (NodeName: string) =>
        (await channel.call(Join_Turn, make(Join_Turn.request, { ...own, NodeName }))).WaitFor,
      check: () => channel.call(Join_Check, make(Join_Check.request, own)),
      dialBack: (TCP: number[]) =>
        channel.call(Join_DialBack, make(Join_DialBack.request, { ...own, TCP, Own: '127.0.0.1' })),
      advertise: (Address: string) =>
        channel.call(Join_Advertise, make(Join_Advertise.request, { ...own, Address })),
    };
  };
  return { server, holder, advertised };
}

test("only a server's unused token gets a dial-back, whose reply reports nothing about the ports", async (t) => {
  const { holder } = await setUp(t);
  const received: Promise<string>[] = [];
  const listener = createServer((socket) => received.push(text(socket))).listen(0, '127.0.0.1');
  t.after(() => void listener.close());
  await once(listener, 'listening');
  const ports = [(listener.address() as AddressInfo).port];
  await assert.rejects((await holder('server', 'wrong')).dialBack(ports), /token is not valid/);
  await assert.rejects((await holder('client')).dialBack(ports), /needs the join token of a server/);
  const joiner = await holder('server');
  const [reply] = await Promise.all([joiner.dialBack(ports), once(listener, 'connection')]);
  assert.deepEqual({ ...reply }, { Address: '127.0.0.1', Nonce: await received[0], Source: '127.0.0.1' });
  await joiner.claim();
  await assert.rejects(joiner.dialBack(ports), /token is not valid/);
  assert.equal(received.length, 1);
});

test('a check reports what a role needs, and wrong tokens are rate limited', async (t) => {
  const { server, holder } = await setUp(t);
  const { Self, Obstacle } = await (await holder('server')).check();
  assert.equal(Self.Etcd, '127.0.0.1:4650');
  assert.match(Obstacle, /On that server: no etcd/);
  const ofClient = await (await holder('client')).check();
  assert.deepEqual([ofClient.Self.RPC, ofClient.Self.Etcd, ofClient.Obstacle], [server.address, '', '']);
  const stranger = await holder('server', 'wrong');
  for (let count = 0; count < 10; count++) await assert.rejects(stranger.check(), /token is not valid/);
  await assert.rejects(stranger.check(), /too many attempts/);
});

test('only a joining machine changes the address, to the one that it called, until another machine has joined', async (t) => {
  const { holder, advertised } = await setUp(t, '127.0.0.2');
  const joiner = await holder('server');
  const client = await holder('client');
  await assert.rejects((await holder('server', 'wrong')).advertise('127.0.0.1'), /token is not valid/);
  await assert.rejects(client.advertise('192.0.2.1'), /keeps its address/);
  await joiner.advertise('127.0.0.1');
  await client.claim();
  await assert.rejects(joiner.advertise('127.0.0.1'), /keeps its address/);
  assert.deepEqual(advertised, ['127.0.0.1']);
});

test('a joining server may name an address in front of a NAT, if other machines can use that', async (t) => {
  const { holder, advertised } = await setUp(t);
  const joiner = await holder('server');
  for (const address of ['127.0.0.9', '::1', '::ffff:127.0.0.9', '0.0.0.0', '::', 'fe80::1', 'localhost', ''])
    await assert.rejects(joiner.advertise(address), /keeps its address/, address);
  await joiner.advertise('192.0.2.1');
  assert.deepEqual(advertised, ['192.0.2.1']);
});

test('one server has the turn to join, also while it starts', async (t) => {
  const { holder } = await setUp(t);
  await assert.rejects((await holder('client')).turn('c'), /needs the join token of a server/);
  const first = await holder('server');
  const second = await holder('server');
  assert.deepEqual([await first.turn('a'), await second.turn('b'), await first.turn('a')], ['', 'a', '']);

  await first.claim();
  assert.equal(await second.turn('b'), 'node-a');
  assert.equal(await second.turn('node-a'), '', 'a machine does not wait for its own failed attempt');
});
