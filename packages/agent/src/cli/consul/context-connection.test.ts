// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Secret, systemClock } from '#base';
import { FakeTerminal, TestCa } from '#testing';
import { writeContext } from '../context/saved-context.ts';
import { readBytes, readInput } from '../input.ts';
import { dispatch } from '../run.ts';
import { connectWithContext } from './context-connection.ts';

const ca = await TestCa.create();

/** Starts a fake agent that records the token of each API request. Without an issuer it speaks plain HTTP. */
async function agent(t: TestContext, issuer?: TestCa, HTTPAddrs: readonly string[] = []) {
  const tokens: unknown[] = [];
  const respond: RequestListener = (request, response) => {
    const token = request.headers['x-consul-token'];
    if (request.url !== '/' || token !== undefined) tokens.push(token);
    const body = request.url === '/v1/agent/self' ? { DebugConfig: { HTTPAddrs } } : ['dc1'];
    response.setHeader('connection', 'close').end(JSON.stringify(body));
  };
  const own = await issuer?.issue();
  const server = own
    ? createTlsServer({ cert: own.certificatePem, key: own.keyPem }, respond)
    : createServer(respond);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return { tokens, url: `${own ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Saves a context, and returns its directory. */
async function savedContext(t: TestContext, address = 'https://127.0.0.1:4646'): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-consul-context-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const cli = await ca.issue({ role: 'cli' });
  const laterMs = systemClock.nowMs() + 3_600_000;
  const token = new Secret('operator');
  await writeContext(
    {
      directory,
      address,
      region: 'global',
      serverName: 'server.global.nomad',
      token,
      dataDir: '',
      renewAtMs: laterMs,
      expiresMs: laterMs,
    },
    { ca: ca.issuer.certificatePem, certificate: cli.certificatePem, key: new Secret(cli.keyPem) },
  );
  return directory;
}

/** Saves a context, and returns a function that runs a `consul` command with it and returns the exit code. */
async function operator(t: TestContext, address?: string) {
  const directory = await savedContext(t, address);
  return (url: string, env: Readonly<Record<string, string>> = {}) =>
    dispatch(['consul', 'catalog', 'datacenters', `-http-addr=${url}`], {
      ui: new FakeTerminal(),
      env: { SERAI_CONTEXT: directory, ...env },
      cwd: directory,
      clock: systemClock,
      signal: new AbortController().signal,
      readInput,
      readBytes,
      stdinIsPiped: false,
    });
}

test("the context's agent gets the context's token", async (t) => {
  const run = await operator(t);
  const own = await agent(t, ca);
  assert.deepEqual([await run(own.url), own.tokens], [0, ['operator']]);
});

test("the context's token is not sent over plain HTTP, to another cluster or to another machine", async (t) => {
  const run = await operator(t);
  const plain = await agent(t);
  assert.deepEqual([await run(plain.url), plain.tokens], [0, [undefined]]);
  const foreign = await agent(t, await TestCa.create());
  assert.deepEqual([await run(foreign.url), foreign.tokens], [1, []]);
  assert.deepEqual(
    [await run(foreign.url, { CONSUL_HTTP_SSL_VERIFY: 'false' }), foreign.tokens],
    [0, [undefined]],
  );
  const runRemote = await operator(t, 'https://server.invalid:4646');
  const local = await agent(t, ca);
  assert.deepEqual([await runRemote(local.url), local.tokens], [1, []]);
});

test("a token that the user sets is never replaced by the context's", async (t) => {
  const run = await operator(t);
  const own = await agent(t, ca);
  await run(own.url, { CONSUL_HTTP_TOKEN: 'mine' });
  assert.ok(!own.tokens.includes('operator'));
});

test("NOMAD_TOKEN replaces the context's token, and is sent only to the context's agent", async (t) => {
  const run = await operator(t);
  const own = await agent(t, ca);
  const plain = await agent(t);
  await run(own.url, { NOMAD_TOKEN: 'reader' });
  await run(plain.url, { NOMAD_TOKEN: 'reader' });
  assert.deepEqual([own.tokens, plain.tokens], [['reader'], [undefined]]);
});

test("the local agent's plain port stands for its HTTPS port, but another listener's does not", async (t) => {
  const env = { SERAI_CONTEXT: await savedContext(t) };
  const context = { env, ui: new FakeTerminal(), clock: systemClock, signal: new AbortController().signal };
  const plain = await agent(t);
  const portOf = ({ url }: { readonly url: string }): number => Number(new URL(url).port);
  const tokenWith = async (secure: { readonly url: string }): Promise<string | undefined> =>
    (await connectWithContext(context, plain.url, { http: portOf(plain), https: portOf(secure) }))?.token;
  const addresses = [plain.url.replace('http:', 'tcp:')];
  assert.equal(await tokenWith(await agent(t, ca, addresses)), 'operator');
  assert.equal(await tokenWith(await agent(t, ca, ['tcp://127.0.0.1:1'])), undefined);
  assert.equal(await tokenWith(await agent(t, await TestCa.create(), addresses)), undefined);
  assert.deepEqual(plain.tokens, []);
});
