// SPDX-License-Identifier: MPL-2.0
// Compares a pair of mesh proxies with a direct connection and with a pair of HAProxy processes (Debian: haproxy) that
// use the same certificates: plain → mTLS → plain on loopback. CPU time is the total of both proxies.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '#base';
import { freePorts, until } from '#testing';
import { at, endpointAt, TestMeshProxy, testMeshCa } from '../integration/mesh/mesh-fixture.ts';
import { programVersion, recordFigure } from './figures.ts';

/** Each phase ends after its count or after this many milliseconds, so that a busy machine can't prolong the run. */
const phaseMs = 5_000;
const requests = 10_000;
const connections = 200;
const bulkChunks = 2_048;
const targets = { idleMb: 70, perServiceMb: 0.2 };
/** Use the built worker. Run from source, the proxy would also load Node's type stripper. */
const worker = new URL('../../../../dist/mesh-worker.mjs', import.meta.url);

/** Repeats a step for one phase, and returns how often it ran. */
async function repeat(count: number, step: () => Promise<unknown>): Promise<number> {
  const endMs = systemClock.monotonicMs() + phaseMs;
  let done = 0;
  for (; done < count && systemClock.monotonicMs() < endMs; done++) await step();
  return done;
}

const [app = 0, inbound = 0, upstream = 0, theirInbound = 0, theirUpstream = 0] = await freePorts(5);
const reply = Buffer.alloc(1_024);
const chunk = Buffer.alloc(1 << 20);

async function sendBulk(socket: Socket): Promise<void> {
  await repeat(bulkChunks, async () => socket.write(chunk) || (await once(socket, 'drain')));
  socket.end();
}

const server = createServer({ noDelay: true }, (socket) =>
  socket
    .on('error', () => {})
    .on('data', (data) => (String(data) === 'bulk' ? void sendBulk(socket) : socket.write(reply))),
).listen(app, '127.0.0.1');

const dial = (port: number): Socket => connect({ host: '127.0.0.1', port, noDelay: true });

function ask(socket: Socket): Promise<unknown> {
  socket.write('?');
  return once(socket, 'data');
}

/** The first field of schedstat is a thread's time on a CPU, in nanoseconds. */
const cpuMs = (pids: readonly number[]): number =>
  pids
    .flatMap((pid) => globSync(`/proc/${pid}/task/*/schedstat`))
    .reduce((sum, path) => sum + Number.parseInt(readFileSync(path, 'utf8'), 10) / 1e6, 0);

async function measure(name: string, port: number, pids: readonly number[]) {
  /** Returns the CPU milliseconds for each of the units that `work` counts. */
  const cpuPer = async (work: () => Promise<number>): Promise<number> => {
    const beforeMs = cpuMs(pids);
    const units = await work();
    return (cpuMs(pids) - beforeMs) / units;
  };
  const socket = dial(port);
  await repeat(requests, () => ask(socket));
  const latencies: number[] = [];
  const requestMs = await cpuPer(() =>
    repeat(requests, async () => {
      const startMs = systemClock.monotonicMs();
      await ask(socket);
      latencies.push(systemClock.monotonicMs() - startMs);
    }),
  );
  const medianMs = latencies.sort((a, b) => a - b)[latencies.length >> 1] ?? 0;
  const latency = `${name}: ${medianMs.toFixed(3)} ms per request (median)`;
  if (pids.length === 0) {
    socket.destroy();
    console.log(latency);
    return { medianMs, gbitPerCore: 0 };
  }
  const connectionMs = await cpuPer(() =>
    repeat(connections, async () => {
      const one = dial(port);
      await ask(one);
      await once(one.end(), 'close');
    }),
  );
  const gbitMs = await cpuPer(async () => {
    const before = socket.bytesRead;
    socket.write('bulk');
    await once(socket.resume(), 'close');
    return (8 * (socket.bytesRead - before)) / 1e9;
  });
  const gbitPerCore = (1_000 * pids.length) / gbitMs;
  console.log(
    `${latency}, ${(1_000 * requestMs).toFixed(0)} µs CPU per request, ${connectionMs.toFixed(1)} ms CPU per connection, ${gbitPerCore.toFixed(1)} Gbit/s per core and proxy`,
  );
  return { medianMs, gbitPerCore };
}

/** Returns the resident memory of an idle proxy with one service, and what each further service adds. */
async function measureMemory(): Promise<{ idleMb: number; perServiceMb: number }> {
  const proxy = new TestMeshProxy(worker);
  const [port = 0] = await freePorts(1);
  const residentMb = async (count: number): Promise<number> => {
    const sidecars = Array.from({ length: count }, (_, i) => ({
      identity: `a/s${i}`,
      inbound: { listen: { address: `127.0.1.${i + 1}`, port }, local: at(app) },
    }));
    await proxy.apply(ca, sidecars, {});
    return (
      Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${proxy.process.pid}/status`, 'utf8'))?.[1]) / 1_024
    );
  };
  const one = await residentMb(1);
  const all = await residentMb(101);
  await proxy.close();
  return { idleMb: one, perServiceMb: (all - one) / 100 };
}

const ca = await testMeshCa();
const caller = new TestMeshProxy(worker);
const callee = new TestMeshProxy(worker);
await callee.apply(ca, [{ identity: 'a/db', inbound: { listen: at(inbound), local: at(app) } }], {
  Sources: { 'a/db': { '*': true } },
});
await caller.apply(ca, [{ identity: 'a/web', upstreams: [{ destination: 'a/db', listen: at(upstream) }] }], {
  Endpoints: { 'a/db': [endpointAt(inbound)] },
});
const memory = await measureMemory();
const direct = await measure('direct', app, []);
const serai = await measure('Serai', upstream, [caller.process.pid ?? 0, callee.process.pid ?? 0]);
await Promise.all([caller.close(), callee.close()]);

let haproxy: { medianMs: number; gbitPerCore: number } | undefined;
if (spawnSync('haproxy', ['-v']).status === 0) {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'mesh-bench-'));
  const { leaf, keyPem } = await ca.issue('a/db');
  writeFileSync(join(directory.path, 'leaf.pem'), leaf.CertificatePEM + keyPem);
  writeFileSync(join(directory.path, 'ca.pem'), ca.issuer.certificatePem);
  const tls = 'ssl crt leaf.pem ca-file ca.pem verify required';
  const pair = [
    [`${theirInbound} ${tls} no-tls-tickets`, app],
    [theirUpstream, `${theirInbound} ${tls} no-ssl-reuse`],
  ].map(([bind, to], i) => {
    const timeouts = ['connect', 'client', 'server'].map((what) => `timeout ${what} 60s`).join('\n');
    const config = `global\nnbthread 1\nmaxconn 500\nlisten one\nmode tcp\n${timeouts}\nbind 127.0.0.1:${bind}\nserver one 127.0.0.1:${to}\n`;
    writeFileSync(join(directory.path, `${i}.cfg`), config);
    return spawn('haproxy', ['-db', '-f', `${i}.cfg`], { cwd: directory.path, stdio: 'inherit' });
  });
  await until(async () => {
    const probe = dial(theirUpstream);
    const isUp = await Promise.race([
      ask(probe).then(() => true),
      once(probe, 'close').then(() => false),
    ]).catch(() => false);
    probe.destroy();
    return isUp;
  });
  haproxy = await measure(
    'HAProxy',
    theirUpstream,
    pair.map(({ pid }) => pid ?? 0),
  );
  for (const child of pair) child.kill();
} else console.log('HAProxy: not installed');
server.close();

const peerName = haproxy && `HAProxy ${programVersion('haproxy', '-v')}`;
const figures = [
  {
    what: 'Mesh: time added to a 1 KB request',
    value: serai.medianMs - direct.medianMs,
    unit: 'ms',
    peer: haproxy && haproxy.medianMs - direct.medianMs,
    peerName,
    ratioAtMost: 1,
  },
  {
    what: 'Mesh: throughput per core',
    value: serai.gbitPerCore,
    unit: 'Gbit/s',
    peer: haproxy?.gbitPerCore,
    peerName,
    ratioAtLeast: 1,
  },
  { topic: 'memory', what: 'Idle memory per node', value: memory.idleMb, unit: 'MB', atMost: targets.idleMb },
  {
    topic: 'memory',
    what: 'Memory per service',
    value: memory.perServiceMb,
    unit: 'MB',
    atMost: targets.perServiceMb,
  },
];
console.table(figures);
figures.forEach(recordFigure);
