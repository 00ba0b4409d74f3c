// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { make, Pki_Renew } from '@serai/api';
import { systemClock } from '#base';
import { currentRevocations } from '#state';
import { FakeTerminal, PkiServer, TestMachine, testHttp } from '#testing';
import { dispatch } from '../../run.ts';

interface Stage {
  readonly server: PkiServer;
  readonly directory: string;
  run(line: string): Promise<{ readonly code: number; readonly out: string; readonly err: string }>;
}

/** Sets up the CLI to talk over HTTP to a server with a CA. */
async function stage(t: TestContext): Promise<Stage> {
  const server = await PkiServer.start(t);
  const directory = await mkdtemp(join(tmpdir(), 'serai-ca-commands-'));
  t.after(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
  const http = await testHttp(t, { dependencies: { rpc: server.server.localCaller() } });
  return {
    server,
    directory,
    run: async (line) => {
      const ui = new FakeTerminal();
      const code = await dispatch(line.split(' '), {
        ui,
        env: { NOMAD_ADDR: `http://127.0.0.1:${http.port}` },
        cwd: directory,
        clock: systemClock,
        signal: new AbortController().signal,
        readInput: (path) => readFile(path, 'utf8'),
        readBytes: (path) => readFile(path),
        stdinIsPiped: false,
        program: 'serai',
      });
      return { code, out: ui.out, err: ui.err };
    },
  };
}

test('a token is printed alone, listed without its secret, and deleted', async (t) => {
  const { run } = await stage(t);
  const made = await run('join-token create -role client -ttl 5m -uses 3 -node-name web-*');
  assert.equal(made.code, 0, made.err);
  assert.match(made.out, /^serai-1-client-[a-z2-7]{52}-[a-z2-7]{13}-[a-z2-7]{26}\n$/);
  assert.match(made.err, /Uses += 3/);
  const list = await run('join-token list');
  assert.match(list.out, /web-\*/);
  const secret = made.out.trim().split('-').at(-1) ?? '';
  assert.ok(!list.out.includes(secret) && !(await run('join-token list -json')).out.includes(secret));
  const id = made.out.trim().split('-').at(-2) ?? '';
  assert.equal((await run(`join-token delete ${id}`)).code, 0);
  assert.match((await run('join-token list')).out, /No join tokens found/);
  assert.match((await run(`join-token delete ${id}`)).err, /there is no join token/);
});

test('invalid token flags are rejected with their limits', async (t) => {
  const { run } = await stage(t);
  for (const [line, expected] of [
    ['join-token create -role admin', /client or server/],
    ['join-token create -ttl 25h', /between 1 second and 24 hours/],
    ['join-token create -uses 5000', /1 to 1000 uses/],
    ['join-token create -role server -node-pool gpu', /servers cannot have a node pool/],
  ] as const) {
    const { code, err } = await run(line);
    assert.equal(code, 1, line);
    assert.match(err, expected);
  }
});

test('a rotation can be followed from start to finish', async (t) => {
  const { run, server } = await stage(t);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  assert.match((await run('ca status')).out, /State += steady/);
  assert.match((await run('ca rotate -finish')).err, /still have certificates|no rotation is in progress/);
  assert.match((await run('ca rotate')).out, /copy of ca\.pem/);
  assert.match((await run('ca status')).out, new RegExp(`client/${machine.id}`));
  assert.match((await run('ca rotate -finish')).err, /still have certificates of an old root/);
  const { rpc } = machine.connect(t, server);
  await rpc.call(
    Pki_Renew,
    make(Pki_Renew.request, { Region: 'global', RequestPEM: await machine.request() }),
  );
  while (/server\//.test((await run('ca status')).out)) await new Promise((resolve) => setImmediate(resolve));
  assert.match((await run('ca status')).out, /all renewed.*copy of ca\.pem/s);
  const finished = await run('ca rotate -finish');
  assert.equal(finished.code, 0, finished.err);
  assert.doesNotMatch((await run('ca status')).out, /ca\.pem/);
  assert.match((await run('ca status')).out, /State += steady/);
});

test('a CA from tls ca create is imported using the default file names', async (t) => {
  const { run } = await stage(t);
  assert.match((await run('ca import')).err, /nomad-agent-ca\.pem/);
  assert.equal((await run('tls ca create')).code, 0);
  const imported = await run('ca import');
  assert.equal(imported.code, 0, imported.err);
  assert.match(imported.out, /copy of ca\.pem/);
  assert.match((await run('ca status')).out, /rotating/);
  assert.match((await run('ca import')).err, /is active already/);
});

test('conflicting rotation flags are rejected', async (t) => {
  const { run, directory } = await stage(t);
  await writeFile(join(directory, 'a.pem'), 'x');
  for (const [line, expected] of [
    ['ca rotate -finish -csr', /only one of/],
    ['ca rotate -key a.pem', /-key needs -cert/],
    ['ca rotate -force', /-force needs -finish/],
    ['ca rotate -cert a.pem', /certificate/],
  ] as const) {
    const { code, err } = await run(line);
    assert.equal(code, 1, line);
    assert.match(err, expected);
  }
});

test('a CA signing request stays pending and can be requested again', async (t) => {
  const { run } = await stage(t);
  const first = await run('ca rotate -csr');
  assert.match(first.out, /^-----BEGIN CERTIFICATE REQUEST-----/);
  assert.match((await run('ca status')).out, /a CA signing request is pending/);
  const second = await run('ca rotate -csr');
  assert.equal(second.code, 0);
});

test('certificates are listed, and revoked by serial or holder', async (t) => {
  const { run, server } = await stage(t);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token({ Uses: 1 }) });
  const list = await run('cert list -role client');
  assert.match(list.out, new RegExp(`${machine.issued?.Serial} +client/${machine.id}`));
  assert.match((await run(`cert revoke ${machine.issued?.Serial}`)).out, /1 certificate\(s\)/);
  assert.match((await run('cert list -revoked')).out, /revoked/);
  assert.match((await run(`cert revoke client/${machine.id}`)).out, /0 certificate\(s\)/);
  assert.match((await run('cert revoke 1234')).err, /no certificate with the serial 1234/);
  assert.match((await run('cert revoke admin/x')).err, /invalid holder/);
  assert.match((await run('cert revoke client/x')).err, /is not the holder of a certificate/);

  // Simulates restoring a snapshot that was taken before the machine joined.
  const unlisted = 'client/11111111-2222-4333-8444-555555555555';
  const { code, err } = await run(`cert revoke ${unlisted}`);
  assert.deepEqual([code, /No valid certificate of this holder is on record/.test(err)], [0, true]);
  assert.ok(
    currentRevocations(server.server.context.store.snapshot(), systemClock.nowMs()).holders.includes(
      unlisted,
    ),
  );
});

test('a rotation names the absent machines that its end locks out', async (t) => {
  const { run, server } = await stage(t);
  const machine = new TestMachine();
  await machine.claim(t, server, { token: await server.token() });
  await server.server.context.writes.write('expire', (tx) => {
    const row = tx.get('pkiHolders', `client/${machine.id}`);
    if (row) tx.put('pkiHolders', { ...row, NotAfter: new Date(Date.now() - 1_000).toISOString() });
  });
  const named = new RegExp(`must join again:\nclient/${machine.id}`);
  assert.doesNotMatch((await run('ca status')).out, named);

  await run('ca rotate');
  assert.match((await run('ca status')).out, named);
  assert.match((await run('ca rotate -finish')).err, named);
});
