// SPDX-License-Identifier: MPL-2.0
// Tests the tunnel for etcd peer traffic between agents, which only servers may use.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { nullLogger, nullMetrics, Secret, systemClock, systemRandom } from '#base';
import { EtcdEngine, etcdPeerSocket, ManagedEtcd, tunneledUrl } from '#engine';
import { TlsStore } from '#pki';
import { freePorts, strictTls, TestCa, type TestCertificateOptions, until } from '#testing';
import { EtcdPeerTunnel } from '../../../src/storage/peer-tunnel.ts';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
/** The TLS settings for RPC don't apply to the tunnel. */
const lax = { ...strictTls, verifyServerHostname: false };

async function side(
  t: TestContext,
  { from = ca, ...options }: TestCertificateOptions & { from?: TestCa } = {},
) {
  const directory = mkdtempSync(join(tmpdir(), 'carrier-'));
  const log = nullLogger;
  const tls = new TlsStore(await from.setup(options, lax), { clock: systemClock, log });
  const carrier = new EtcdPeerTunnel('global', { tls, clock: systemClock, log });
  t.after(async () => {
    await carrier.stop();
    for (const path of [directory, `${directory}.version`]) rmSync(path, { recursive: true, force: true });
  });
  return { directory, carrier };
}

/** Starts a fake etcd that responds with what it received. */
async function etcdIn(t: TestContext, directory: string) {
  const heard: string[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (chunk) => {
      heard.push(chunk.toString());
      socket.end(`heard ${chunk}`);
    });
  });
  await new Promise<void>((resolve) => server.listen(join(directory, etcdPeerSocket), resolve));
  t.after(() => server.close());
  return heard;
}

async function say(path: string, words: string): Promise<string> {
  const socket = connect(path);
  socket.on('error', () => {});
  socket.write(words);
  return await text(socket).catch(() => '');
}

async function listening(t: TestContext, options: Parameters<typeof side>[1] = {}) {
  const { directory, carrier } = await side(t, options);
  const heard = await etcdIn(t, directory);
  const [port = 0] = await freePorts(1);
  await carrier.carry({ directory, listenUrl: `https://127.0.0.1:${port}`, others: [] });
  return { address: `127.0.0.1:${port}`, heard };
}

test('two etcd members communicate through agents whose certificates name only a role', async (t) => {
  const { address } = await listening(t);
  const { directory, carrier } = await side(t);
  const others = [address];
  await carrier.carry({ directory, listenUrl: undefined, others });
  assert.equal(await say(join(directory, address), 'hello'), 'heard hello');
  await carrier.carry({ directory, listenUrl: undefined, others: [] });
  await until(async () => (await say(join(directory, address), 'again')) === '', 'a member that went');
});

/** Starts a real etcd with its agent's certificate, which does not match its address. */
async function realEtcd(t: TestContext, name: string) {
  const { directory, carrier } = await side(t);
  const [port = 0] = await freePorts(1);
  const listenUrl = `https://127.0.0.2:${port}`;
  const peerUrl = tunneledUrl(listenUrl);
  const { certificatePem, keyPem } = await ca.issue();
  const certificate = { caPem: ca.issuer.certificatePem, certificatePem, keyPem: new Secret(keyPem) };
  const shared = { clock: systemClock, random: systemRandom, log: nullLogger };
  const managed = new ManagedEtcd(
    {
      binary: 'etcd',
      directory,
      name,
      peerUrl,
      listenUrl,
      peerName: 'server.global.nomad',
      quotaBytes: 1024 ** 3,
      outlivesAgent: false,
    },
    {
      ...shared,
      metrics: nullMetrics,
      certificate: () => certificate,
      tunnelPeers: (peers) => carrier.carry(peers),
    },
  );
  t.after(() => managed.stop());
  const engine = async (): Promise<EtcdEngine> => {
    const opened = new EtcdEngine({ endpoints: [managed.endpoint], prefix: 'serai/global/' }, shared);
    t.after(() => opened.close());
    await opened.open();
    return opened;
  };
  return { name, peerUrl, managed, engine };
}

test('a second etcd member joins the first through the agents, and both accept writes', {
  skip: withoutEtcd,
}, async (t) => {
  const a = await realEtcd(t, 'a');
  const b = await realEtcd(t, 'b');
  await a.managed.start({ kind: 'alone' });
  const first = await a.engine();
  assert.equal(await first.commit({ expect: 0, index: 1, changes: [] }), 'committed');
  await b.managed.start({ kind: 'join', members: await a.managed.addMember(b) });
  const second = await b.engine();
  assert.equal(await second.commit({ expect: 1, index: 2, changes: [] }), 'committed');
  assert.equal(await first.committedIndex(), 2);
});

const strangers: readonly (readonly [string, Parameters<typeof side>[1]])[] = [
  ['a client of the region', { role: 'client' }],
  ['a server of another region', { region: 'eu' }],
  ['a server of another CA', { from: otherCa }],
];

for (const [who, options] of strangers)
  test(`${who} can neither reach nor impersonate an etcd peer`, async (t) => {
    const server = await listening(t);
    const stranger = await side(t, options);
    await stranger.carrier.carry({
      directory: stranger.directory,
      listenUrl: undefined,
      others: [server.address],
    });
    assert.equal(await say(join(stranger.directory, server.address), 'hello'), '');
    const pretender = await listening(t, options);
    const own = await side(t);
    await own.carrier.carry({ directory: own.directory, listenUrl: undefined, others: [pretender.address] });
    assert.equal(await say(join(own.directory, pretender.address), 'hello'), '');
    assert.deepEqual([...server.heard, ...pretender.heard], []);
  });
