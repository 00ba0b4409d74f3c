// SPDX-License-Identifier: MPL-2.0
// Measures the cost of mTLS: requests per second on keep-alive connections and new connections per second, each
// compared with the same load without TLS and with what openssl achieves on this machine. Also measures certificates
// issued per second.

import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { noAuditor } from '#audit';
import { nullLogger, nullMetrics, systemClock, systemRandom } from '#base';
import { HttpServer, nomadApi, openAuthenticator } from '#http';
import { createIntermediate, createRoot, issueLeaf, newKey, TlsStore } from '#pki';
import { FakeAgentInfo, memoryServer, TestCa } from '#testing';

const seconds = 3;
const ca = await TestCa.create();
const user = await ca.issue({ role: 'cli' });
const tls = { ca: ca.issuer.certificatePem, cert: user.certificatePem, key: user.keyPem };
const server = memoryServer({ options: { rpcBind: null } });
await server.start();
const rpc = server.localCaller();

async function listener(store?: TlsStore): Promise<{ http: HttpServer; port: number }> {
  const http = new HttpServer(
    { addresses: [{ host: '127.0.0.1', port: 0 }], region: 'global', maxConnectionsPerClient: 0 },
    nomadApi,
    {
      rpc,
      agent: new FakeAgentInfo(),
      parseJob: () => ({}),
      clock: systemClock,
      log: nullLogger,
      metrics: nullMetrics,
      authenticator: openAuthenticator,
      auditor: noAuditor,
      ...(store ? { tls: store } : {}),
    },
  );
  await http.start();
  return { http, port: http.addresses()[0]?.port ?? 0 };
}

async function load(of: { port: number; fresh: boolean; secure: boolean }): Promise<number> {
  const child = spawn(process.execPath, [fileURLToPath(new URL('./tls/load.ts', import.meta.url))]);
  child.stderr.pipe(process.stderr);
  const { port, fresh, secure } = of;
  const wanted = { port, path: '/v1/jobs', connections: 8, seconds, fresh, ...(secure ? { tls } : {}) };
  child.stdin.end(JSON.stringify(wanted));
  return Number(await text(child.stdout));
}

const line = (name: string, value: string): void => console.log(`${name.padEnd(46)} ${value}`);
const per = (value: number): string => `${Math.round(value)}/s`;

const plain = await listener();
const secure = await listener(new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger }));
for (const [name, fresh] of [
  ['requests, kept connections', false],
  ['requests, a new connection each', true],
] as const) {
  const without = await load({ port: plain.port, fresh, secure: false });
  const withTls = await load({ port: secure.port, fresh, secure: true });
  line(name, `plain ${per(without)}, mTLS ${per(withTls)}, ratio ${(withTls / without).toFixed(2)}`);
}

/**
 * Returns the handshakes per second between openssl's own server and client with the same certificates, or undefined if
 * openssl is missing.
 */
async function opensslLimit(): Promise<number | undefined> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-bench-tls-'));
  const own = await ca.issue();
  const files = { ...tls, 'server.cert': own.certificatePem, 'server.key': own.keyPem };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  const path = (name: string): string => join(directory, name);
  const served = spawn('openssl', [
    ...['s_server', '-accept', '127.0.0.1:0', '-Verify', '1', '-no_ticket', '-www'],
    ...['-cert', path('server.cert'), '-key', path('server.key'), '-CAfile', path('ca')],
  ]);
  try {
    served.stderr.resume();
    const port = await new Promise<string>((resolve, reject) => {
      served.on('error', reject);
      served.on('close', () => reject(new Error('openssl ended')));
      served.stdout.on('data', (chunk: Buffer) => {
        const found = /ACCEPT .*:(\d+)/.exec(chunk.toString());
        if (found?.[1] !== undefined) resolve(found[1]);
      });
    });
    const client = ['-cert', path('cert'), '-key', path('key'), '-CAfile', path('ca')];
    const args = ['s_time', '-connect', `127.0.0.1:${port}`, '-new', '-time', String(seconds), ...client];
    const stdout = await text(spawn('openssl', args, { stdio: ['ignore', 'pipe', 'ignore'] }).stdout);
    const real = /(\d+) connections in (\d+) real seconds/.exec(stdout);
    return real ? Number(real[1]) / Number(real[2]) : undefined;
  } catch {
    return undefined;
  } finally {
    served.kill('SIGKILL');
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
}

const limit = await opensslLimit();
line("openssl's own server and client, new mTLS", limit === undefined ? 'not measured' : per(limit));

const dependencies = { clock: systemClock, random: systemRandom };
const names = { clusterId: systemRandom.uuid(), region: 'global' };
const signing = await createIntermediate(await createRoot(names, dependencies), names, dependencies);
const key = newKey();
const identity = { ...names, role: 'client', holder: 'bench' } as const;
const start = performance.now();
let issued = 0;
while (performance.now() - start < seconds * 1_000) {
  await issueLeaf(signing, { identity, publicKey: key, lifetimeMs: 3_600_000 }, dependencies);
  issued += 1;
}
line('certificates issued', per((issued / (performance.now() - start)) * 1_000));
await plain.http.stop();
await secure.http.stop();
await rpc.stop();
await server.stop();
