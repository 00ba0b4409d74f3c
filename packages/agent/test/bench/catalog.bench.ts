// SPDX-License-Identifier: MPL-2.0
// Measures the catalog with 10,000 services and 100,000 instances: GET /v1/health/service/:name compared with a plain
// HTTP server that sends the same bytes, the time until 1,000 blocked clients see that a check is critical, and KV
// writes compared with the engine's own writes.

import { fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import {
  Catalog_ServiceInstances,
  CatalogCheck,
  CatalogNode,
  CatalogService,
  KVS_Apply,
  KvPair,
  make,
} from '@serai/api';
import { noAuditor } from '#audit';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { allowAll, LocalCatalog } from '#consul';
import { EmbeddedEngine } from '#engine';
import { consulApi, HttpServer, openAuthenticator } from '#http';
import { registerInCatalog } from '#state';
import { FakeAgentInfo, memoryServer } from '#testing';

const nodes = 1_000;
const servicesPerNode = 100;
const services = 10_000;
const waiters = 1_000;
const keyWriters = 100;
const sliceMs = 2_000;

const directory = await mkdtemp(`${process.env['SERAI_BENCH_DIR'] ?? process.cwd()}/.bench-catalog-`);
const engine = new EmbeddedEngine({ directory: `${directory}/state` }, { log: nullLogger });
const server = memoryServer({ dependencies: { engine }, options: { catalog: true } });
await server.start();
const rpc = server.localCaller();
const filledMs = systemClock.monotonicMs();
for (let n = 0; n < nodes; n++) {
  const node = make(CatalogNode, { Node: `node-${n}`, Address: `10.0.${n >> 8}.${n & 255}` });
  await server.context.writes.write('fill', (tx) => {
    for (let i = 0; i < servicesPerNode; i++) {
      const name = `service-${(n * servicesPerNode + i) % services}`;
      const service = make(CatalogService, { ID: name, Service: name, Port: 1_000 + i });
      const check = make(CatalogCheck, {
        Node: node.Node,
        CheckID: name,
        ServiceID: name,
        Status: 'passing',
      });
      registerInCatalog(tx, { node, service, checks: [check], skipNodeUpdate: true }, { nowMs: 0 });
    }
  });
}
console.log(
  `${nodes * servicesPerNode} instances of ${services} services registered in ${Math.round(systemClock.monotonicMs() - filledMs)} ms`,
);

const shared = { clock: systemClock, log: nullLogger };
const self = { node: 'node-0', region: 'global', datacenter: 'dc1', address: '127.0.0.1', nodeId: () => '' };
const local = new LocalCatalog(
  { ...self, scripts: false },
  { ...shared, rpc, random: systemRandom, token: async () => '' },
);
const http = new HttpServer(
  { addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global', maxConnectionsPerClient: 0 },
  consulApi,
  {
    ...shared,
    rpc,
    agent: new FakeAgentInfo(),
    parseJob: () => ({}),
    metrics: nullMetrics,
    authenticator: openAuthenticator,
    auditor: noAuditor,
    catalog: {
      local,
      isServer: true,
      admit: () => {},
      httpAddresses: () => [],
      defaultToken: () => '',
      authorizer: async () => allowAll,
      setToken: async () => {},
      explicitAuthorizer: async () => undefined,
    },
  },
);
await http.start();
const port = http.addresses()[0]?.port ?? 0;
const path = '/v1/health/service/service-7';
const answer = Buffer.from(await (await fetch(`http://127.0.0.1:${port}${path}`)).arrayBuffer());
const plain = createServer((_request, response) => {
  response.writeHead(200, { 'Content-Type': 'application/json', 'Content-Length': answer.length });
  response.end(answer);
});
plain.listen(0, '127.0.0.1');
await once(plain, 'listening');

async function rateOf(of: number, at: string): Promise<number> {
  const load = fileURLToPath(new URL('./http/load.ts', import.meta.url));
  const child = spawn(process.execPath, [load, String(of), at, '8', '2']);
  child.stderr.pipe(process.stderr);
  const { requests, seconds } = JSON.parse(await text(child.stdout));
  return requests / seconds;
}

// Warm up the JIT compiler.
for (let i = 0; i < 3; i++) await rateOf(port, path);
// Alternate over many rounds, because the speed of a shared machine changes within seconds.
const rounds = 10;
let own = 0;
let bare = 0;
for (let i = 0; i < rounds; i++) {
  own += (await rateOf(port, path)) / rounds;
  bare += (await rateOf((plain.address() as AddressInfo).port, path)) / rounds;
}
console.log(
  `GET health/service, ${answer.length} bytes: ${Math.round(own)} requests/s, a plain server ${Math.round(bare)}: ${((100 * own) / bare).toFixed(0)} %`,
);

const { Index } = await rpc.call(
  Catalog_ServiceInstances,
  make(Catalog_ServiceInstances.request, { Region: 'global', ServiceName: 'service-7' }),
);
const failing = JSON.stringify({
  Node: 'node-0',
  SkipNodeUpdate: true,
  Check: { Name: 'service-7', ServiceID: 'service-7', Status: 'critical' },
});
const child = fork(fileURLToPath(new URL('./http/waiters.ts', import.meta.url)), [
  ...[String(port), String(waiters), failing],
  ...[path, '/v1/catalog/register'],
]);
await once(child, 'message');
child.send({ index: String(Index) });
while (server.context.store.watchers < waiters) await systemClock.sleep(20);
child.send('go');
const [woken] = (await once(child, 'message')) as [{ medianMs: number; lastMs: number }];
child.kill();
console.log(
  `a failed check told to ${waiters} waiting clients: half of them after ${woken.medianMs.toFixed(0)} ms, the last after ${woken.lastMs.toFixed(0)} ms`,
);

let written = 0;
const endMs = systemClock.monotonicMs() + sliceMs;
const writeKeys = async (writer: number): Promise<void> => {
  for (let i = 0; systemClock.monotonicMs() < endMs; i++) {
    const Pair = make(KvPair, { Key: `bench/${writer}/${i % 100}`, Value: 'eA==', Flags: i });
    await rpc.call(KVS_Apply, make(KVS_Apply.request, { Region: 'global', Op: 'set', Pair }));
    written += 1;
  }
};
await Promise.all(Array.from({ length: keyWriters }, (_, writer) => writeKeys(writer)));
console.log(
  `keys written durably by ${keyWriters} writers: ${Math.round((written * 1000) / sliceMs)}/s (the engine by itself: npm run bench -- write-loop)`,
);
await http.stop();
plain.closeAllConnections();
await new Promise((resolve) => plain.close(resolve));
await rpc.stop();
await server.stop();
await rm(directory, { recursive: true });
