// SPDX-License-Identifier: MPL-2.0
// Tests the CA across restarts, snapshots and rotations.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { appendFile, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  make,
  Pki_Bundle,
  Pki_IssueCli,
  Pki_Renew,
  Pki_Revoke,
  Pki_Rotate,
  Pki_Status,
  Status_Leader,
} from '@serai/api';
import { type Clock, must, Secret, systemClock, systemRandom } from '#base';
import {
  createIntermediate,
  createRoot,
  issuerFromPem,
  keyPem,
  parseJoinToken,
  peerIdentity,
  signCertificate,
} from '#pki';
import { readArchive, writeArchive } from '#state';
import { mockNode, PkiServer, TestMachine, until } from '#testing';

const leader = make(Status_Leader.request, { Region: 'global' });
const sources = { clock: systemClock, random: systemRandom };
const caNames = { clusterId: 'elsewhere', region: 'global' };

async function joined(t: TestContext, server: PkiServer): Promise<TestMachine> {
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  return machine;
}

async function renew(t: TestContext, server: PkiServer, machine: TestMachine): Promise<void> {
  const { rpc } = machine.connect(t, server);
  const args = make(Pki_Renew.request, { Region: 'global', RequestPEM: await machine.request() });
  const { Issued } = await rpc.call(Pki_Renew, args);
  machine.issued = Issued ?? undefined;
}

/** Waits until the server itself has a certificate from the active root. */
async function settled(server: PkiServer): Promise<void> {
  await until(async () => {
    const { ActiveRootID } = must((await server.call(Pki_Bundle)).Bundle, 'bundle');
    return must(server.server.context.pki, 'pki').servedRoot?.ID === ActiveRootID;
  }, 'the server renews');
}

test('a restart loads the same CA and uses the same certificate', async (t) => {
  const first = await PkiServer.start(t);
  const before = await first.call(Pki_Status);
  const serial = first.tls.current?.material.identity.serial;
  const machine = await joined(t, first);
  const { engine, directory } = first;
  const copy = await restarted(t, { engine, directory });
  assert.equal(copy.tls.current?.material.identity.serial, serial);
  assert.equal((await copy.call(Pki_Status)).ClusterID, before.ClusterID);
  await machine.connect(t, copy).rpc.call(Status_Leader, leader);
  for (const name of ['sealing.key', 'key.pem', 'certificate.pem', 'ca.pem']) {
    assert.equal((await stat(join(directory, 'pki', name))).mode & 0o777, 0o600, name);
  }
  assert.equal((await stat(join(directory, 'pki'))).mode & 0o777, 0o700);
});

/** Starts another server with the state that the first one stored. */
async function restarted(t: TestContext, of: Pick<PkiServer, 'engine' | 'directory'>): Promise<PkiServer> {
  const { MemoryEngine } = await import('#engine');
  const engine = new MemoryEngine();
  await engine.restore(of.engine.snapshot());
  return await PkiServer.start(t, { engine, directory: of.directory });
}

test('the CA cannot be loaded without its sealing key, and the error explains the fix', async (t) => {
  const first = await PkiServer.start(t);
  const file = join(first.directory, 'pki', 'sealing.key');
  const key = await readFile(file, 'utf8');
  await rm(file);
  await assert.rejects(restarted(t, first), /sealing\.key" is missing.*restore the file from a backup/);
  await writeFile(file, `${Buffer.alloc(32, 7).toString('base64')}\n`);
  await assert.rejects(restarted(t, first), /sealed with another sealing key/);
  await writeFile(file, 'garbage');
  await assert.rejects(restarted(t, first), /does not hold 32 bytes/);
  await writeFile(file, key);
  await restarted(t, first);
});

test('a snapshot contains no private key or token secret', async (t) => {
  const server = await PkiServer.start(t);
  const token = await server.token();
  await server.call(Pki_Rotate, { Request: true });
  const chunks: Buffer[] = [];
  for await (const chunk of server.engine.snapshot()) chunks.push(Buffer.from(chunk as Uint8Array));
  const bytes = Buffer.concat(chunks).toString('latin1');
  assert.match(bytes, /serai-sealed-2/, 'the keys are in it, sealed');
  assert.doesNotMatch(bytes, /PRIVATE KEY/);
  assert.ok(!bytes.includes(parseJoinToken(token).secret.reveal()));
  const sealing = await readFile(join(server.directory, 'pki', 'sealing.key'), 'utf8');
  assert.ok(!bytes.includes(sealing.trim()));
  const status = JSON.stringify(await server.call(Pki_Status));
  assert.doesNotMatch(status, /serai-sealed/, 'nobody is shown a sealed key either');
});

test('old and new certificates work during overlapping rotations, and old ones are rejected afterward', async (t) => {
  const server = await PkiServer.start(t);
  const old = await joined(t, server);
  const { ActiveRootID: second } = await server.call(Pki_Rotate);
  await settled(server);
  await old.connect(t, server).rpc.call(Status_Leader, leader);
  const middle = await joined(t, server);
  const { ActiveRootID: third } = await server.call(Pki_Rotate);
  assert.notEqual(second, third);
  await settled(server);
  // Each client trusts only the CAs that it received with its certificate.
  await old.connect(t, server).rpc.call(Status_Leader, leader);
  await middle.connect(t, server).rpc.call(Status_Leader, leader);
  await assert.rejects(server.call(Pki_Rotate, { Finish: true }), /2 still have certificates of an old root/);
  await renew(t, server, middle);
  await server.call(Pki_Rotate, { Finish: true, Force: true });
  await settled(server);
  await middle.connect(t, server).rpc.call(Status_Leader, leader);
  await until(() => server.tls.current?.material.cas.length === 1, 'the old root is gone');
  await assert.rejects(old.connect(t, server).rpc.call(Status_Leader, leader));
  await assert.rejects(server.call(Pki_Rotate, { Finish: true }), /no rotation is in progress/);
});

test('the CA rotates to a supplied root, a supplied intermediate and an externally signed intermediate', async (t) => {
  const server = await PkiServer.start(t);
  const machine = await joined(t, server);
  const root = await createRoot(caNames, sources);
  const rooted = await server.call(Pki_Rotate, {
    CertificatePEM: root.certificatePem,
    KeyPEM: keyPem(root.key).reveal(),
  });
  await settled(server);
  await renew(t, server, machine);
  const top = await createRoot(caNames, sources);
  const below = await createIntermediate(top, caNames, sources);
  const brought = await server.call(Pki_Rotate, {
    CertificatePEM: below.certificatePem + top.certificatePem,
    KeyPEM: keyPem(below.key).reveal(),
  });
  assert.notEqual(rooted.ActiveRootID, brought.ActiveRootID);
  await settled(server);
  await renew(t, server, machine);
  assert.ok(chainLeadsTo(machine, top.certificatePem));

  const { RequestPEM } = await server.call(Pki_Rotate, { Request: true });
  const { requestedKey } = await import('#pki');
  const outside = await createRoot(caNames, sources);
  const nowMs = systemClock.nowMs();
  const signed = await signCertificate(
    {
      subject: { commonName: 'signed elsewhere' },
      publicKey: await requestedKey(RequestPEM),
      notBeforeMs: nowMs - 60_000,
      notAfterMs: nowMs + 86_400_000,
      ca: { pathLength: 0 },
    },
    outside,
    sources,
  );
  await assert.rejects(
    server.call(Pki_Rotate, { CertificatePEM: below.certificatePem + top.certificatePem }),
    /does not match the key of the pending request/,
  );
  // Without its root, the intermediate itself is the trust anchor, even after the old roots are removed.
  await server.call(Pki_Rotate, { CertificatePEM: signed });
  await settled(server);
  const fresh = await joined(t, server);
  assert.ok(chainLeadsTo(fresh, outside.certificatePem));
  await server.call(Pki_Rotate, { Finish: true, Force: true });
  await until(() => server.tls.current?.material.cas.length === 1, 'the old roots are gone');
  await fresh.connect(t, server).rpc.call(Status_Leader, leader);
});

function chainLeadsTo(machine: TestMachine, rootPem: string): boolean {
  const root = new X509Certificate(rootPem);
  const all = (machine.issued?.CertificatePEM ?? '').split(/(?<=-----END CERTIFICATE-----\n)/);
  return all.some((each) => each.trim() !== '' && new X509Certificate(each).verify(root.publicKey));
}

test('a CA that is unsuitable for this cluster is rejected before anything changes', async (t) => {
  const server = await PkiServer.start(t);
  const before = (await server.call(Pki_Bundle)).Bundle?.ActiveRootID;
  const root = await createRoot(caNames, sources);
  const other = await createRoot(caNames, sources);
  const KeyPEM = keyPem(root.key).reveal();
  const nowMs = systemClock.nowMs();
  const template = { subject: { commonName: 'x' }, publicKey: root.key, notBeforeMs: nowMs - 60_000 };
  const make = (more: object): Promise<string> =>
    signCertificate({ ...template, notAfterMs: nowMs + 60_000, ...more }, { selfKey: root.key }, sources);
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ['x', KeyPEM, /certificate/],
    [other.certificatePem, KeyPEM, /key does not belong/],
    [root.certificatePem, 'x', /key can not be read/],
    [await make({}), KeyPEM, /is not a CA/],
    [await make({ ca: {}, notAfterMs: nowMs - 1_000 }), KeyPEM, /expired/],
    [await make({ ca: { permittedDns: ['example.com'] } }), KeyPEM, /may sign only for example\.com/],
    [root.certificatePem + other.certificatePem, KeyPEM, /is not a valid chain/],
  ];
  for (const [CertificatePEM, key, expected] of cases) {
    await assert.rejects(server.call(Pki_Rotate, { CertificatePEM, KeyPEM: key }), expected);
  }
  assert.equal((await server.call(Pki_Bundle)).Bundle?.ActiveRootID, before);
  assert.ok(issuerFromPem(root.certificatePem, new Secret(KeyPEM)));
});

test('a revoked node is marked down immediately, so that its allocations are rescheduled', async (t) => {
  const server = await PkiServer.start(t);
  const machine = await joined(t, server);
  await server.server.context.writes.write('register node', (tx) =>
    tx.put('nodes', mockNode({ ID: machine.id, Status: 'ready' })),
  );
  await server.call(Pki_Revoke, { NodeID: machine.id });
  assert.equal(server.server.context.store.snapshot().node(machine.id)?.Status, 'down');
});

test('CLI certificates carry only their label and have a bounded TTL', async (t) => {
  const server = await PkiServer.start(t);
  const machine = new TestMachine();
  const RequestPEM = await machine.request('server.global.nomad');
  const { Issued } = await server.call(Pki_IssueCli, { RequestPEM, Label: 'alice' });
  const peer = peerIdentity(new X509Certificate(Issued?.CertificatePEM ?? ''));
  assert.deepEqual(peer.names, ['cli.global.nomad', 'localhost']);
  assert.deepEqual([peer.certified?.role, peer.certified?.holder], ['cli', 'alice']);
  for (const args of [
    { Label: '', RequestPEM },
    { Label: 'a/b', RequestPEM },
    { Label: 'x', RequestPEM, TTL: 31 * 86_400e9 },
    { Label: 'x', RequestPEM: 'x' },
  ]) {
    await assert.rejects(server.call(Pki_IssueCli, args), /label|TTL|request/);
  }
  await server.call(Pki_Revoke, { Holder: 'cli/alice' });
  await assert.rejects(server.call(Pki_IssueCli, { RequestPEM, Label: 'alice' }), /was revoked/);
});

test('a blocking query on the trust bundle wakes when trust changes, not when certificates are issued', async (t) => {
  const server = await PkiServer.start(t);
  const { Index } = await server.call(Pki_Bundle);
  let woken = 0;
  const waiting = server.call(Pki_Bundle, { MinQueryIndex: Index, MaxQueryTime: 60e9 }).then((reply) => {
    woken += 1;
    return reply;
  });
  const machine = await joined(t, server);
  assert.equal(woken, 0);
  await server.call(Pki_Revoke, { Serial: machine.issued?.Serial ?? '' });
  assert.deepEqual((await waiting).Bundle?.RevokedSerials, [machine.issued?.Serial]);
});

test("the server's own certificate is renewed while it runs", async (t) => {
  const server = await PkiServer.start(t, { pki: { leafLifetimeMs: 3_000 } });
  const serial = server.tls.current?.material.identity.serial;
  await until(() => server.tls.current?.material.identity.serial !== serial, 'it is renewed');
});

test('certificates signed while the clock was two years ahead are reissued once it is corrected', async (t) => {
  let aheadMs = 0;
  const nowMs = (): number => systemClock.nowMs() + aheadMs;
  const nowIso = (): string => new Date(nowMs()).toISOString();
  const clock: Clock = Object.assign(Object.create(systemClock), { nowMs, nowIso });
  const server = await PkiServer.start(t, { clock });
  const pki = must(server.server.context.pki, 'pki');
  const isValid = (): boolean => {
    const { notBeforeMs = 0, notAfterMs = 0 } = server.tls.current?.material.identity ?? {};
    return notBeforeMs <= nowMs() && nowMs() < notAfterMs;
  };
  for (const days of [730, 0]) {
    aheadMs = days * 86_400_000;
    assert.ok(!isValid());
    await pki.tidy();
    await until(isValid, 'the server has a certificate of this time');
  }
  const machine = await joined(t, server);
  await machine.connect(t, server).rpc.call(Status_Leader, leader);
  aheadMs = -730 * 86_400_000;
  await assert.rejects(joined(t, server), /this machine's clock says .* compare the clocks/);
});

test("machines can join immediately after a lost cluster's state is restored", async (t) => {
  const lost = await PkiServer.start(t);
  const next = await PkiServer.start(t);
  const sealingKey = (server: PkiServer): string => join(server.directory, 'pki', 'sealing.key');
  await appendFile(sealingKey(next), `\n${await readFile(sealingKey(lost), 'utf8')}`);
  const { body } = await writeArchive(lost.server.context);
  await readArchive(next.server.context, Readable.from([await buffer(body)]));
  const clusterId = must(lost.server.context.pki, 'pki').clusterId;
  const own = () => next.tls.current?.material.identity.certified;
  await until(() => own()?.clusterId === clusterId, 'the server has a certificate of the restored CA');
  const { rpc } = (await joined(t, next)).connect(t, next);
  assert.equal(await rpc.call(Status_Leader, leader), next.address);
});
