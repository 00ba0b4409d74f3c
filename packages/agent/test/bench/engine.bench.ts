// SPDX-License-Identifier: MPL-2.0
// Measures durable commits in etcd with one and three members, compared with the same transactions sent to the same
// etcd without the engine, and with the embedded engine. All are interleaved in one run. Then measures, on each engine,
// the write loop with 64 writers and a server placing whole jobs.

import { mkdtemp, rm } from 'node:fs/promises';
import { Job_Register, make } from '@serai/api';
import { MetricsRegistry, nullLogger, nullMetrics, Secret, systemClock, systemRandom } from '#base';
import { EmbeddedEngine, type Engine, EtcdEngine, ManagedEtcd } from '#engine';
import { StateStore, WriteLoop } from '#state';
import { memoryServer, mockEval, TestCa } from '#testing';
import { managedRequestLimits } from '../../src/engine/etcd/request-limits.ts';
import { transact } from '../../src/engine/etcd/transact.ts';
import { freePorts } from '../fixtures/engine/test-etcd.ts';
import { challengeJob, simulatedNode } from './c2m/world.ts';

/** Time spent on each table of results. */
const sectionMs = 10_000;
const value = Buffer.alloc(1024, 'x');
/** Number of tasks in each placed job. */
const perJob = 1_000;
const base = { clock: systemClock, random: systemRandom, log: nullLogger };

const root = await mkdtemp(`${process.env['SERAI_BENCH_DIR'] ?? process.cwd()}/.bench-engine-`);
const closing: (() => Promise<void>)[] = [];

async function members(count: number): Promise<ManagedEtcd[]> {
  const ca = await TestCa.create();
  const ports = await freePorts(count);
  const list = ports.map((port, at) => ({ name: `m${at}`, peerUrl: `https://127.0.0.1:${port}` }));
  const all: ManagedEtcd[] = [];
  for (const { name, peerUrl } of list) {
    const { certificatePem, keyPem } = await ca.issue();
    const certificate = { caPem: ca.issuer.certificatePem, certificatePem, keyPem: new Secret(keyPem) };
    const managed = new ManagedEtcd(
      {
        binary: 'etcd',
        directory: `${root}/${count}-${name}`,
        name,
        peerUrl,
        listenUrl: peerUrl,
        peerName: 'server.global.nomad',
        quotaBytes: 4 * 1024 ** 3,
        outlivesAgent: false,
      },
      { ...base, metrics: new MetricsRegistry({ nowMs: () => 0 }), certificate: () => certificate },
    );
    closing.push(() => managed.stop());
    all.push(managed);
  }
  const first =
    count === 1 ? ({ kind: 'alone' } as const) : ({ kind: 'together', members: list, token: 'b' } as const);
  await Promise.all(all.map((each) => each.start(first)));
  return all;
}

function etcdAt([first]: readonly ManagedEtcd[], prefix: string): EtcdEngine {
  return new EtcdEngine({ endpoints: [first?.endpoint ?? ''], prefix, limits: managedRequestLimits }, base);
}

async function etcdEngine(group: readonly ManagedEtcd[], prefix: string): Promise<EtcdEngine> {
  const engine = etcdAt(group, prefix);
  closing.unshift(() => engine.close());
  await engine.open();
  return engine;
}

async function embedded(name: string): Promise<Engine> {
  const engine = new EmbeddedEngine({ directory: `${root}/${name}` }, { log: nullLogger });
  closing.unshift(() => engine.close());
  for await (const _row of (await engine.open()).rows);
  return engine;
}

type Work = () => Promise<number>;

function commits(engine: Engine, rows: number): Work {
  let index: number | undefined;
  return async () => {
    index ??= await engine.committedIndex();
    const from = index * rows;
    const changes = Array.from({ length: rows }, (_, i) => ({ key: `row/${(from + i) % 20_000}`, value }));
    await engine.commit({ expect: index, index: index + 1, changes });
    index += 1;
    return 1;
  };
}

/** Returns a workload that writes the same rows directly to the same etcd, one transaction at a time. */
function transactions(engine: EtcdEngine, rows: number): Work {
  let sent = 0;
  return async () => {
    const operations = Array.from({ length: rows }, (_, i) => ({
      put: `raw/${(sent * rows + i) % 20_000}`,
      value,
    }));
    await transact(engine.client, { guards: [], operations });
    sent += 1;
    return 1;
  };
}

async function writers(engine: Engine, count: number): Promise<Work> {
  const store = new StateStore({}, { clock: systemClock });
  const loop = new WriteLoop(
    {},
    { engine, store, clock: systemClock, log: nullLogger, metrics: nullMetrics },
  );
  await store.load(await engine.open());
  await loop.start();
  closing.unshift(() => loop.stop());
  const filler = 'x'.repeat(300);
  let next = 0;
  const writer = async (): Promise<void> => {
    for (let i = 0; i < 5; i++) {
      next += 1;
      const row = mockEval({ ID: String(next % 20_000), JobID: 'bench', StatusDescription: filler });
      await loop.write('bench', (tx) => tx.put('evals', row));
    }
  };
  return async () => {
    await Promise.all(Array.from({ length: count }, writer));
    return count * 5;
  };
}

/**
 * Returns a workload that places one job at a time. It uses a server on an unopened engine, with capacity for 200,000
 * tasks.
 */
async function placements(engine: Engine): Promise<Work> {
  const server = memoryServer({ dependencies: { engine, metrics: nullMetrics } });
  closing.unshift(() => server.stop());
  await server.start();
  const { store, writes } = server.context;
  await writes.write('bench', (tx) => {
    for (let i = 0; i < 1_000; i++) tx.put('nodes', simulatedNode(i));
  });
  const rpc = server.localCaller();
  let jobs = 0;
  return async () => {
    const wanted = (jobs + 1) * perJob;
    const placed = new Promise<void>((resolve) => {
      const stopWatching = store.onCommit(({ snapshot }) => {
        if (snapshot.count('allocs') < wanted) return;
        stopWatching();
        resolve();
      });
    });
    const Job = challengeJob(jobs++, { nodes: 0, jobs: 0, perJob });
    await rpc.call(Job_Register, make(Job_Register.request, { Region: 'global', Job }));
    await placed;
    return perJob;
  };
}

/** Interleaves the workloads, so that other load on the machine affects all of them, and reports the medians. */
async function measure(title: string, works: Readonly<Record<string, Work>>): Promise<void> {
  const times = new Map<string, number[]>(Object.keys(works).map((name) => [name, []]));
  const endMs = systemClock.monotonicMs() + sectionMs;
  let rounds = 0;
  for (; systemClock.monotonicMs() < endMs; rounds++) {
    for (const [name, work] of Object.entries(works)) {
      const startMs = systemClock.monotonicMs();
      const done = await work();
      times.get(name)?.push((systemClock.monotonicMs() - startMs) / done);
    }
  }
  console.log(`\n${title} (${rounds} rounds)`);
  for (const [name, list] of times) {
    const median = list.sort((a, b) => a - b)[list.length >> 1] ?? 0;
    console.log(
      `  ${name.padEnd(34)} ${Math.round(1000 / median)
        .toLocaleString('en')
        .padStart(9)}`,
    );
  }
}

try {
  const one = await members(1);
  const three = await members(3);
  const files = await embedded('files');
  for (const rows of [1, 10, 100]) {
    const single = await etcdEngine(one, `a${rows}/`);
    const group = await etcdEngine(three, `a${rows}/`);
    await measure(`commits/s, one after another, ${rows} rows of 1 KiB each`, {
      'etcd, 1 member: engine': commits(single, rows),
      'etcd, 1 member: plain transactions': transactions(single, rows),
      'etcd, 3 members: engine': commits(group, rows),
      'etcd, 3 members: plain transactions': transactions(group, rows),
      'embedded engine': commits(files, rows),
    });
  }
  await measure('write loop, 64 writers: writes/s', {
    'etcd, 1 member': await writers(await etcdEngine(one, 'w/'), 64),
    'etcd, 3 members': await writers(await etcdEngine(three, 'w/'), 64),
    'embedded engine': await writers(await embedded('loop'), 64),
  });
  await measure(`jobs of ${perJob} tasks, one after another: placements/s, durable`, {
    'etcd, 1 member': await placements(etcdAt(one, 'p/')),
    'etcd, 3 members': await placements(etcdAt(three, 'p/')),
    'embedded engine': await placements(new EmbeddedEngine({ directory: `${root}/jobs` }, base)),
  });
} finally {
  for (const close of closing) await close();
  await rm(root, { recursive: true, force: true, maxRetries: 10 });
}
