// SPDX-License-Identifier: MPL-2.0
// Tests the join channel over real TLS: which callers get a certificate for a token.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import {
  Join_Claim,
  make,
  Pki_Bundle,
  Pki_ListJoinTokens,
  Pki_Renew,
  Pki_Revoke,
  Status_Leader,
} from '@serai/api';
import { systemClock } from '#base';
import { parseJoinToken, peerIdentity, signKeyProof } from '#pki';
import { maxJoinFailures } from '#rpc';
import { PkiServer, TestMachine } from '#testing';

const leader = make(Status_Leader.request, { Region: 'global' });

test('a token gets one machine a certificate with which it can make RPC calls', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token();
  const machine = new TestMachine();
  const reply = await machine.claim(t, server, { token });
  assert.equal(reply.Region, 'global');
  assert.deepEqual(reply.Servers, [server.address]);
  const peer = peerIdentity(new X509Certificate(reply.Issued?.CertificatePEM ?? ''));
  assert.equal(peer.certified?.holder, machine.id);
  assert.deepEqual(peer.names, ['client.global.nomad', 'localhost']);
  const { rpc } = machine.connect(t, server);
  assert.equal(await rpc.call(Status_Leader, leader), server.address);
  await assert.rejects(
    new TestMachine().claim(t, server, { token }),
    /unknown, expired or used up/,
    'used up',
  );
  assert.match(server.lines.join('\n'), /join token used.*node-a/);
  assert.equal(server.lines.join('\n').includes(parseJoinToken(token).secret.reveal()), false);
});

test('renewal keeps the names, regardless of the request', async (t) => {
  const server = await PkiServer.start(t);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  const { rpc } = machine.connect(t, server);
  const reply = await rpc.call(
    Pki_Renew,
    make(Pki_Renew.request, {
      Region: 'global',
      RequestPEM: await machine.request('server.global.nomad'),
    }),
  );
  const peer = peerIdentity(new X509Certificate(reply.Issued?.CertificatePEM ?? ''));
  assert.deepEqual(peer.names, ['client.global.nomad', 'localhost']);
  assert.equal(peer.certified?.holder, machine.id);
  const bundle = await rpc.call(Pki_Bundle, make(Pki_Bundle.request, { Region: 'global' }));
  assert.equal(bundle.Bundle?.CAPEM, reply.Issued?.Bundle?.CAPEM);
});

test('every invalid token gets the same response, and the log records the cause', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token({ Uses: 5 });
  const short = await server.token({ TTL: 1e9 });
  const right = parseJoinToken(token);
  const other = parseJoinToken(await server.token());
  const machine = new TestMachine();
  const attempts: readonly (readonly [string, string])[] = [
    [token.replace(right.secret.reveal(), other.secret.reveal()), 'wrong secret'],
    [token.replace(right.id, 'aaaaaaaaaaaaa'), 'unknown token'],
    [short, 'expired token'],
  ];
  await systemClock.sleep(1_050);
  for (const [text, reason] of attempts) {
    await assert.rejects(machine.claim(t, server, { token: text }), {
      message: /the join token is not valid: it is unknown, expired or used up/,
      reasonCode: 'join-token-invalid',
    });
    assert.match(server.lines.join('\n'), new RegExp(`join token refused.*${reason}`));
  }
  const { Tokens } = await server.call(Pki_ListJoinTokens);
  assert.equal(Tokens?.find(({ ID }) => ID === right.id)?.UsesLeft, 5, 'no use was taken');
});

test('a server from another CA never receives the secret', async (t) => {
  const real = await PkiServer.start(t);
  const fake = await PkiServer.start(t);
  const token = await real.token();
  await assert.rejects(
    new TestMachine().claim(t, fake, { token }),
    /does not belong to the CA that the join token pins.*Nothing secret was sent/s,
  );
  const { id, secret } = parseJoinToken(token);
  const seen = fake.lines.join('\n');
  assert.ok(!seen.includes(id) && !seen.includes(secret.reveal()), 'not even the id arrived');
  assert.equal((await real.call(Pki_ListJoinTokens)).Tokens?.length, 1);
});

test('a token is valid only for its node names and node pool', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token({ NodeName: 'web-*', NodePool: 'gpu' });
  const claim = (args: object): Promise<unknown> => new TestMachine().claim(t, server, { token, args });
  await assert.rejects(claim({ NodeName: 'db-1' }), /for nodes named web-\*, not db-1/);
  await assert.rejects(claim({ NodeName: 'web-1', NodePool: 'other' }), /node pool gpu, not other/);
  await assert.rejects(claim({ NodeName: 'web-1', Holder: 'me' }), /not a UUID/);
  await claim({ NodeName: 'web-1' });
});

test("a machine cannot claim another machine's ID or request a role name as a DNS name", async (t) => {
  const server = await PkiServer.start(t);
  const first = new TestMachine();
  await first.claim(t, server, { token: await server.token() });
  const thief = new TestMachine(first.id);
  await assert.rejects(thief.claim(t, server, { token: await server.token() }), /with another key/);
  for (const name of ['server.global.nomad', 'SERVER.GLOBAL.NOMAD', '*.example.com', 'a..b', '']) {
    await assert.rejects(
      new TestMachine().claim(t, server, { token: await server.token(), args: { DNSNames: [name] } }),
      /cannot be requested|is not a valid DNS name/,
      name,
    );
  }
  // The same machine may retry, as it would after a lost response.
  await first.claim(t, server, { token: await server.token() });
});

test('a name that belongs to one certificate holder is not issued to another', async (t) => {
  const server = await PkiServer.start(t, {
    pki: { dnsNames: ['api.example.com'], ipAddresses: ['192.0.2.1'] },
  });
  const machine = new TestMachine();
  const args = { DNSNames: ['api.example.com', 'mine.example.com'], IPAddresses: ['192.0.2.1', '192.0.2.2'] };
  const { Issued } = await machine.claim(t, server, { token: await server.token(), args });
  const names = new X509Certificate(Issued?.CertificatePEM ?? '').subjectAltName ?? '';
  assert.match(names, /mine\.example\.com/);
  assert.match(names, /192\.0\.2\.2/);
  assert.doesNotMatch(names, /api\.example\.com|192\.0\.2\.1\b/);
});

test('a new server can reuse the name and address of a departed server that is still in the state', async (t) => {
  const taken = { dnsNames: ['s1.example.com'], ipAddresses: ['192.0.2.1'] };
  const server = await PkiServer.start(t, { pki: taken });
  const args = { DNSNames: taken.dnsNames, IPAddresses: taken.ipAddresses };
  const { Issued } = await new TestMachine().claim(t, server, {
    token: await server.token({ Role: 'server' }),
    args,
  });
  const names = new X509Certificate(Issued?.CertificatePEM ?? '').subjectAltName ?? '';
  assert.match(names, /s1\.example\.com.*192\.0\.2\.1\b/);
});

test('failed token attempts are limited, on one connection or across many', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token();
  const right = parseJoinToken(token);
  const channel = await server.channel(t, right.pin);
  const guess = (): Promise<unknown> =>
    channel.call(
      Join_Claim,
      make(Join_Claim.request, { TokenID: right.id, Secret: 'a'.repeat(26), Holder: right.id }),
    );
  for (let i = 0; i < maxJoinFailures; i++) await assert.rejects(guess(), /not valid/);
  await assert.rejects(guess(), /too many attempts/);
  await assert.rejects(new TestMachine().claim(t, server, { token }), /closed the connection|too many/);
});

test('the join channel serves only join methods, and regular connections do not serve them', async (t) => {
  const server = await PkiServer.start(t);
  const { pin } = parseJoinToken(await server.token());
  const channel = await server.channel(t, pin);
  await assert.rejects(channel.call(Status_Leader, leader), /can't find/);
  const bundle = make(Pki_Bundle.request, { Region: 'global' });
  await assert.rejects(channel.call(Pki_Bundle, bundle), /can't find/);
  const renewal = make(Pki_Renew.request, { Region: 'global' });
  await assert.rejects(channel.call(Pki_Renew, renewal), /can't find/);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  const { rpc } = machine.connect(t, server);
  await assert.rejects(rpc.call(Join_Claim, make(Join_Claim.request, {})), /can't find/);
});

test('a machine that was offline rejoins with a proof of its key that is bound to its connection', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token();
  const { pin } = parseJoinToken(token);
  const machine = new TestMachine();
  await machine.claim(t, server, { token });
  const before = machine.issued?.Serial;
  await machine.rejoin(t, server, { pin });
  assert.notEqual(machine.issued?.Serial, before);
  await machine.connect(t, server).rpc.call(Status_Leader, leader);

  const elsewhere = await server.channel(t, pin);
  const proof = signKeyProof(machine.key, machine.id, elsewhere.binding);
  await assert.rejects(machine.rejoin(t, server, { pin, Proof: proof }), /could not prove/, 'replayed');
  const other = new TestMachine(machine.id);
  await assert.rejects(other.rejoin(t, server, { pin }), /could not prove/, 'another key');
  await assert.rejects(new TestMachine().rejoin(t, server, { pin }), /could not prove/, 'never here');
  await assert.rejects(machine.rejoin(t, server, { pin, Role: 'server' }), /could not prove/, 'as a server');
});

test('a revoked certificate holder cannot make calls, renew, rejoin or join again', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token({ Uses: 3 });
  const machine = new TestMachine();
  await machine.claim(t, server, { token });
  const { rpc, store } = machine.connect(t, server);
  await rpc.call(Status_Leader, leader);
  const [session] = store.sessions.list();
  assert.ok(server.tls.sessions.count > 0 && session);
  await server.call(Pki_Revoke, { Holder: `client/${machine.id}`, Reason: 'test' });
  const open = server.tls.sessions.list().filter(({ peer }) => peer?.certified?.holder === machine.id);
  assert.deepEqual(open, [], 'its connections are closed');
  await assert.rejects(rpc.call(Status_Leader, leader));
  const RequestPEM = await machine.request();
  await assert.rejects(rpc.call(Pki_Renew, make(Pki_Renew.request, { Region: 'global', RequestPEM })));
  await assert.rejects(machine.rejoin(t, server, { pin: parseJoinToken(token).pin }), /was revoked/);
  await assert.rejects(machine.claim(t, server, { token }), /was revoked/);
  const { Bundle } = await server.call(Pki_Bundle);
  assert.deepEqual(Bundle?.RevokedHolders, [`client/${machine.id}`]);
  assert.match(server.lines.join('\n'), /rpc connection refused.*was revoked/);
});

test('a revoked server is removed from the storage cluster, whose certificates are valid for years', async (t) => {
  const removed: string[] = [];
  const remove = async (id: string): Promise<boolean> => removed.push(id) > 0;
  const server = await PkiServer.start(t, {
    stateMembers: { list: async () => [], add: async () => [], remove },
  });
  const byName = new TestMachine();
  const bySerial = new TestMachine();
  const node = new TestMachine();
  for (const machine of [byName, bySerial]) {
    await machine.claim(t, server, { token: await server.token({ Role: 'server' }) });
  }
  await node.claim(t, server, { token: await server.token() });
  await server.call(Pki_Revoke, { Holder: `client/${node.id}` });
  assert.deepEqual(removed, []);
  await server.call(Pki_Revoke, { Holder: `server/${byName.id}` });
  await server.call(Pki_Revoke, { Serial: bySerial.issued?.Serial ?? '' });
  assert.deepEqual(removed, [byName.id, bySerial.id]);
});

test('revoking a certificate also revokes its key, but the holder can join again with a new one', async (t) => {
  const server = await PkiServer.start(t);
  const machine = new TestMachine();
  const token = await server.token();
  await machine.claim(t, server, { token });
  await server.call(Pki_Revoke, { Serial: machine.issued?.Serial ?? '' });
  await assert.rejects(machine.connect(t, server).rpc.call(Status_Leader, leader));
  await assert.rejects(machine.rejoin(t, server, { pin: parseJoinToken(token).pin }), /could not prove/);
  const again = new TestMachine(machine.id);
  await again.claim(t, server, { token: await server.token() });
  await again.connect(t, server).rpc.call(Status_Leader, leader);
});
