// SPDX-License-Identifier: MPL-2.0
// npm run scenario tls [-- --minutes 10]: runs a server and a client with 60 s certificates under load over mTLS. Every
// request must succeed while the certificates are renewed.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Agent as HttpsAgent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../src/testing/free-ports.ts';

const program = fileURLToPath(new URL('../../../../serai', import.meta.url));
const env = { ...process.env, SERAI_TEST_MIN_LEAF_TTL: '10s' };
const lifeSeconds = 60;
const workers = 4;

interface Node {
  readonly name: string;
  readonly port: number;
  readonly pki: string;
}

const minutes = Number(process.argv[process.argv.indexOf('--minutes') + 1] || '10') || 10;
const directory = mkdtempSync(join(tmpdir(), 'serai-soak-tls-'));
const children: ChildProcess[] = [];

function startAgent(name: string, config: string): void {
  const file = join(directory, `${name}.hcl`);
  writeFileSync(file, config);
  const child = spawn(program, ['agent', '-config', file], { env, stdio: ['ignore', 'pipe', 'pipe'] });
  child.stdout?.on('data', (data: Buffer) => writeFileSync(`${file}.log`, data, { flag: 'a' }));
  child.stderr?.on('data', (data: Buffer) => writeFileSync(`${file}.log`, data, { flag: 'a' }));
  children.push(child);
}

const tlsFiles = (pki: string): { ca: string; cert: string; key: string } => ({
  ca: readFileSync(join(pki, 'ca.pem'), 'utf8'),
  cert: readFileSync(join(pki, 'certificate.pem'), 'utf8'),
  key: readFileSync(join(pki, 'key.pem'), 'utf8'),
});

function call(node: Node, path: string, agent: HttpsAgent): Promise<number> {
  return new Promise((resolve, reject) => {
    const asked = request(
      { host: '127.0.0.1', port: node.port, path, agent, servername: 'localhost', timeout: 10_000 },
      (response) => {
        response.resume();
        response.on('end', () => resolve(response.statusCode ?? 0));
        response.on('error', reject);
      },
    );
    asked.on('error', reject);
    asked.on('timeout', () => asked.destroy(new Error('timeout')));
    asked.end();
  });
}

async function until(what: string, done: () => Promise<boolean>): Promise<void> {
  for (let turn = 0; turn < 200; turn++) {
    if (await done().catch(() => false)) return;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  throw new Error(`${what} did not come about; logs are in ${directory}`);
}

/**
 * Sends requests like a typical tool: keeps a connection alive for a few seconds, then reconnects with the current
 * certificate files.
 */
async function load(node: Node, counts: Counts, endMs: number): Promise<void> {
  const paths = ['/v1/nodes', '/v1/jobs', '/v1/status/leader', '/v1/agent/tls/status?'];
  while (Date.now() < endMs) {
    const agent = new HttpsAgent({ keepAlive: true, maxSockets: 1, ...tlsFiles(node.pki) });
    const renewMs = Date.now() + 5_000;
    for (let n = 0; Date.now() < Math.min(renewMs, endMs); n++) {
      try {
        const status = await call(node, paths[n % paths.length] ?? '', agent);
        if (status === 200) counts.good += 1;
        else counts.bad.push(`${node.name}: status ${status}`);
      } catch (error) {
        // A keep-alive connection may close between two requests. Retry once, as real tools do.
        const again = await call(node, '/v1/status/leader', new HttpsAgent(tlsFiles(node.pki))).catch(
          () => 0,
        );
        if (again === 200 && (error as NodeJS.ErrnoException).code === 'ECONNRESET') counts.again += 1;
        else counts.bad.push(`${node.name}: ${String(error)}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    agent.destroy();
  }
}

interface Counts {
  good: number;
  again: number;
  readonly bad: string[];
}

async function run(): Promise<number> {
  const [httpS, rpcS, serfS, httpC, rpcC, serfC] = await freePorts(6);
  const tls = (extra: string): string => `tls {\n auto = true\n leaf_ttl = "${lifeSeconds}s"\n${extra}}\n`;
  const common = (name: string): string =>
    `name = "${name}"\nbind_addr = "127.0.0.1"\nadvertise {\n http = "127.0.0.1"\n rpc = "127.0.0.1"\n serf = "127.0.0.1"\n}\ndata_dir = "${join(directory, name)}"\nlog_level = "DEBUG"\n`;
  const ports = (http?: number, rpc?: number, serf?: number): string =>
    `ports {\n http = ${http}\n rpc = ${rpc}\n serf = ${serf}\n}\n`;
  startAgent(
    'server',
    `${common('server')}${ports(httpS, rpcS, serfS)}server {\n enabled = true\n bootstrap_expect = 1\n}\n${tls('')}`,
  );
  const server: Node = { name: 'server', port: httpS ?? 0, pki: join(directory, 'server/server/pki') };
  await until('the server', async () => {
    const agent = new HttpsAgent(tlsFiles(server.pki));
    return (await call(server, '/v1/status/leader', agent)) === 200;
  });
  const token = execFileSync(
    program,
    [
      'join-token',
      'create',
      `-address=https://127.0.0.1:${httpS}`,
      `-ca-cert=${join(server.pki, 'ca.pem')}`,
      `-client-cert=${join(server.pki, 'certificate.pem')}`,
      `-client-key=${join(server.pki, 'key.pem')}`,
      '-role',
      'client',
      '-json',
    ],
    { env, encoding: 'utf8' },
  );
  const [text] = /serai-1-client-[a-z0-9-]+/.exec(token) ?? [''];
  writeFileSync(join(directory, 'token'), text, { mode: 0o600 });
  startAgent(
    'client',
    `${common('client')}${ports(httpC, rpcC, serfC)}client {\n enabled = true\n servers = ["127.0.0.1:${rpcS}"]\n}\n${tls(` join_token_file = "${join(directory, 'token')}"\n`)}`,
  );
  const client: Node = { name: 'client', port: httpC ?? 0, pki: join(directory, 'client/client/pki') };
  await until('the client', async () => {
    const agent = new HttpsAgent(tlsFiles(client.pki));
    return (await call(client, '/v1/nodes', agent)) === 200;
  });
  const serials = new Set<string>();
  const watch = setInterval(() => {
    for (const { pki } of [server, client]) serials.add(tlsFiles(pki).cert);
  }, 1_000);
  const counts: Counts = { good: 0, again: 0, bad: [] };
  const endMs = Date.now() + minutes * 60_000;
  await Promise.all(
    Array.from({ length: workers }, (_, n) => load(n % 2 === 0 ? server : client, counts, endMs)),
  );
  clearInterval(watch);
  console.log(
    `${minutes} minutes, certificates of ${lifeSeconds} s: ${counts.good} calls succeeded, ${counts.again} asked again on a new connection, ${counts.bad.length} failed; ${serials.size} certificates were in use`,
  );
  for (const text of counts.bad.slice(0, 20)) console.log(`  ${text}`);
  return counts.bad.length === 0 ? 0 : 1;
}

async function main(): Promise<void> {
  let code = 1;
  try {
    code = await run();
  } finally {
    const gone = children.map((child) => new Promise((resolve) => child.once('exit', resolve)));
    for (const child of children) child.kill('SIGTERM');
    await Promise.all(gone);
    if (code === 0) rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  }
  process.exitCode = code;
}

await main();
