// SPDX-License-Identifier: MPL-2.0
// Compares the memory in which the ingress and Traefik hold idle WebSockets over TLS, on loopback.
// SERAI_BENCH_CONNECTIONS sets their number (50,000). It is lowered to what the hard limit on open files allows.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls, createSecureContext, type TLSSocket } from 'node:tls';
import { fetchHttp, must, nullLogger, systemClock } from '#base';
import { IngressScaler } from '#ingress';
import { freePorts, until } from '#testing';
import { capacityOf } from '../../src/ingress/proxy/limits/capacity.ts';
import { readProcessResources } from '../../src/ingress/proxy/limits/resources.ts';
import { peerProgram } from '../e2e/stage/peers.ts';
import {
  authority,
  backendAt,
  httpsSetup,
  keptIngress,
  keyPairs,
  routesOf,
} from '../integration/ingress/proxy-fixture.ts';
import { programVersion, recordFigure } from './figures.ts';

const traefik = must(peerProgram('traefik'), 'Traefik in .cache/peers');
const wanted = Number(process.env['SERAI_BENCH_CONNECTIONS'] ?? 50_000);
/** One site gets 7/8 of the capacity, so this has a margin. */
const capacityEach = 1.2;
const { limit: capacity, boundBy } = capacityOf(Math.ceil(wanted * capacityEach), readProcessResources());
const count = boundBy === 'setting' ? wanted : Math.floor(capacity / capacityEach);
if (count < wanted) console.log(`the limit on ${boundBy} allows only ${count} of ${wanted} WebSockets`);

const perAddress = 500;
const concurrency = 32;
const sampleSize = 200;
const settleMs = 3_000;
const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\n';
const directory = mkdtempSync(join(tmpdir(), 'serai-bench-'));
const secureContext = createSecureContext({ ca: authority.CertificatePEM, ecdhCurve: 'X25519:P-256' });
// Several instances, since Linux has about 28,000 local ports for each, and is slow to find the second half.
const [seraiPort = 0, traefikPort = 0, ...backendPorts] = await freePorts(2 + Math.ceil(count / 7_000));
let held = 0;
// Neither proxy reads frames, so the instances echo raw bytes.
const backends = backendPorts.map((port) =>
  createServer((_, response) => response.end('ok'))
    .on('upgrade', (_, socket) => {
      held += 1;
      socket.on('error', () => {}).once('close', () => held--);
      socket.write(`HTTP/1.1 101 Switching Protocols\r\n${upgrade}\r\n`);
      socket.pipe(socket);
    })
    .listen(port, '127.0.0.1'),
);

/** Returns a process's proportional set size, in which processes split the pages that they share. */
function megabytesOf(pid: number): number {
  return Number(/^Pss:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, 'utf8'))?.[1]) / 1_024;
}

async function roundTrip(socket: TLSSocket, text: string): Promise<string> {
  socket.write(text);
  return String(await once(socket, 'data', { signal: AbortSignal.timeout(30_000) }));
}

async function isShopUp(port: number): Promise<boolean> {
  const target = { secure: true, host: '127.0.0.1', port, path: '/' };
  const tls = { ca: authority.CertificatePEM };
  const request = { target, connection: 'new' as const, headers: { host: 'shop.test' }, tls };
  const { body } = await fetchHttp(request, { maxBytes: 1_000, error: () => new Error('too large') });
  return String(body) === 'ok';
}

/** Holds the WebSockets through a proxy, checks that it still serves, and returns the megabytes of its processes. */
async function measure(port: number, pids: ReadonlySet<number>): Promise<number> {
  await until(() => isShopUp(port).catch(() => false));
  const sockets: TLSSocket[] = [];
  const openMore = async (): Promise<void> => {
    let session: Buffer | undefined;
    const remember = (ticket: Buffer): void => {
      session = ticket;
    };
    while (sockets.length < count) {
      const client = Math.floor(sockets.length / perAddress);
      const localAddress = `127.1.${Math.floor(client / 250)}.${1 + (client % 250)}`;
      const plain = connect({ host: '127.0.0.1', port, localAddress, noDelay: true });
      const socket = connectTls({ socket: plain, servername: 'shop.test', secureContext, session });
      sockets.push(socket.on('error', () => {}).once('session', remember));
      const response = await roundTrip(socket, `GET / HTTP/1.1\r\nHost: chat.test\r\n${upgrade}\r\n`);
      assert.match(response, /^HTTP\/1.1 101/);
    }
  };
  try {
    await Promise.all(Array.from({ length: concurrency }, openMore));
    await systemClock.sleep(settleMs);
    for (const socket of sockets.filter((_, at) => at % Math.ceil(count / sampleSize) === 0))
      assert.equal(await roundTrip(socket, 'ping'), 'ping');
    assert.ok(await isShopUp(port), 'another site responds');
    assert.equal(held, count);
    return [...pids].reduce((sum, pid) => sum + megabytesOf(pid), 0);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

/** Lets the ingress add processes as it does under an agent. */
async function measureSerai(): Promise<number> {
  const pids = new Set<number>();
  const serai = keptIngress(join(directory, 'ingress'), [], (report, pid): void => {
    if (pid > 0) pids.add(pid);
    scaler.onReport(report, pid);
  });
  const tools = { clock: systemClock, log: nullLogger, cores: availableParallelism() };
  const scaler: IngressScaler = new IngressScaler(serai, tools);
  const instances = backendPorts.map((port) => backendAt(port));
  const routes = ['chat', 'shop'].flatMap((site) => routesOf(`host=${site}.test`, instances));
  const { sockets, config } = httpsSetup(seraiPort, routes);
  try {
    serai.set({ sockets, config: { ...config, capacity } });
    await serai.applied();
    return await measure(seraiPort, pids);
  } finally {
    serai.set(null);
    await serai.applied();
    await serai.stop();
  }
}

async function measureTraefik(): Promise<number> {
  const { CertificatePEM, KeyPEM } = must(keyPairs[0], 'certificate');
  const pem = join(directory, 'shop.pem');
  const file = join(directory, 'sites.yml');
  const router = (site: string) => ({ rule: `Host(\`${site}.test\`)`, service: 'web', tls: {} });
  const servers = backendPorts.map((port) => ({ url: `http://127.0.0.1:${port}` }));
  const http = {
    routers: { chat: router('chat'), shop: router('shop') },
    services: { web: { loadBalancer: { servers } } },
  };
  writeFileSync(pem, CertificatePEM + KeyPEM);
  writeFileSync(file, JSON.stringify({ http, tls: { certificates: [{ certFile: pem, keyFile: pem }] } }));
  const args = [
    '--global.checknewversion=false',
    '--global.sendanonymoususage=false',
    `--entrypoints.web.address=127.0.0.1:${traefikPort}`,
    `--providers.file.filename=${file}`,
  ];
  const child = spawn(traefik, args, { cwd: directory, env: { HOME: directory }, stdio: 'ignore' });
  const exited = once(child, 'exit');
  try {
    return await measure(traefikPort, new Set([must(child.pid, "Traefik's process ID")]));
  } finally {
    child.kill('SIGKILL');
    await exited;
  }
}

try {
  const value = await measureSerai();
  await until(() => held === 0);
  const peer = await measureTraefik();
  const what = `Ingress: memory with ${count.toLocaleString('en-US')} idle WebSockets over TLS`;
  const peerName = `Traefik ${programVersion(traefik, 'version')}`;
  recordFigure({ what, value, unit: 'MB', peer, peerName, ratioAtMost: 1 });
  console.log(JSON.stringify({ what, seraiMb: Math.round(value), traefikMb: Math.round(peer) }));
} finally {
  for (const backend of backends) backend.close().closeAllConnections();
  rmSync(directory, { recursive: true, force: true });
}
