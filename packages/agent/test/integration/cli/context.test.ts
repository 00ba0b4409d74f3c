// SPDX-License-Identifier: MPL-2.0
// Tests the CLI's certificate against an HTTPS server that requests client certificates and issues new ones.

import assert from 'node:assert/strict';
import { hash, X509Certificate } from 'node:crypto';
import { mkdir, mkdtemp, readdir, readFile, readlink, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { Secret, systemClock, systemRandom } from '../../../src/base/index.ts';
import { dataDirLayout } from '../../../src/bootstrap/layout.ts';
import type { LocalAgent } from '../../../src/bootstrap/local-agent.ts';
import { saveAgentContext } from '../../../src/cli/agent/save-context.ts';
import { apiFlags } from '../../../src/cli/api-flags.ts';
import type { CommandContext } from '../../../src/cli/command.ts';
import { connect } from '../../../src/cli/connection/api.ts';
import { renewContext } from '../../../src/cli/connection/renewal.ts';
import { readContext, type SavedContext, writeContext } from '../../../src/cli/context/saved-context.ts';
import { parseFlags } from '../../../src/cli/flags.ts';
import { requestedKey, roleName, signCertificate } from '../../../src/pki/index.ts';
import { FakeTerminal, TestCa, VirtualClock } from '../../../src/testing/index.ts';

const hourMs = 3_600_000;
const validToken = '11111111-2222-4333-8444-555555555555';
const ca = await TestCa.create();

interface Fake {
  readonly address: string;
  /** The common name and body of each request. */
  readonly asked: { readonly by: string; readonly body: { readonly Label: string } }[];
  /** Whether the server responds with an error. */
  broken: boolean;
  /** The CA that signs new certificates. */
  issuer: TestCa;
  /** Makes the listener present a certificate from `issuer`, and request client certificates from that CA. */
  readonly takeOver: () => Promise<void>;
}

async function secured(by: TestCa): Promise<{ ca: string; cert: string; key: string }> {
  const own = await by.issue({ role: 'server' });
  return { ca: by.issuer.certificatePem, cert: own.certificatePem, key: own.keyPem };
}

async function fake(t: TestContext): Promise<Fake> {
  const state: Omit<Fake, 'address' | 'takeOver'> = {
    asked: [],
    broken: false,
    issuer: ca,
  };
  const server = createServer(
    {
      ...(await secured(ca)),
      requestCert: true,
      rejectUnauthorized: true,
      allowPartialTrustChain: true,
    },
    (request, response) => {
      void (async () => {
        let text = '';
        for await (const chunk of request) text += String(chunk);
        const by = (request.socket as TLSSocket).getPeerCertificate().subject.CN;
        if (request.url === '/v1/acl/token/self')
          return void response
            .writeHead(request.headers['x-nomad-token'] === validToken ? 200 : 403)
            .end('{}');
        if (request.url !== '/v1/pki/cli') return void response.end('[]');
        state.asked.push({ by: String(by), body: JSON.parse(text) });
        if (state.broken) return void response.writeHead(500).end('No cluster leader');
        const { RequestPEM } = JSON.parse(text) as { RequestPEM: string };
        const nowMs = systemClock.nowMs();
        const CertificatePEM = await signCertificate(
          {
            subject: { commonName: 'cli' },
            publicKey: await requestedKey(RequestPEM),
            notBeforeMs: nowMs - 60_000,
            notAfterMs: nowMs + 72 * hourMs,
            dnsNames: [roleName({ role: 'cli', region: 'global' })],
          },
          state.issuer.issuer,
          { random: systemRandom },
        );
        const Bundle = { CAPEM: state.issuer.issuer.certificatePem };
        response.end(JSON.stringify({ Issued: { CertificatePEM, Serial: '1', Bundle } }));
      })();
    },
  );
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => new Promise((resolve) => void server.close(resolve).closeAllConnections()));
  const { port } = server.address() as AddressInfo;
  return Object.assign(state, {
    address: `https://127.0.0.1:${port}`,
    takeOver: async () => server.setSecureContext(await secured(state.issuer)),
  });
}

async function directory(t: TestContext): Promise<string> {
  const path = await mkdtemp(join(tmpdir(), 'serai-context-'));
  t.after(() => rm(path, { recursive: true, force: true, maxRetries: 10 }));
  return path;
}

/** Saves a context whose certificate is due for renewal or has expired. */
async function saved(t: TestContext, server: Fake, times: Partial<SavedContext>): Promise<SavedContext> {
  const at = await directory(t);
  const own = await ca.issue({ role: 'cli' });
  const nowMs = systemClock.nowMs();
  return await writeContext(
    {
      directory: join(at, 'context'),
      address: server.address,
      region: 'global',
      serverName: 'server.global.nomad',
      dataDir: join(at, 'data'),
      renewAtMs: nowMs - hourMs,
      expiresMs: nowMs + hourMs,
      ...times,
    },
    { ca: ca.issuer.certificatePem, certificate: own.certificatePem, key: new Secret(own.keyPem) },
  );
}

async function putServerFiles(dataDir: string, by = ca): Promise<void> {
  const pki = join(dataDir, 'server', 'pki');
  const own = await secured(by);
  await mkdir(pki, { recursive: true });
  await writeFile(join(pki, 'ca.pem'), own.ca);
  await writeFile(join(pki, 'certificate.pem'), own.cert);
  await writeFile(join(pki, 'key.pem'), own.key);
}

const holderOf = async (context: SavedContext): Promise<X509Certificate> =>
  new X509Certificate(await readFile(context.clientCert, 'utf8'));

test('past half its lifetime, the next command uses the certificate to renew it with the same key', async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, {});
  const old = await holderOf(before);
  const key = await readFile(before.clientKey, 'utf8');
  const env = { SERAI_CONTEXT: before.directory };
  const ui = new FakeTerminal();
  const context = { ui, env, clock: systemClock, signal: t.signal } as unknown as Parameters<
    typeof connect
  >[0];
  const { client } = connect(context, parseFlags(apiFlags, []).flags);
  assert.equal((await client.raw({ method: 'GET', path: '/v1/jobs' })).status, 200);
  const after = readContext(env);
  assert.ok(after && after.renewAtMs > systemClock.nowMs() && after.expiresMs > before.expiresMs);
  assert.notEqual((await holderOf(after)).serialNumber, old.serialNumber);
  assert.equal(await readFile(after.clientKey, 'utf8'), key);
  assert.equal(server.asked[0]?.by, 'cli.global.nomad');
  assert.match(server.asked[0]?.body.Label ?? '', /^[\w.-]+$/);
  // A second command finds the certificate already renewed.
  const again = connect(context, parseFlags(apiFlags, []).flags).client;
  assert.equal((await again.raw({ method: 'GET', path: '/v1/jobs' })).status, 200);
  assert.equal(server.asked.length, 1);
});

/** Returns a function that sends requests as one long-running command does, and the clock of that command. */
function runningCommand(t: TestContext, { directory }: SavedContext) {
  const clock = new VirtualClock(systemClock.nowMs());
  const context = { ui: new FakeTerminal(), env: { SERAI_CONTEXT: directory }, clock, signal: t.signal };
  const { client } = connect(context as unknown as CommandContext, parseFlags(apiFlags, []).flags);
  return { clock, request: async () => (await client.raw({ method: 'GET', path: '/v1/jobs' })).status };
}

test('a command that keeps running renews the certificate when that becomes due', async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, { renewAtMs: systemClock.nowMs() + hourMs / 2 });
  const { clock, request } = runningCommand(t, before);
  assert.equal(await request(), 200);
  assert.equal(server.asked.length, 0);
  await clock.advance(0.75 * hourMs);
  assert.deepEqual(await Promise.all([request(), request()]), [200, 200]);
  assert.equal(await request(), 200);
  assert.equal(server.asked.length, 1);
});

test('a command that keeps running follows a CA rotation that another command has saved', async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, { renewAtMs: systemClock.nowMs() + hourMs / 2 });
  const { request } = runningCommand(t, before);
  assert.equal(await request(), 200);
  server.issuer = await TestCa.create();
  await server.takeOver();
  const renewed = await server.issuer.issue({ role: 'cli' });
  await writeContext(
    { ...before, expiresMs: before.expiresMs + hourMs },
    {
      ca: server.issuer.issuer.certificatePem,
      certificate: renewed.certificatePem,
      key: new Secret(renewed.keyPem),
    },
  );
  // Two requests, so that at least one needs a new connection.
  assert.deepEqual(await Promise.all([request(), request()]), [200, 200]);
});

test('a running command tries again after it failed to replace an expired certificate', async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, { expiresMs: systemClock.nowMs() - 1000 });
  const { request } = runningCommand(t, before);
  await assert.rejects(request(), /could not be replaced/);
  await putServerFiles(before.dataDir);
  assert.equal(await request(), 200);
});

test('a failed renewal blocks no command while the certificate is valid, and is reported near expiry', async (t) => {
  const server = await fake(t);
  server.broken = true;
  const nowMs = systemClock.nowMs();
  const ui = new FakeTerminal();
  await renewContext(await saved(t, server, { expiresMs: nowMs + 30 * hourMs }), { clock: systemClock, ui });
  assert.equal(ui.err, '');
  await renewContext(await saved(t, server, { expiresMs: nowMs + hourMs }), { clock: systemClock, ui });
  assert.match(ui.err, /expires soon and was not renewed: .*500.*No cluster leader/);
});

test('an early renewal that fails, as during a change of the CA, is due at the next command', async (t) => {
  const server = await fake(t);
  server.broken = true;
  const before = await saved(t, server, { renewAtMs: systemClock.nowMs() + hourMs / 2 });
  await renewContext(before, { clock: systemClock, ui: new FakeTerminal() });
  assert.equal(readContext({ SERAI_CONTEXT: before.directory })?.renewAtMs, 0);
});

test("on a server's machine, a renewal replaces the context's own certificate with the server's", async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, { expiresMs: systemClock.nowMs() - 1 });
  await putServerFiles(before.dataDir);
  assert.equal(await runningCommand(t, before).request(), 200);
  assert.equal(
    readContext({ SERAI_CONTEXT: before.directory })?.clientKey,
    join(before.dataDir, 'server/pki/key.pem'),
  );
  assert.ok(!(await readdir(before.directory)).includes('cli-key.pem'));
});

test("a command on a server that keeps running follows the server's new CA", async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, {});
  await putServerFiles(before.dataDir);
  const { clock, request } = runningCommand(t, before);
  assert.equal(await request(), 200);
  server.issuer = await TestCa.create();
  await server.takeOver();
  await putServerFiles(before.dataDir, server.issuer);
  await clock.advance(60_000);
  assert.deepEqual(await Promise.all([request(), request()]), [200, 200]);
  assert.equal(server.asked.length, 0);
});

test('an expired certificate on another machine is an error that explains the fix', async (t) => {
  const server = await fake(t);
  const before = await saved(t, server, { expiresMs: systemClock.nowMs() - 1 });
  await assert.rejects(
    renewContext(before, { clock: systemClock, ui: new FakeTerminal() }),
    /context\.json has expired and could not be replaced: .*"serai context invite"/,
  );
  assert.equal(server.asked.length, 0);
});

/** A local server with ACLs, and a context of 0.6.0 for it that has this token. */
async function withOldContext(t: TestContext, token: string) {
  const server = await fake(t);
  const { dataDir, directory } = await saved(t, server, { token: new Secret(token) });
  await putServerFiles(dataDir);
  const pki = (name: string): string => join(dataDir, 'server', 'pki', name);
  const env = { SERAI_CONTEXT: directory };
  const save = ({ address }: Fake = server) =>
    saveAgentContext(
      { ui: new FakeTerminal(), env, clock: systemClock } as unknown as CommandContext,
      dataDirLayout(dataDir),
      {
        role: 'server',
        region: 'global',
        ownCa: true,
        address,
        serverName: 'server.global.nomad',
        config: { acl: { enabled: true }, tls: { joinTokenFile: '' } },
        files: { caCert: pki('ca.pem'), clientCert: pki('certificate.pem'), clientKey: pki('key.pem') },
      } as unknown as LocalAgent,
      'agent',
    );
  const backups = async () =>
    (await readdir(join(directory, '..'))).filter((name) => name.includes('.replaced-'));
  return { env, dataDir, directory, save, backups };
}

test('during an upgrade, the context keeps working without its copy of operator-token', async (t) => {
  const { env, dataDir, directory, save, backups } = await withOldContext(t, validToken);
  await writeFile(join(dataDir, 'operator-token'), `${validToken}\n`, { mode: 0o600 });
  await save();
  assert.equal(await readlink(join(directory, 'token')), join(dataDir, 'machine-token'));
  assert.equal(readContext(env)?.token?.reveal(), validToken);
  assert.deepEqual(await backups(), []);
});

test('the copy of operator-token also goes if the agent has deleted that file first', async (t) => {
  const { env, dataDir, save, backups } = await withOldContext(t, validToken);
  await writeFile(join(dataDir, 'operator-token.sha256'), hash('sha256', validToken), { mode: 0o600 });
  await writeFile(join(dataDir, 'in-memory'), 'of-the-machine\n', { mode: 0o600 });
  await symlink('in-memory', join(dataDir, 'machine-token'));
  await save();
  assert.equal(readContext(env)?.token?.reveal(), 'of-the-machine');
  assert.deepEqual(await backups(), []);
});

test("a token that a person has saved in a server's context stays, and follows its agent to a new address", async (t) => {
  const { env, save } = await withOldContext(t, validToken);
  const moved = await fake(t);
  await save(moved);
  assert.deepEqual(
    [readContext(env)?.address, readContext(env)?.token?.reveal()],
    [moved.address, validToken],
  );
});

test('a saved token that the cluster does not know is moved to a backup', async (t) => {
  const { dataDir, directory, save, backups } = await withOldContext(t, 'of-another-cluster');
  await save();
  assert.equal(await readlink(join(directory, 'token')), join(dataDir, 'machine-token'));
  assert.equal((await backups()).length, 1);
});
