// SPDX-License-Identifier: MPL-2.0
// Tests an etcd that the agent starts and manages: standalone without a network port, then with peers over TLS.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { mkdtemp, rm, stat, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { MetricsRegistry, nullLogger, Secret, systemClock, systemRandom } from '#base';
import {
  EtcdEngine,
  ManagedEtcd,
  type PeerCertificate,
  readEtcdMembership,
  recordLostMembership,
} from '#engine';
import { TestCa } from '#testing';
import { startTicksOf } from '../../../src/engine/etcd/managed/process-start.ts';
import { freePorts, withoutEtcd } from '../../fixtures/engine/test-etcd.ts';

const put = (key: string, text: string) => ({ key, value: Buffer.from(text) });

class TestServer {
  readonly name: string;
  readonly peerUrl: string;
  readonly directory: string;
  certificate: PeerCertificate | undefined;
  binary = 'etcd';
  readonly metrics = new MetricsRegistry({ nowMs: () => systemClock.nowMs() });
  managed: ManagedEtcd;

  constructor(name: string, place: { port: number; root: string; certificate?: PeerCertificate }) {
    this.name = name;
    this.peerUrl = `https://127.0.0.1:${place.port}`;
    this.directory = join(place.root, name);
    this.certificate = place.certificate;
    this.managed = this.again();
  }

  /** Simulates an agent restart in the same directory. */
  again(onRemoved?: () => void): ManagedEtcd {
    const { name, peerUrl, directory, binary, metrics } = this;
    this.managed = new ManagedEtcd(
      {
        binary,
        directory,
        name,
        peerUrl,
        listenUrl: peerUrl,
        peerName: 'server.global.nomad',
        quotaBytes: 1024 ** 3,
        outlivesAgent: true,
      },
      {
        clock: systemClock,
        random: systemRandom,
        log: nullLogger,
        metrics,
        certificate: () => this.certificate,
        onRemoved,
      },
    );
    return this.managed;
  }

  async engine(t: TestContext): Promise<EtcdEngine> {
    const engine = new EtcdEngine(
      { endpoints: [this.managed.endpoint], prefix: 'serai/global/' },
      { clock: systemClock, random: systemRandom, log: nullLogger },
    );
    t.after(() => engine.close());
    await engine.open();
    return engine;
  }

  pid(): number {
    return JSON.parse(readFileSync(join(this.directory, 'process.json'), 'utf8')).pid;
  }
}

async function servers(t: TestContext, certificates: readonly PeerCertificate[]): Promise<TestServer[]> {
  const root = await mkdtemp(`${tmpdir()}/serai-managed-`);
  const ports = await freePorts(Math.max(1, certificates.length));
  const all = ports.map((port, at) => {
    const certificate = certificates[at];
    return new TestServer(`server-${at + 1}`, { port, root, ...(certificate ? { certificate } : {}) });
  });
  t.after(async () => {
    await Promise.all(all.map(({ managed }) => managed.stop()));
    await rm(root, { recursive: true, force: true, maxRetries: 10 });
  });
  return all;
}

async function certificateOf(ca: TestCa, role: 'server' | 'client' = 'server'): Promise<PeerCertificate> {
  const { certificatePem, keyPem } = await ca.issue({ role });
  return { caPem: ca.issuer.certificatePem, certificatePem, keyPem: new Secret(keyPem) };
}

/** Returns the TCP ports that the process listens on. */
function listening(pid: number): string[] {
  const sockets = readdirSync(`/proc/${pid}/fd`).map((fd) => {
    try {
      return /^socket:\[(\d+)\]$/.exec(readlinkSync(`/proc/${pid}/fd/${fd}`))?.[1];
    } catch {
      return undefined;
    }
  });
  const rows = ['tcp', 'tcp6'].flatMap((kind) =>
    readFileSync(`/proc/${pid}/net/${kind}`, 'latin1').split('\n'),
  );
  return rows.filter((row) => row.includes(' 0A ') && sockets.includes(row.trim().split(/\s+/)[9]));
}

describe('managed etcd', { skip: withoutEtcd }, () => {
  test('a single member opens no port, restarts after a crash, is adopted by the next agent, and stops cleanly', async (t) => {
    const [server] = (await servers(t, [])) as [TestServer];
    await server.managed.start({ kind: 'alone' });
    const engine = await server.engine(t);
    assert.deepEqual(listening(server.pid()), []);
    assert.equal((await stat(server.directory)).mode & 0o777, 0o700);
    assert.equal(await engine.commit({ expect: 0, index: 1, changes: [put('a', '1')] }), 'committed');

    const first = server.pid();
    process.kill(first, 'SIGKILL');
    assert.equal(await engine.commit({ expect: 1, index: 2, changes: [put('a', '2')] }), 'committed');
    const second = server.pid();
    assert.notEqual(second, first);

    const old = server.managed;
    const next = server.again();
    try {
      await next.start({ kind: 'alone' });
      assert.equal(server.pid(), second, 'still the same process');
      assert.equal(await engine.committedIndex(), 2);
      await next.stop();
      // It stays a zombie until this process, its parent, has reaped it.
      assert.equal(startTicksOf(second), undefined);
    } finally {
      await old.stop();
    }
  });

  test('starting etcd is retried until it succeeds', async (t) => {
    const [server] = (await servers(t, [])) as [TestServer];
    server.binary = `${server.directory}-program`;
    const program = execFileSync('/bin/sh', ['-c', 'command -v etcd'], { encoding: 'utf8' }).trim();
    await symlink(program, server.binary);
    await server.again().start({ kind: 'alone' });
    const engine = await server.engine(t);
    assert.equal(await engine.commit({ expect: 0, index: 1, changes: [put('a', '1')] }), 'committed');

    await rm(server.binary);
    process.kill(server.pid(), 'SIGKILL');
    const restarts = () =>
      server.metrics.totals().counters.find(({ name }) => name === 'serai.state.etcd_restarts')?.count ?? 0;
    while (restarts() < 2) await systemClock.sleep(20, t.signal);
    await symlink(program, server.binary);
    assert.equal(await engine.commit({ expect: 1, index: 2, changes: [put('a', '2')] }), 'committed');
  });

  test('a second member joins over TLS as a voter, a client certificate is rejected, and one member can continue alone', async (t) => {
    const ca = await TestCa.create();
    const certificates = await Promise.all([ca, ca].map((each) => certificateOf(each)));
    const [a, b] = (await servers(t, certificates)) as [TestServer, TestServer];
    await a.managed.start({ kind: 'alone' });
    const first = await a.engine(t);
    await first.commit({ expect: 0, index: 1, changes: [put('a', '1')] });

    const members = await a.managed.addMember(b);
    assert.deepEqual(members, await a.managed.addMember(b), 'asked twice');
    await b.managed.start({ kind: 'join', members });
    const second = await b.engine(t);
    assert.equal(await second.commit({ expect: 1, index: 2, changes: [put('a', '2')] }), 'committed');
    assert.equal(await first.committedIndex(), 2);
    assert.equal(await b.managed.removeMember('nobody'), false);

    const stranger = await certificateOf(ca, 'client');
    const { connect } = await import('node:tls');
    const socket = connect({
      port: Number(new URL(a.peerUrl).port),
      host: '127.0.0.1',
      servername: 'server.global.nomad',
      ca: stranger.caPem,
      cert: stranger.certificatePem,
      key: stranger.keyPem.reveal(),
    });
    const refused = await new Promise<boolean>((resolve) => {
      socket.on('error', () => resolve(true));
      socket.on('close', () => resolve(true));
      socket.on('data', () => resolve(false));
      socket.write('GET /members HTTP/1.1\r\nHost: x\r\n\r\n');
    });
    socket.destroy();
    assert.ok(refused, 'a client of the region is no peer');

    // One member leaves and the other continues. It rejoins as a new member, and is removed while running.
    await second.close();
    b.managed.leaveOnStop();
    await b.managed.stop();
    assert.equal(readEtcdMembership(b.directory), 'former');
    assert.doesNotMatch(readFileSync(join(b.directory, 'member.json'), 'utf8'), /removed/);
    assert.deepEqual(
      (await a.managed.listMembers()).map(({ name }) => name),
      [a.name],
    );
    assert.equal(await first.commit({ expect: 2, index: 3, changes: [put('a', '3')] }), 'committed');
    const removed = Promise.withResolvers<void>();
    await b.again(removed.resolve).start({ kind: 'join', members: await a.managed.addMember(b) });
    const third = await b.engine(t);
    assert.equal(await third.committedIndex(), 3);
    assert.equal(await a.managed.removeMember(b.name), true);
    await removed.promise;
    assert.match(readFileSync(join(b.directory, 'member.json'), 'utf8'), /"lost":true,"removed":true/);
    await third.close();
    await b.managed.stop();
    await recordLostMembership(b.directory);
    await b.again().start({ kind: 'join', members: await a.managed.addMember(b) });
    const fourth = await b.engine(t);
    assert.equal(await fourth.committedIndex(), 3);

    // The quorum is permanently lost, and the remaining member continues alone.
    await Promise.all([first.close(), fourth.close()]);
    await Promise.all([a.managed.stop(), b.managed.stop()]);
    await b.again().recover();
    await b.again().start({ kind: 'alone' });
    const alone = await b.engine(t);
    assert.equal(await alone.commit({ expect: 3, index: 4, changes: [put('a', '4')] }), 'committed');
    assert.deepEqual(listening(b.pid()), []);
    assert.equal((await b.managed.members.list()).length, 1);
  });

  test("a CA change restarts members one at a time while writes continue, and etcd's leader follows the region's", async (t) => {
    const ca = await TestCa.create();
    const certificates = await Promise.all([ca, ca, ca].map((each) => certificateOf(each)));
    const all = await servers(t, certificates);
    const members = all.map(({ name, peerUrl }) => ({ name, peerUrl }));
    await Promise.all(all.map(({ managed }) => managed.start({ kind: 'together', members, token: 'x' })));
    const [engine] = await Promise.all(all.map((server) => server.engine(t)));
    const isUp = (pid: number): boolean => existsSync(`/proc/${pid}`);
    const before = all.map((server) => server.pid());
    const isDown = (server: TestServer): boolean => {
      try {
        return !isUp(server.pid());
      } catch {
        // The PID file is removed when etcd is stopped.
        return true;
      }
    };

    const { issuer } = await TestCa.create();
    for (const server of all) {
      const { certificate } = server;
      if (certificate)
        server.certificate = { ...certificate, caPem: certificate.caPem + issuer.certificatePem };
      server.managed.certificateChanged();
    }
    const order: number[] = [];
    let index = 0;
    while (order.length < 3) {
      assert.equal(await engine?.commit({ expect: index, index: index + 1, changes: [] }), 'committed');
      index += 1;
      assert.ok(all.filter(isDown).length <= 1, 'one at a time');
      for (const [at, pid] of before.entries()) if (!isUp(pid) && !order.includes(at)) order.push(at);
      await systemClock.sleep(5, t.signal);
    }

    const leads = async ({ managed }: TestServer): Promise<boolean> => {
      const { memberId, leaderId } = await managed.members.status();
      return memberId === leaderId;
    };
    const [one, other] = all as [TestServer, TestServer];
    const next = (await leads(one)) ? other : one;
    async function* leaders(): AsyncGenerator<string> {
      yield next.name;
    }
    for (const { managed } of all)
      managed.colocateLeaderWith({ leaders, handOver: async () => {}, isRenewing: async () => true });
    while (!(await leads(next))) await systemClock.sleep(50, t.signal);
  });

  test('servers that bootstrap together require certificates', async (t) => {
    const [server] = (await servers(t, [])) as [TestServer];
    const members = [{ name: server.name, peerUrl: server.peerUrl }];
    await assert.rejects(server.managed.start({ kind: 'together', members, token: 'x' }), {
      code: 'invalid',
      message: /this one has no certificate/,
    });
  });
});
