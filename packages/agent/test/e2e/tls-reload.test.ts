// SPDX-License-Identifier: MPL-2.0
// Reloads certificates while the agent serves requests. Invalid ones are rejected with a reason and change nothing, and
// valid ones cause no request to fail. With SERAI_RELOAD_SECONDS=600, the last test runs that long.

import assert from 'node:assert/strict';
import { readdirSync, renameSync } from 'node:fs';
import { Agent as Sockets } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestCa } from '../../src/testing/test-ca.ts';
import { HttpsUser } from './stage/https-user.ts';
import { eventually, waitTimeoutMs } from './stage/program.ts';
import { Stage, type TestAgent } from './stage/stage.ts';

const ca = await TestCa.create();
const otherCa = await TestCa.create();
const hourMs = 3_600_000;
const twoYearsMs = 2 * 365 * 24 * hourMs;

interface Files {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

async function issued(options: Parameters<TestCa['issue']>[0] = {}, from = ca): Promise<Files> {
  const { certificatePem, keyPem } = await from.issue(options);
  return { ca: ca.issuer.certificatePem, cert: certificatePem, key: keyPem };
}

function put(stage: Stage, files: Files): void {
  for (const [name, text] of Object.entries(files)) stage.file(`${name}.pem`, text);
}

/** Renames the files into place one at a time, so that a reload never reads a partial file. */
function swap(stage: Stage, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    stage.file(`${name}.new`, text);
    renameSync(join(stage.directory, `${name}.new`), join(stage.directory, `${name}.pem`));
  }
}

const block = (directory: string): string => `tls {
  http      = true
  rpc       = true
  ca_file   = "${directory}/ca.pem"
  cert_file = "${directory}/cert.pem"
  key_file  = "${directory}/key.pem"
  verify_server_hostname = true
  verify_https_client    = true
}`;

async function agentWithTls(stage: Stage): Promise<TestAgent> {
  put(stage, await issued());
  return await stage.agent({ hcl: block(stage.directory) });
}

async function user(agent: TestAgent, options: { sockets?: Sockets } = {}): Promise<HttpsUser> {
  const { certificatePem, keyPem } = await ca.issue({ role: 'cli' });
  const tls = { ca: ca.issuer.certificatePem, cert: certificatePem, key: keyPem };
  return new HttpsUser(agent.address, tls, options.sockets);
}

const good = await issued();
const encrypted = good.key
  .replace('PRIVATE KEY', 'ENCRYPTED PRIVATE KEY')
  .replace('PRIVATE KEY-----\n-', 'x');
const bad: readonly (readonly [string, () => Promise<Files>, RegExp])[] = [
  ['garbage', async () => ({ ...good, cert: 'hello\n' }), /cert\.pem: holds no PEM block/],
  ['empty', async () => ({ ...good, key: '' }), /key\.pem: is empty/],
  [
    'half written',
    async () => ({ ...good, cert: good.cert.slice(0, 200) }),
    /cert\.pem: line 1: .*half written/,
  ],
  [
    'of another key',
    async () => ({ ...good, key: (await issued()).key }),
    /key\.pem: does not belong to the/,
  ],
  [
    'encrypted',
    async () => ({ ...good, key: encrypted.replaceAll('END PRIVATE', 'END ENCRYPTED PRIVATE') }),
    /key\.pem: the private key is encrypted/,
  ],
  [
    'of a client',
    () => issued({ role: 'client' }),
    /needs a certificate for "server\.global\.nomad".*has "client\.global\.nomad"/,
  ],
  ['of another region', () => issued({ region: 'eu' }), /has "server\.eu\.nomad"/],
  ['of another CA', () => issued({}, otherCa), /cert\.pem: .*was not signed by a CA in/],
  [
    'expired two years ago',
    () => issued({ notBeforeMs: -twoYearsMs - hourMs, notAfterMs: -twoYearsMs }),
    /expired at .*clock says/,
  ],
  [
    'valid in two years',
    () => issued({ notBeforeMs: twoYearsMs, notAfterMs: twoYearsMs + hourMs }),
    /is not valid before .*clock says/,
  ],
  [
    'a key where the CA belongs',
    async () => ({ ...good, ca: good.key }),
    /ca\.pem: line 1: holds a private key/,
  ],
];

test('invalid TLS files prevent startup and leave a running agent unchanged', async (t) => {
  const stage = new Stage(t);
  const agent = await agentWithTls(stage);
  const who = await user(agent);
  t.after(() => who.close());
  const served = (await who.get('/v1/agent/tls')).serial;
  for (const [what, make, reason] of bad) {
    await t.test(`a reload rejects invalid files: ${what}`, async () => {
      put(stage, await make());
      const answer = await who.send('PUT', '/v1/agent/reload');
      assert.equal(answer.status, 400, answer.text);
      assert.match(answer.text, reason);
      assert.equal((await who.get('/v1/agent/tls')).serial, served);
    });
  }
  // The failure may have been counted in a different metrics interval than the one that is currently reported.
  await eventually('failures are counted', waitTimeoutMs, async () =>
    (await who.get('/v1/metrics')).text.includes('nomad.agent.reload_failed') ? true : undefined,
  );

  for (const [what, make, reason] of bad.slice(0, 3)) {
    await t.test(`an agent does not start with invalid files: ${what}`, async () => {
      put(stage, await make());
      const second = stage.file('second.hcl', block(stage.directory));
      const result = await stage.start(['agent', '-dev', '-config', second]).ended;
      assert.equal(result.code, 1);
      assert.match(result.stderr, reason);
      assert.doesNotMatch(result.stderr, /\n\s+at /);
    });
  }

  await t.test('valid files take effect immediately', async () => {
    put(stage, await issued());
    assert.equal((await who.send('PUT', '/v1/agent/reload')).status, 200);
    assert.notEqual((await who.get('/v1/agent/tls')).serial, served);
  });
});

test('a reload every 100 ms under load drops no request and leaves nothing open', {
  timeout: 700_000,
}, async (t) => {
  const seconds = Number(process.env['SERAI_RELOAD_SECONDS'] ?? 4);
  const stage = new Stage(t);
  const agent = await agentWithTls(stage);
  const sockets = new Sockets({ keepAlive: true, maxCachedSessions: 0 });
  const who = await user(agent, { sockets });
  t.after(() => who.close());
  const descriptors = (): number => readdirSync(`/proc/${agent.running.pid}/fd`).length;
  await who.get('/v1/nodes');
  const before = descriptors();
  const end = performance.now() + seconds * 1_000;
  const going = (): boolean => performance.now() < end;
  const count = { requests: 0, reloads: 0, probes: 0 };

  async function work(): Promise<void> {
    while (going()) {
      const answer = await who.get('/v1/nodes');
      assert.equal(answer.status, 200);
      count.requests += 1;
    }
  }
  async function reload(): Promise<void> {
    const sets = [await issued(), await issued(), await issued()];
    while (going()) {
      const files = sets[count.reloads % sets.length];
      assert.ok(files);
      swap(stage, files);
      agent.running.child.kill('SIGHUP');
      count.reloads += 1;
      await sleep(100);
    }
  }
  /** Checks continuously that plain HTTP requests never succeed. */
  async function probe(): Promise<void> {
    while (going()) {
      const text = await plain(agent.address);
      assert.doesNotMatch(text, /^HTTP\/1\.[01] 200/);
      count.probes += 1;
      await sleep(20);
    }
  }
  await Promise.all([work(), work(), work(), work(), reload(), probe()]);
  t.diagnostic(`${count.requests} requests, ${count.reloads} reloads, ${count.probes} probes`);
  assert.ok(count.requests > 0 && count.reloads > 1 && count.probes > 0);
  // A reload that overlaps the next swap is rejected, and the last one may still be running.
  await agent.running.until(/configuration reloaded/);
  for (let i = 0; i < 150 && descriptors() > before + 8; i++) await sleep(100);
  assert.ok(descriptors() <= before + 8, `${before} descriptors before, ${descriptors()} after`);
});

function plain(address: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(4646, address);
    let text = '';
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      text += chunk.toString('latin1');
    });
    socket.on('close', () => resolve(text));
    socket.write('GET /v1/nodes HTTP/1.1\r\nHost: localhost\r\n\r\n');
  });
}
