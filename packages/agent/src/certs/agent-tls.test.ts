// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type LogEntry, LogHub, MetricsRegistry } from '#base';
import { TestCa, type TestCertificateOptions, VirtualClock } from '#testing';
import { AgentTls, type AgentTlsContext, noTls, type TlsOptions } from './agent-tls.ts';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const server: AgentTlsContext = { server: true, region: 'global' };
const dayMs = 86_400_000;

interface Files {
  readonly options: TlsOptions;
  write(issuer: TestCa, options?: TestCertificateOptions): Promise<void>;
}

async function files(t: TestContext): Promise<Files> {
  const directory = await mkdtemp(join(tmpdir(), 'serai-tls-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const options: TlsOptions = {
    ...noTls,
    http: true,
    rpc: true,
    verifyServerHostname: true,
    verifyHttpsClient: true,
    caFile: join(directory, 'ca.pem'),
    certFile: join(directory, 'cert.pem'),
    keyFile: join(directory, 'key.pem'),
  };
  return {
    options,
    write: async (issuer, wanted) => {
      const made = await issuer.issue(wanted);
      await writeFile(options.caFile, issuer.issuer.certificatePem);
      await writeFile(options.certFile, made.certificatePem);
      await writeFile(options.keyFile, made.keyPem, { mode: 0o600 });
    },
  };
}

function surroundings() {
  const clock = new VirtualClock(Date.now());
  const hub = new LogHub(clock, 'debug');
  const entries: LogEntry[] = [];
  hub.addSink((entry) => entries.push(entry));
  const metrics = new MetricsRegistry({ nowMs: () => clock.nowMs(), intervalMs: 10_000 });
  return { clock, entries, metrics, dependencies: { clock, log: hub.logger('tls'), metrics } };
}

test('without a tls block nothing is encrypted', async () => {
  const { dependencies } = surroundings();
  const tls = await AgentTls.load(noTls, server, dependencies);
  assert.deepEqual([tls.store.rpc, tls.store.http, tls.store.current], ['off', false, undefined]);
});

test('the tls block determines which ports are encrypted', async (t) => {
  const { dependencies } = surroundings();
  const { options, write } = await files(t);
  await write(ca);
  const cases = [
    [{}, 'required', true],
    [{ http: false }, 'required', false],
    [{ rpc: false }, 'off', true],
    [{ rpcUpgradeMode: true }, 'both', true],
  ] as const;
  for (const [change, rpc, http] of cases) {
    const { store } = await AgentTls.load({ ...options, ...change }, server, dependencies);
    assert.deepEqual([store.rpc, store.http], [rpc, http]);
  }
});

test('a world-readable private key causes a warning', async (t) => {
  const { dependencies, entries } = surroundings();
  const { options, write } = await files(t);
  await write(ca);
  await AgentTls.load(options, server, dependencies);
  assert.deepEqual(entries, []);
  await chmod(options.keyFile, 0o644);
  await AgentTls.load(options, server, dependencies);
  assert.match(JSON.stringify(entries), /every user of this machine can read the private key: chmod 600/);
});

test("a server's certificate needs a server name, and a client's may have either name", async (t) => {
  const { dependencies } = surroundings();
  const { options, write } = await files(t);
  await write(ca, { role: 'client' });
  await assert.rejects(
    AgentTls.load(options, server, dependencies),
    /needs a certificate for "server\.global\.nomad"/,
  );
  assert.ok(await AgentTls.load({ ...options, verifyServerHostname: false }, server, dependencies));
  const client = { server: false, region: 'global' };
  assert.ok(await AgentTls.load(options, client, dependencies));
  await write(ca, { role: 'server' });
  assert.ok(await AgentTls.load(options, client, dependencies));
  await write(ca, { names: ['host.example'] });
  await assert.rejects(
    AgentTls.load(options, client, dependencies),
    /"client\.global\.nomad" or "server\.global\.nomad"/,
  );
});

test('a reload applies all changes, or none if any is invalid', async (t) => {
  const { dependencies } = surroundings();
  const { options, write } = await files(t);
  await write(ca);
  const tls = await AgentTls.load(options, server, dependencies);
  const before = tls.store.current;
  const broken: [() => Promise<void>, RegExp][] = [
    [() => writeFile(options.keyFile, 'garbage'), /key\.pem: holds no PEM block/],
    [async () => await write(ca, { role: 'client' }), /needs a certificate for "server/],
    [async () => await write(ca, { notAfterMs: -60_000, notBeforeMs: -dayMs }), /cert\.pem: .* expired at/],
    [async () => await rm(options.caFile), /ca\.pem: tls\.ca_file cannot be read: does not exist/],
  ];
  for (const [breaks, reason] of broken) {
    await write(ca);
    await breaks();
    await assert.rejects(tls.prepare(options), reason);
    assert.equal(tls.store.current, before);
  }
  await write(ca);
  await assert.rejects(
    tls.prepare({ ...options, cipherSuites: 'TLS_RSA_WITH_AES_128_GCM_SHA256' }),
    /cipher suites don't support/,
  );
  assert.equal(tls.store.current, before);
  await write(otherCa);
  (await tls.prepare(options))();
  assert.notEqual(tls.store.current, before);
  assert.equal(tls.store.generation, 2);
});

test('reloading unchanged files has no effect, but any changed setting of the block applies', async (t) => {
  const { dependencies } = surroundings();
  const { options, write } = await files(t);
  await write(ca);
  const tls = await AgentTls.load(options, server, dependencies);
  (await tls.prepare(options))();
  assert.equal(tls.store.generation, 1);
  const changes: Partial<TlsOptions>[] = [
    { verifyServerHostname: false },
    { verifyHttpsClient: false },
    { rpcUpgradeMode: true },
    { minVersion: 'tls13' },
    { http: false },
  ];
  for (const change of changes) {
    const generation: number = tls.store.generation;
    (await tls.prepare({ ...options, ...change }))();
    assert.equal(tls.store.generation, generation + 1, JSON.stringify(change));
    (await tls.prepare(options))();
  }
});

test('the time until expiry is a gauge, and each threshold is logged once', async (t) => {
  const { options, write } = await files(t);
  await write(ca, { notBeforeMs: 0, notAfterMs: dayMs });
  // The clock starts at the current time, which must not be before the certificate's start.
  const { clock, entries, metrics, dependencies } = surroundings();
  const tls = await AgentTls.load(options, server, dependencies);
  await tls.start();
  t.after(() => tls.stop());
  const gauge = (): number | undefined =>
    metrics.totals().gauges.find(({ name }) => name === 'nomad.agent.tls.cert.expiration_seconds')?.value;
  assert.ok(Math.abs((gauge() ?? 0) - dayMs / 1000) < 5);
  const levels = (): string[] => entries.map(({ level, fields }) => `${level} ${fields['percent_left']}`);
  for (const hours of [11, 2, 6.5, 3.5, 2]) await clock.advance(hours * 3_600_000);
  assert.deepEqual(levels(), ['info 50', 'warn 20', 'warn 5', 'error 0']);
  assert.ok((gauge() ?? 0) <= 0);
});

test('a server with a certificate from its own CA starts even if the old certificate has expired', async (t) => {
  const { dependencies } = surroundings();
  const { options, write } = await files(t);
  await write(ca, { role: 'server', notBeforeMs: -7_200_000, notAfterMs: -3_600_000 });
  const tls = await AgentTls.load({ ...options, auto: true }, server, dependencies);
  assert.equal(tls.store.current, undefined, 'the CA puts a new one there');
  await assert.rejects(AgentTls.load(options, server, dependencies), /expired/);
});
