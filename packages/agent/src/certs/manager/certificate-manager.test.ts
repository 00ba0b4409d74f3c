// SPDX-License-Identifier: MPL-2.0
// Tests the certificate manager on a virtual clock, against a CA built from the pki module.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { make, Pki_Renew, TrustBundle } from '@serai/api';
import { AppError, type LogEntry, LogHub, MetricsRegistry, seededRandom, systemRandom } from '#base';
import {
  createJoinToken,
  createRoot,
  formatJoinToken,
  type Issuer,
  issueLeaf,
  requestedKey,
  rootPin,
} from '#pki';
import { FakeRpc, VirtualClock } from '#testing';
import { CertificateFiles } from './certificate-files.ts';
import { CertificateManager } from './certificate-manager.ts';
import type { Issued } from './enrollment.ts';

const lifeMs = 60_000;
const names = { clusterId: systemRandom.uuid(), region: 'global' };

interface Bench {
  readonly manager: CertificateManager;
  readonly files: CertificateFiles;
  readonly tokenFile: string;
  readonly clock: VirtualClock;
  readonly rpc: FakeRpc;
  readonly lines: LogEntry[];
  readonly asked: string[];
  /** Errors that the next requests fail with. */
  readonly failures: AppError[];
  readonly changes: number[];
  bundle: { caPem: string; rootId: string };
  /** Runs after a certificate is issued and before it is delivered. */
  meanwhile: () => Promise<void>;
  again(): CertificateManager;
}

async function bench(t: TestContext, { token = true } = {}): Promise<Bench> {
  const directory = await mkdtemp(join(tmpdir(), 'holder-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const clock = new VirtualClock(Date.UTC(2026, 5, 1));
  const root: Issuer = await createRoot(names, { clock, random: systemRandom });
  const joinTokenFile = join(directory, 'token');
  if (token) {
    const made = createJoinToken('client', rootPin(root.certificatePem), systemRandom);
    await writeFile(joinTokenFile, formatJoinToken(made).reveal());
  }
  const lines: LogEntry[] = [];
  const hub = new LogHub(clock, 'debug');
  hub.addSink((entry) => lines.push(entry));
  const files = new CertificateFiles(join(directory, 'pki'));
  const asked: string[] = [];
  const failures: AppError[] = [];
  const changes: number[] = [];
  const rpc = new FakeRpc();
  const bundle = { caPem: root.certificatePem, rootId: 'r1' };
  const issue = async (by: string, request: string): Promise<Issued> => {
    asked.push(by);
    const failure = failures.shift();
    if (failure) throw failure;
    const identity = { ...names, role: 'client', holder: 'n1' } as const;
    const leaf = await issueLeaf(
      root,
      { identity, publicKey: await requestedKey(request), lifetimeMs: lifeMs },
      { clock, random: systemRandom },
    );
    const Bundle = make(TrustBundle, { CAPEM: bundle.caPem, ActiveRootID: bundle.rootId });
    await made.meanwhile();
    return { CertificatePEM: leaf.certificatePem, Serial: leaf.serial, Bundle };
  };
  rpc.on(Pki_Renew, async ({ RequestPEM }) => ({ Issued: await issue('renew', RequestPEM), Index: 1 }));
  const { certificateRequest } = await import('#pki');
  const options = {
    role: 'client',
    region: 'global',
    holder: 'n1',
    nodeName: 'node',
    nodePool: 'default',
    names: { dns: ['host-1'], ip: ['10.0.0.5'] },
    joinTokenFile,
  } as const;
  const again = (): CertificateManager => {
    const manager = new CertificateManager(options, {
      files,
      enrollment: {
        claim: async (_token, key) => issue('claim', await certificateRequest(key, 'x')),
        rejoin: async (key) => issue('rejoin', await certificateRequest(key, 'x')),
      },
      clock,
      random: seededRandom(7),
      log: hub.logger('tls'),
      metrics: new MetricsRegistry({ nowMs: () => clock.nowMs(), intervalMs: 1_000 }),
    });
    t.after(() => manager.stop());
    return manager;
  };
  const made = {
    manager: again(),
    again,
    files,
    tokenFile: joinTokenFile,
    clock,
    rpc,
    lines,
    asked,
    failures,
    changes,
    bundle,
    meanwhile: async () => {},
  };
  return made;
}

const signal = new AbortController().signal;

function start(it: Bench, manager = it.manager): void {
  manager.start(it.rpc, async () => {
    it.changes.push(it.clock.nowMs());
  });
}

/** Advances the clock in steps. The certificate manager's work takes no virtual time. */
async function pass(it: Bench, ms: number, until: () => boolean = () => false): Promise<void> {
  const stepMs = 500;
  for (let done = 0; done < ms && !until(); done += stepMs) {
    await it.clock.advance(stepMs);
    // Wait until the certificate manager is sleeping again.
    await it.clock.waitForTimers(1);
  }
}

test('an agent joins once, with its token, and starts later without it', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  const held = await it.files.read();
  assert.equal(held.certificate?.identity.certified?.holder, 'n1');
  assert.equal(held.rootId, 'r1');
  await it.again().obtain({ signal });
  assert.deepEqual(it.asked, ['claim']);
});

test('a certificate is repeatedly renewed with the same key, between half and four fifths of its lifetime', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  const before = await it.files.read();
  const startMs = it.clock.nowMs();
  start(it);
  await pass(it, 200_000, () => it.changes.length >= 3);
  assert.deepEqual(it.asked, ['claim', 'renew', 'renew', 'renew']);
  const times = [startMs, ...it.changes];
  for (let n = 1; n < times.length; n++) {
    const life = (times[n] ?? 0) - (times[n - 1] ?? 0);
    assert.ok(life >= 0.5 * lifeMs - 1_000 && life <= 0.8 * lifeMs + 2_000, `renewed after ${life} ms`);
  }
  const after = await it.files.read();
  assert.notEqual(after.certificate?.identity.serial, before.certificate?.identity.serial);
  assert.equal(after.certificate?.identity.keyId, before.certificate?.identity.keyId);
  assert.deepEqual(it.rpc.last(Pki_Renew)['DNSNames'], ['host-1']);
});

test('a failed renewal is retried until it succeeds, well before expiry', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  const end = it.clock.nowMs() + lifeMs;
  const down = new AppError('unavailable', 'No cluster leader');
  it.failures.push(down, down, down);
  start(it);
  await pass(it, lifeMs, () => it.changes.length > 0);
  assert.deepEqual(it.asked, ['claim', 'renew', 'renew', 'renew', 'renew']);
  assert.ok((it.changes[0] ?? Number.POSITIVE_INFINITY) < end);
  assert.equal(it.manager.status.attempts, 0);
  assert.ok(it.lines.some(({ message }) => message === 'no new certificate'));
});

test('an agent suspended past expiry rejoins with its machine key, also after a restart', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  await it.clock.advance(10 * lifeMs);
  await it.again().obtain({ signal });
  assert.deepEqual(it.asked, ['claim', 'rejoin']);
});

test('a denied rejoin falls back to a join token, if there is one', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  await it.clock.advance(10 * lifeMs);
  it.failures.push(new AppError('denied', 'revoked'));
  await it.again().obtain({ signal });
  assert.deepEqual(it.asked, ['claim', 'rejoin', 'claim']);
});

test('a new token for an unknown CA lets the machine rejoin, both while running and at startup', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  const other = await createRoot(names, { clock: it.clock, random: systemRandom });
  const invite = (): Promise<void> =>
    writeFile(
      it.tokenFile,
      formatJoinToken(createJoinToken('client', rootPin(other.certificatePem), systemRandom)).reveal(),
    );
  start(it);
  await invite();
  it.failures.push(new AppError('denied', 'the join token is not valid'));
  await pass(it, 40_000, () => it.changes.length > 0);
  assert.deepEqual(
    it.asked,
    ['claim', 'claim', 'renew'],
    'one that is refused does not keep the certificate from its renewal',
  );
  it.bundle.caPem += other.certificatePem;
  await invite();
  await it.again().obtain({ signal });
  await it.again().obtain({ signal });
  assert.deepEqual(it.asked.slice(3), ['claim'], 'used once');
});

test("an agent whose certificate's CA was removed rejoins immediately with its key", async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  start(it);
  const other = await createRoot(names, { clock: it.clock, random: systemRandom });
  const CAPEM = other.certificatePem;
  const followed = it.manager.follow(make(TrustBundle, { CAPEM, ActiveRootID: 'r2' }));
  await followed;
  await pass(it, 10_000, () => it.asked.length > 1);
  assert.deepEqual(it.asked, ['claim', 'rejoin']);
});

test('the agent waits for unreachable servers and notifies the user', async (t) => {
  const it = await bench(t);
  it.failures.push(new AppError('unavailable', 'connection refused'));
  let waited = 0;
  const obtained = it.manager.obtain({ signal, onWait: () => waited++ });
  await it.clock.waitForTimers(1);
  await it.clock.advance(5_000);
  await obtained;
  assert.equal(waited, 1);
  assert.deepEqual(it.asked, ['claim', 'claim']);
});

test('the abort signal cancels the wait', async (t) => {
  const it = await bench(t);
  it.failures.push(new AppError('unavailable', 'connection refused'));
  const stop = new AbortController();
  const obtained = it.manager.obtain({ signal: stop.signal, onWait: () => stop.abort(new Error('stopped')) });
  await assert.rejects(obtained, /stopped/);
});

test("a rejected token fails the start with the server's reason", async (t) => {
  const it = await bench(t);
  it.failures.push(new AppError('denied', 'the join token was used already'));
  await assert.rejects(it.manager.obtain({ signal }), /used already/);
  assert.deepEqual(it.asked, ['claim']);
});

test('without a token or certificate, the error explains how to get one', async (t) => {
  const it = await bench(t, { token: false });
  await assert.rejects(it.manager.obtain({ signal }), /no certificate and no join token: run/);
});

test("an agent whose clock is before its certificate's validity waits for the clock", async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  const early = new VirtualClock(Date.UTC(2024, 5, 1));
  const lines: LogEntry[] = [];
  const hub = new LogHub(early, 'debug');
  hub.addSink((entry) => lines.push(entry));
  const none = async (): Promise<Issued> => assert.fail('nothing may be asked for by a wrong clock');
  const manager = new CertificateManager(
    {
      role: 'client',
      region: 'global',
      holder: 'n1',
      nodeName: '',
      nodePool: '',
      names: { dns: [], ip: [] },
      joinTokenFile: '',
    },
    {
      files: it.files,
      enrollment: { claim: none, rejoin: none },
      clock: early,
      random: seededRandom(1),
      log: hub.logger('tls'),
      metrics: new MetricsRegistry({ nowMs: () => 0, intervalMs: 1_000 }),
    },
  );
  const stop = new AbortController();
  const obtained = manager.obtain({ signal: stop.signal, onWait: () => stop.abort(new Error('stopped')) });
  await assert.rejects(obtained, /stopped/);
  assert.match(JSON.stringify(lines), /clock says 2024-06-01.*set the clock/);
});

test('after a root rotation, both CAs are trusted immediately and the certificate is renewed soon', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  start(it);
  const other = await createRoot(names, { clock: it.clock, random: systemRandom });
  it.bundle.caPem += other.certificatePem;
  it.bundle.rootId = 'r2';
  const bundle = make(TrustBundle, { CAPEM: it.bundle.caPem, ActiveRootID: 'r2' });
  await it.manager.follow(bundle);
  assert.equal(it.changes.length, 1);
  assert.equal((await it.files.read()).caPem, it.bundle.caPem);
  await pass(it, lifeMs / 20 + 2_000, () => it.changes.length > 1);
  assert.deepEqual(it.asked, ['claim', 'renew']);
  assert.equal((await it.files.read()).rootId, 'r2');
  await it.manager.follow(bundle);
  assert.equal(it.changes.length, 2, 'the same bundle again changes nothing');
});

test('a second root rotation during the renewal for the first one triggers another renewal', async (t) => {
  const it = await bench(t);
  await it.manager.obtain({ signal });
  start(it);
  const turnTo = async (rootId: string): Promise<void> => {
    it.bundle.rootId = rootId;
    await it.manager.follow(make(TrustBundle, { CAPEM: it.bundle.caPem, ActiveRootID: rootId }));
  };
  it.meanwhile = async () => {
    it.meanwhile = async () => {};
    await turnTo('r3');
  };
  await turnTo('r2');
  await pass(it, lifeMs / 5, () => it.asked.length > 2);
  assert.deepEqual(it.asked, ['claim', 'renew', 'renew']);
  assert.equal((await it.files.read()).rootId, 'r3');
});
