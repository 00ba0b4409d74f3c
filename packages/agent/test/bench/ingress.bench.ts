// SPDX-License-Identifier: MPL-2.0
// Compares the ingress with Caddy (on the PATH): CPU time per HTTPS request with a 1 KB response, under load from
// h2load, and the share of it that counting the request takes. Then measures how many cores it uses under lasting load, and the two parts of a route change with 1,000 hosts. Prints one JSON line per figure.

import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  Ingress_Configure,
  Ingress_GetView,
  make,
  NetworkResource,
  Port,
  ServiceRegistration_Upsert,
} from '@serai/api';
import { must, nullLogger, systemClock } from '#base';
import { IngressScaler } from '#ingress';
import {
  freePorts,
  mockJob,
  mockNode,
  mockRegistration,
  mockService,
  mockTaskGroup,
  TestCluster,
  until,
} from '#testing';
import { ErrorRate } from '../../src/ingress/proxy/error-rate.ts';
import { Route } from '../../src/ingress/proxy/route-table.ts';
import { TrafficCounter } from '../../src/ingress/proxy/traffic.ts';
import {
  backendAt,
  httpsSetup,
  keptIngress,
  keyPairs,
  routesOf,
} from '../integration/ingress/proxy-fixture.ts';
import { programVersion, recordFigure } from './figures.ts';

const rounds = 2;
const roundSeconds = 1.5;
/** The JIT compiler needs about this many requests. A busy machine may not manage them in time, and its figure is too low. */
const warmUp = { requests: 30_000, seconds: 12, stepSeconds: 3 };
const directory = mkdtempSync(join(tmpdir(), 'serai-bench-'));
const [backendPort = 0, seraiPort = 0, caddyPort = 0] = await freePorts(3);
const body = Buffer.alloc(1_024, 'x');
const backend = createServer((_, response) => response.end(body)).listen(backendPort, '127.0.0.1');
const print = (figure: object): void => console.log(JSON.stringify(figure));

/** Returns a process's user and system time in microseconds, assuming the usual 100 ticks per second. */
function cpuUs(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]?.split(' ') ?? [];
  return (Number(fields[11]) + Number(fields[12])) * 10_000;
}

/** Sends requests for some seconds, and returns how many were answered. */
async function load(port: number, seconds: number, protocol: readonly string[]): Promise<number> {
  const args = [
    `-D${seconds * 1_000}ms`,
    '-c16',
    ...protocol,
    `--connect-to=127.0.0.1:${port}`,
    'https://shop.test/',
  ];
  const { stdout } = await promisify(execFile)('h2load', args, { timeout: (seconds + 10) * 1_000 });
  const answered = Number(/(\d+) 2xx, 0 3xx, 0 4xx, 0 5xx/.exec(stdout)?.[1]);
  if (!answered) throw new Error(stdout);
  if (!protocol.includes('--h1') && !stdout.includes('Application protocol: h2'))
    throw new Error(`h2load fell back from HTTP/2:\n${stdout}`);
  return answered;
}

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Returns the CPU time in microseconds of counting one request: three readings of the clock, the error rate, and its slowest bucket. */
function countingUs(): number {
  const route = new Route(must(routesOf('host=shop.test', [])[0], 'route'), systemClock);
  const counter = new TrafficCounter();
  const errorRate = new ErrorRate();
  const requests = 2_000_000;
  const before = process.cpuUsage();
  for (let count = 0; count < requests; count++) {
    const startMs = systemClock.monotonicMs();
    counter.count(route, 500, systemClock.monotonicMs() - startMs + 20_000);
    errorRate.count(true, systemClock.monotonicMs());
    if (count % 1_000 === 0) counter.take();
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / requests;
}

interface Proxy {
  readonly port: number;
  readonly pid: number;
}

/** The proxies take turns, so that other load on the machine affects both. */
async function compare(proxies: readonly Proxy[]): Promise<void> {
  for (const [protocol, flags] of Object.entries({ 'HTTP/1.1': ['--h1'], 'HTTP/2': [] })) {
    const totals = proxies.map((proxy) => ({ ...proxy, us: 0, requests: 0 }));
    const [own, ...others] = proxies.map(({ port }) => port);
    let warmed = 0;
    for (let spent = 0; warmed < warmUp.requests && spent < warmUp.seconds; spent += warmUp.stepSeconds)
      warmed += await load(must(own, 'port'), warmUp.stepSeconds, flags);
    for (const port of others) await load(port, 1, flags);
    for (let round = 0; round < rounds; round++)
      for (const total of totals) {
        const before = cpuUs(total.pid);
        total.requests += await load(total.port, roundSeconds, flags);
        total.us += cpuUs(total.pid) - before;
      }
    const [seraiUs = 0, caddyUs = 0] = totals.map(({ us, requests }) => Math.round(us / requests));
    const percentOfCaddy = Math.round((100 * caddyUs) / seraiUs);
    const peer = 1e6 / caddyUs;
    recordFigure({
      what: `Ingress: ${protocol} requests per CPU second`,
      value: 1e6 / seraiUs,
      unit: '',
      peer,
      peerName: `Caddy ${programVersion('caddy', 'version')}`,
      ratioAtLeast: 1,
    });
    print({
      protocol,
      warmUpRequests: warmed,
      requests: totals[0]?.requests,
      seraiUs,
      caddyUs,
      percentOfCaddy,
      target: 'at least 100',
    });
    const us = countingUs();
    print({ protocol, countingUs: us, percentOfRequest: (100 * us) / seraiUs, target: 'at most 3' });
    recordFigure({
      topic: 'counting',
      what: `Counting's share of an ${protocol} request's CPU time`,
      value: (100 * us) / seraiUs,
      unit: '%',
      atMost: 3,
    });
  }
}

async function compareWithCaddy(own: Proxy): Promise<void> {
  const { CertificatePEM, KeyPEM } = must(keyPairs[0], 'certificate');
  const pem = join(directory, 'shop.pem');
  const config = join(directory, 'Caddyfile');
  writeFileSync(pem, CertificatePEM + KeyPEM);
  const site = `https://:${caddyPort} {\nbind 127.0.0.1\ntls ${pem} ${pem}\nreverse_proxy 127.0.0.1:${backendPort}\n}`;
  writeFileSync(config, `{\nadmin off\nauto_https off\n}\n${site}\n`);
  const caddy = spawn('caddy', ['run', '--config', config], {
    stdio: 'ignore',
    env: { PATH: process.env['PATH'], HOME: directory },
  });
  try {
    await until(() => isListening(caddyPort));
    await compare([own, { port: caddyPort, pid: caddy.pid ?? 0 }]);
  } finally {
    caddy.kill();
    await once(caddy, 'exit');
  }
}

/** Lets the ingress add processes as it does under an agent, and measures them together. */
async function measureCores(): Promise<void> {
  const atRest = pids.size;
  const cores = availableParallelism();
  scaler = new IngressScaler(serai, { clock: systemClock, log: nullLogger, cores });
  for (let step = 0; step < 4; step++) await load(seraiPort, warmUp.stepSeconds, ['--h1']);
  const used = (): number[] => [...pids].map(cpuUs);
  const before = used();
  const requests = await load(seraiPort, warmUp.stepSeconds, ['--h1']);
  const shares = used().map((us, at) => (us - (before[at] ?? 0)) / (warmUp.stepSeconds * 1e6));
  const busy = shares.filter((share) => share > 0.05).length;
  print({
    step: 'lasting load',
    cores,
    atRest,
    shares,
    requestsPerSecond: Math.round(requests / warmUp.stepSeconds),
  });
  recordFigure({ topic: 'processes', what: 'Processes at rest', value: atRest, unit: '', atMost: 1 });
  recordFigure({
    topic: 'processes',
    what: 'Processes that share a lasting load',
    value: busy,
    unit: '',
    atLeast: Math.min(2, cores),
  });
  recordFigure({
    topic: 'processes',
    what: 'Cores that they use',
    value: shares.reduce((sum, share) => sum + share, 0),
    unit: '',
  });
}

/** 100 jobs with 10 hosts each. */
async function measureRouteChange(): Promise<void> {
  const cluster = new TestCluster();
  await cluster.server.start();
  await cluster.addNodes(20);
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' },
  });
  const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })];
  for (let job = 0; job < 100; job++) {
    const Tags = Array.from({ length: 10 }, (_, i) => `ingress.host=h${i}.job${job}.test`);
    await cluster.run(
      mockJob({
        ID: `job${job}`,
        TaskGroups: [mockTaskGroup({ Count: 1, Networks, Services: [mockService({ Tags })] })],
      }),
    );
    const alloc = must(cluster.live(`job${job}`)[0], 'allocation');
    const { HostIP: Address, Value } = must(alloc.AllocatedResources?.Shared.Ports?.[0], 'port');
    await cluster.call(ServiceRegistration_Upsert, {
      Services: [mockRegistration(alloc, { Tags, Address, Port: Value })],
    });
  }
  await until(() =>
    cluster.clock.advance(1_000).then(() => cluster.state.count('ingressCertificates') > 1_000),
  );
  const { View, KeyPairs, KeysDigest } = await cluster.call(Ingress_GetView, { NodeID });
  const pairs = (KeyPairs?.Items ?? []).map((pair) => ({ ...pair, Names: [...(pair.Names ?? [])] }));
  const steps = {
    'the server builds the routes': async () => {
      // Routes are derived once per state, so each round needs a write.
      await cluster.call(Ingress_Configure, { Change: { AllowStaticPorts: true } });
      await cluster.call(Ingress_GetView, { NodeID, KeysDigest });
    },
    'the proxy applies them': () => {
      serai.set(httpsSetup(seraiPort, View.Routes ?? [], pairs));
      return serai.applied();
    },
  };
  let totalMs = 0;
  for (const [step, run] of Object.entries(steps)) {
    const startMs = performance.now();
    for (let i = 0; i < 10; i++) await run();
    const ms = Math.round((performance.now() - startMs) / 10);
    totalMs += ms;
    print({ step, ms });
  }
  print({ step: 'a route change', hosts: View.Routes?.length, ms: totalMs });
  recordFigure({ topic: 'routes', what: 'A route change with 1,000 hosts', value: totalMs, unit: 'ms' });
  await cluster.stop();
}

const has = (program: string): boolean => spawnSync('sh', ['-c', `command -v ${program}`]).status === 0;
const pids = new Set<number>();
let scaler: IngressScaler | undefined;
const serai = keptIngress(join(directory, 'ingress'), [], (report, pid) => {
  if (pid > 0) pids.add(pid);
  scaler?.onReport(report, pid);
});
try {
  serai.set(httpsSetup(seraiPort, routesOf('host=shop.test', [backendAt(backendPort)])));
  await serai.applied();
  if (has('h2load') && has('caddy')) await compareWithCaddy({ port: seraiPort, pid: serai.pid ?? 0 });
  else console.log('the comparison needs h2load (Debian: nghttp2-client) and caddy');
  await measureRouteChange();
  if (has('h2load')) {
    serai.set(httpsSetup(seraiPort, routesOf('host=shop.test', [backendAt(backendPort)])));
    await serai.applied();
    await measureCores();
  }
} finally {
  serai.set(null);
  await serai.applied();
  await serai.stop();
  backend.close().closeAllConnections();
  rmSync(directory, { recursive: true, force: true });
}
