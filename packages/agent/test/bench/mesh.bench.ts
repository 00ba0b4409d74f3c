// SPDX-License-Identifier: MPL-2.0
// A pair of mesh proxies beside a direct connection and a pair of HAProxy processes (Debian: haproxy) with the same
// certificates: plain → mTLS → plain on the loopback. CPU time is that of both proxies together.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { globSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '#base';
import { freePorts, until } from '#testing';
import { at, endpointAt, TestMeshProxy, testMeshCa } from '../integration/mesh/mesh-fixture.ts';

const requests = 5_000;
const connections = 200;
const bulkBytes = 512 << 20;

const [app = 0, inbound = 0, upstream = 0, theirInbound = 0, theirUpstream = 0] = await freePorts(5);
const [reply, chunk] = [Buffer.alloc(1_024), Buffer.alloc(1 << 20)];

async function sendBulk(socket: Socket): Promise<void> {
  for (let sent = 0; sent < bulkBytes; sent += chunk.length)
    if (!socket.write(chunk)) await once(socket, 'drain');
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

async function measure(name: string, port: number, pids: readonly number[]): Promise<void> {
  const cpuOf = async (work: () => Promise<unknown>): Promise<number> => {
    const beforeMs = cpuMs(pids);
    await work();
    return cpuMs(pids) - beforeMs;
  };
  const socket = dial(port);
  for (let i = 0; i < requests; i++) await ask(socket);
  const latencies: number[] = [];
  const requestMs = await cpuOf(async () => {
    for (let i = 0; i < requests; i++) {
      const startMs = systemClock.monotonicMs();
      await ask(socket);
      latencies.push(systemClock.monotonicMs() - startMs);
    }
  });
  const connectionMs = await cpuOf(async () => {
    for (let i = 0; i < connections; i++) {
      const one = dial(port);
      await ask(one);
      await once(one.end(), 'close');
    }
  });
  socket.write('bulk');
  const bulkMs = await cpuOf(() => once(socket.resume(), 'close'));
  const median = latencies.sort((a, b) => a - b)[requests / 2] ?? 0;
  const costs = [
    `${((1_000 * requestMs) / requests).toFixed(0)} µs CPU per request`,
    `${(connectionMs / connections).toFixed(1)} ms CPU per connection`,
    `${((2 * 8 * bulkBytes) / 1e6 / bulkMs).toFixed(1)} Gbit/s per core and proxy`,
  ];
  console.log(
    [`${name}: ${median.toFixed(3)} ms per request (median)`, ...(pids.length > 0 ? costs : [])].join(', '),
  );
}

/** Prints the resident memory of an idle proxy with one service, and what each further service adds. */
async function measureMemory(): Promise<void> {
  // From the sources, it would also hold Node's type stripper.
  const proxy = new TestMeshProxy(new URL('../../../../dist/mesh-worker.mjs', import.meta.url));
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
  const [one, all] = [await residentMb(1), await residentMb(101)];
  await proxy.close();
  console.log(
    `memory: ${one.toFixed(0)} MB with one service, ${((all - one) / 100).toFixed(2)} MB for each further one`,
  );
}

const ca = await testMeshCa();
const [caller, callee] = [new TestMeshProxy(), new TestMeshProxy()];
await callee.apply(ca, [{ identity: 'a/db', inbound: { listen: at(inbound), local: at(app) } }], {
  Sources: { 'a/db': { '*': true } },
});
await caller.apply(ca, [{ identity: 'a/web', upstreams: [{ destination: 'a/db', listen: at(upstream) }] }], {
  Endpoints: { 'a/db': [endpointAt(inbound)] },
});
await measureMemory();
await measure('direct', app, []);
await measure('Serai', upstream, [caller.process.pid ?? 0, callee.process.pid ?? 0]);
await Promise.all([caller.close(), callee.close()]);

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
  await measure(
    'HAProxy',
    theirUpstream,
    pair.map(({ pid }) => pid ?? 0),
  );
  for (const child of pair) child.kill();
} else console.log('HAProxy: not installed');
server.close();
