// SPDX-License-Identifier: MPL-2.0
// Tests complete agents with tls.auto: a server with the region's CA, and a client that joins it with a token.

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type AgentTlsStatus, make, Pki_CreateJoinToken } from '@serai/api';
import { Agent, type AgentOptions } from '#agent';
import { must } from '#base';
import { noTls, type TlsOptions } from '#certs';
import { until } from '#testing';
import { tlsRules } from '../../../src/certs/agent-tls.ts';
import { certificatePaths } from '../../../src/certs/manager/certificate-files.ts';
import { testAgentOptions, testServerOptions } from '../../../src/testing/agent-options.ts';

const lifeMs = 60_000;

async function directory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'serai-auto-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}

function autoTls(dataDir: string, kind: 'server' | 'client', token = ''): TlsOptions {
  const files = certificatePaths(join(dataDir, kind, 'pki'));
  return {
    ...noTls,
    auto: true,
    http: true,
    rpc: true,
    verifyServerHostname: true,
    verifyHttpsClient: true,
    minVersion: 'tls13',
    caFile: files.ca,
    certFile: files.certificate,
    keyFile: files.key,
    leafTtlMs: lifeMs,
    joinTokenFile: token,
  };
}

interface Started {
  readonly agent: Agent;
  readonly lines: string[];
  readonly options: AgentOptions;
}

async function start(t: TestContext, options: AgentOptions): Promise<Started> {
  const lines: string[] = [];
  const agent = new Agent(options, (line) => lines.push(line));
  await agent.start();
  t.after(() => agent.stop());
  return { agent, lines, options };
}

async function startServer(t: TestContext): Promise<Started & { readonly rpc: string }> {
  const base = testAgentOptions(await directory(t), { client: null, name: 'server-1' });
  const tls = autoTls(base.dataDir, 'server');
  const pki = {
    directory: join(base.dataDir, 'server', 'pki'),
    leafLifetimeMs: lifeMs,
    rules: tlsRules(tls),
    dnsNames: [],
    ipAddresses: [],
  };
  const it = await start(t, { ...base, tls, server: testServerOptions({ pki }) });
  const status = await get<AgentTlsStatus>(it, '/v1/agent/tls/status');
  const rpc = (status.Ports ?? []).find(({ Port }) => Port === 'rpc')?.Address ?? '';
  return { ...it, rpc };
}

/** Sends a GET request with the agent's own certificate. */
async function get<T>({ agent, options }: Started, path: string): Promise<T> {
  const [address] = agent.httpAddresses;
  const { caFile, certFile, keyFile } = options.tls;
  const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map((each) => readFile(each)));
  return await new Promise<T>((resolve, reject) => {
    const asked = request(
      {
        host: address?.host,
        port: address?.port,
        path,
        ca,
        cert,
        key,
        servername: 'localhost',
        agent: false,
      },
      (response) => {
        let text = '';
        response.setEncoding('utf8');
        response.on('data', (piece: string) => {
          text += piece;
        });
        response.on('end', () => {
          if (response.statusCode === 200) resolve(JSON.parse(text) as T);
          else reject(new Error(`${response.statusCode}: ${text}`));
        });
      },
    );
    asked.on('error', reject);
    asked.end();
  });
}

async function tokenFile(t: TestContext, server: Started): Promise<string> {
  const caller = must(server.agent.rpc, 'caller');
  const args = make(Pki_CreateJoinToken.request, { Region: 'global', Role: 'client' });
  const { Token } = await caller.call(Pki_CreateJoinToken, args);
  const path = join(await directory(t), 'token');
  await writeFile(path, `${Token}\n`, { mode: 0o600 });
  return path;
}

async function clientOptions(
  t: TestContext,
  server: { readonly rpc: string },
  token: string,
): Promise<AgentOptions> {
  const base = testAgentOptions(await directory(t), { server: null, name: 'node-1', servers: [server.rpc] });
  await mkdir(base.dataDir, { recursive: true });
  return { ...base, tls: autoTls(base.dataDir, 'client', token) };
}

async function eventually<T>(find: () => Promise<T | undefined>): Promise<T> {
  let found: T | undefined;
  await until(async () => {
    found = await find().catch(() => undefined);
    return found !== undefined;
  });
  return must(found, 'answer');
}

test('a server creates its CA and serves HTTPS and RPC with a certificate from it', async (t) => {
  const server = await startServer(t);
  const status = await get<AgentTlsStatus>(server, '/v1/agent/tls/status');
  assert.deepEqual(status.Problems, []);
  assert.deepEqual(
    status.Ports?.map(({ Port, Tls, ClientCertificate }) => [Port, Tls, ClientCertificate]),
    [
      ['http', 'required', 'required'],
      ['rpc', 'required', 'required'],
    ],
  );
  for (const { Served } of status.Ports ?? []) {
    assert.ok(Served?.Names?.includes('server.global.nomad'));
    assert.match(Served?.Holder ?? '', /^server\//);
    assert.equal(Served?.Fingerprint, status.OnDisk?.Fingerprint);
  }
  for (const path of [server.options.tls.keyFile, server.options.tls.certFile]) {
    assert.equal((await stat(path)).mode & 0o077, 0);
  }
});

test('a client joins with a token from a file, registers, and restarts without the token', async (t) => {
  const server = await startServer(t);
  const token = await tokenFile(t, server);
  const options = await clientOptions(t, server, token);
  const client = await start(t, options);
  const nodeId = client.agent.nodeId ?? '';
  const own = await get<AgentTlsStatus>(client, '/v1/agent/tls/status');
  assert.deepEqual(own.Problems, []);
  assert.equal(own.OnDisk?.Holder, `client/${nodeId}`);
  assert.ok(Date.parse(own.Renewal) > 0);
  // The request goes through the server, over the connection that the node opened.
  const seen = await eventually(() => get<AgentTlsStatus>(server, `/v1/agent/tls/status?node_id=${nodeId}`));
  assert.equal(seen.OnDisk?.Serial, own.OnDisk?.Serial);
  await client.agent.stop();
  await rm(token);
  const again = await start(t, options);
  assert.equal(again.agent.nodeId, nodeId);
  const log = [...client.lines, ...server.lines].join('\n');
  assert.equal(log.includes('serai-1-client-'), false, 'no log shows a token');
});

test('a used token is rejected, and the agent reports it and does not start', async (t) => {
  const server = await startServer(t);
  const token = await tokenFile(t, server);
  await start(t, await clientOptions(t, server, token));
  const second = new Agent(await clientOptions(t, server, token), () => {});
  await assert.rejects(second.start(), /unknown, expired or used up/);
});

test('a client without a token explains how to get one', async (t) => {
  const options = await clientOptions(t, { rpc: '127.0.0.1:1' }, '');
  await assert.rejects(new Agent(options, () => {}).start(), /no join token: run "serai join-token/);
});

test('a client that cannot reach a server waits, and stops when canceled', async (t) => {
  const server = await startServer(t);
  const token = await tokenFile(t, server);
  const options = await clientOptions(t, { rpc: '127.0.0.1:1' }, token);
  const stop = new AbortController();
  const lines: string[] = [];
  const waiting = new Agent(options, (line) => lines.push(line)).start({
    signal: stop.signal,
    onWait: () => stop.abort(new Error('told to stop')),
  });
  await assert.rejects(waiting, /told to stop/);
  assert.match(lines.join('\n'), /no new certificate.*127\.0\.0\.1:1/);
});
