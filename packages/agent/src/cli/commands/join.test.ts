// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { seededRandom, systemClock, systemRandom } from '#base';
import { createJoinToken, createRoot, formatJoinToken, issueLeaf, newKey, rootPin } from '#pki';
import { FakeTerminal } from '#testing';
import { dispatch } from '../run.ts';
import { parseJoinTarget } from './join.ts';

const pin = 'a'.repeat(52);
const tokenFor = (role: 'server' | 'client'): string =>
  formatJoinToken(createJoinToken(role, pin, seededRandom(1))).reveal();
const token = tokenFor('client');

test("the server's host and port follow the token", () => {
  assert.deepEqual(parseJoinTarget(`${token}@10.0.0.1`), { token, role: 'client', server: '10.0.0.1:4647' });
  assert.deepEqual(parseJoinTarget(`${token}@host.example:5647`), {
    token,
    role: 'client',
    server: 'host.example:5647',
  });
  assert.deepEqual(parseJoinTarget(`${token}@[fd00::1]:5647`), {
    token,
    role: 'client',
    server: '[fd00::1]:5647',
  });
  assert.deepEqual(parseJoinTarget(`${token}@fd00::1`), { token, role: 'client', server: '[fd00::1]:4647' });
});

test('an invalid token or one without a host is rejected without being echoed', () => {
  const cases: readonly [string, RegExp][] = [
    [token, /must be followed by the server's host/],
    [`${token}@`, /no host after the @/],
    [`${token.slice(0, -1)}@h`, /was it copied completely/],
  ];
  for (const [text, message] of cases) {
    assert.throws(
      () => parseJoinTarget(text),
      (error: Error) => {
        assert.match(error.message, message);
        assert.ok(!error.message.includes(token.slice(60)), 'the secret is not repeated');
        return true;
      },
    );
  }
});

async function run(
  t: TestContext,
  argv: readonly string[],
): Promise<{ code: number; ui: FakeTerminal; data: string }> {
  const home = await mkdtemp(join(tmpdir(), 'serai-join-'));
  t.after(() => rm(home, { recursive: true, force: true, maxRetries: 10 }));
  const data = join(home, 'data');
  const ui = new FakeTerminal();
  const code = await dispatch([...argv.map((word) => word.replace('DATA', data))], {
    ui,
    env: { HOME: home },
    cwd: home,
    clock: systemClock,
    signal: new AbortController().signal,
    readInput: async () => `${token}@10.0.0.1\n`,
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: true,
    program: '/opt/serai/serai',
  });
  return { code, ui, data };
}

test('-systemd prints a unit and writes the configuration without starting the agent', async (t) => {
  const { code, ui, data } = await run(t, ['join', '-systemd', '-data-dir=DATA', '-bind=127.0.0.1', '-']);
  assert.equal(code, 0, ui.err);
  assert.match(ui.out, /^ExecStart=\/opt\/serai\/serai up -foreground -data-dir=/m);
  assert.ok(!ui.out.includes(token));
  assert.deepEqual((await readdir(data)).toSorted(), ['join-token', 'serai.hcl']);
  const up = await run(t, ['up', '-systemd', '-data-dir=DATA', '-bind=127.0.0.1']);
  assert.equal(up.code, 0, up.ui.err);
  assert.match(up.ui.out, /^\[Service\]$/m);
});

test('a server gets a configuration of its own', async (t) => {
  const { code, ui, data } = await run(t, [
    'join',
    '-server',
    '-systemd',
    '-data-dir=DATA',
    '-bind=127.46.49.1',
    `${tokenFor('server')}@10.0.0.1`,
  ]);
  assert.equal(code, 0, ui.err);
  const text = await readFile(join(data, 'serai.hcl'), 'utf8');
  assert.match(text, /engine = "etcd"/);
  assert.match(text, /^ui \{\n +address = "127\.46\.49\.1:4649"/m);
  assert.ok(!(await readdir(data)).includes('operator-token'));
  assert.match(text, /servers += \["10\.0\.0\.1:4647"\]/);
});

test('a server joins without the web UI’s port if another program has it', async (t) => {
  const other = createServer().listen(4649, '127.46.49.2');
  t.after(() => void other.close());
  await once(other, 'listening');
  const configOf = async (...flags: readonly string[]): Promise<string> => {
    const target = `${tokenFor('server')}@10.0.0.1`;
    const common = ['-server', '-systemd', '-data-dir=DATA', '-bind=127.46.49.2'];
    const { code, ui, data } = await run(t, ['join', ...common, ...flags, target]);
    assert.equal(code, 0, ui.err);
    return await readFile(join(data, 'serai.hcl'), 'utf8');
  };
  assert.doesNotMatch(await configOf(), /127\.46\.49\.2:4649/);
  assert.match(await configOf('-ui-port=4649'), /127\.46\.49\.2:4649/);
});

test('a data directory that already has an agent is not joined again', async (t) => {
  const home = await mkdtemp(join(tmpdir(), 'serai-join-'));
  t.after(() => rm(home, { recursive: true, force: true, maxRetries: 10 }));
  await writeFile(join(home, 'serai.hcl'), 'region = "global"\n');
  const stopped = createServer().listen(0, '127.0.0.1');
  await once(stopped, 'listening');
  const { port } = stopped.address() as AddressInfo;
  await once(stopped.close(), 'close');
  const { code, ui } = await run(t, ['join', `-data-dir=${home}`, `${token}@127.0.0.1:${port}`]);
  assert.equal(code, 1);
  assert.match(ui.err, /refuses the connection.*Still trying/s);
  assert.match(ui.err, /belongs to an agent already: start it with "serai up -data-dir=/);
  assert.match(ui.err, /first run "serai reset -data-dir=/);
});

test('existing state without serai.hcl gets a new file only on request, and only for its role', async (t) => {
  const cases = [
    { state: 'server/node-id', fits: ['up'], other: ['join', `${token}@h`] },
    { state: 'client/client-id', fits: ['join', `${token}@h`], other: ['up'] },
  ];
  for (const { state, fits, other } of cases) {
    const data = await mkdtemp(join(tmpdir(), 'serai-join-'));
    t.after(() => rm(data, { recursive: true, force: true, maxRetries: 10 }));
    await mkdir(join(data, state, '..'));
    await writeFile(join(data, state), 'id');
    const flags = ['-systemd', `-data-dir=${data}`, '-bind=127.0.0.1'];
    for (const argv of [fits, other, [...other, '-new-config']]) {
      const { code, ui } = await run(t, [...argv, ...flags]);
      assert.equal(code, 1);
      assert.match(ui.err, new RegExp(`serai.hcl is missing.*serai ${fits[0]} -new-config`, 's'));
      assert.equal((await readdir(data)).length, 1, 'nothing is written');
    }
    const { code, ui } = await run(t, [...fits, ...flags, '-new-config']);
    assert.equal(code, 0, ui.err);
    assert.ok((await readdir(data)).includes('serai.hcl'));
  }
});

test("a client rejoins with a new token after its cluster's CA was replaced", async (t) => {
  const { data } = await run(t, [
    'join',
    '-systemd',
    '-data-dir=DATA',
    '-bind=127.0.0.1',
    `${token}@10.0.0.1`,
  ]);
  const clock = systemClock;
  const names = { clusterId: systemRandom.uuid(), region: 'global' };
  const before = await createRoot(names, { clock, random: systemRandom });
  const now = await createRoot(names, { clock, random: systemRandom });
  await mkdir(join(data, 'client', 'pki'), { recursive: true });
  await writeFile(join(data, 'client', 'pki', 'ca.pem'), before.certificatePem + now.certificatePem);
  const leaf = await issueLeaf(
    before,
    {
      identity: { ...names, role: 'client', holder: systemRandom.uuid() },
      publicKey: createPublicKey(newKey()),
      lifetimeMs: 60_000,
    },
    { clock, random: systemRandom },
  );
  await writeFile(join(data, 'client', 'pki', 'certificate.pem'), leaf.certificatePem);
  const invited = (root: { readonly certificatePem: string }): string =>
    formatJoinToken(createJoinToken('client', rootPin(root.certificatePem), systemRandom)).reveal();
  const again = (invitation: string) => run(t, ['join', '-systemd', `-data-dir=${data}`, invitation]);

  const known = await again(`${invited(before)}@10.0.0.1`);
  assert.match(known.ui.err, /belongs to an agent already/, 'it is no stranger');
  const elsewhere = await again(`${invited(now)}@10.9.9.9`);
  assert.match(elsewhere.ui.err, /knows other servers \(10\.0\.0\.1:4647\)/);

  const fresh = invited(now);
  const { code, ui } = await again(`${fresh}@10.0.0.1`);
  assert.equal(code, 0, ui.err);
  assert.equal(await readFile(join(data, 'join-token'), 'utf8'), `${fresh}\n`);
});

test('usage errors are reported before anything is written', async (t) => {
  const cases: readonly [string[], RegExp][] = [
    [['join', '-data-dir=DATA'], /takes one argument/],
    [['join', '-data-dir=DATA', 'x'], /must be followed by the server's host/],
    [['join', '-data-dir=DATA', `${tokenFor('server')}@h`], /for a server: add -server, or .*-role client/],
    [['join', '-server', '-data-dir=DATA', `${token}@h`], /for a client: remove -server/],
    [['join', '-no-client', '-data-dir=DATA', `${token}@h`], /-no-client requires -server/],
    [['join', '-data-dir=DATA', '-bind=x', `${token}@h`], /-bind takes an IP address/],
    [['up', '-data-dir=DATA', 'x'], /takes no arguments/],
    [['up', '-data-dir=DATA', '-http-port=4647'], /must differ/],
    [['down', 'x'], /takes no arguments/],
  ];
  for (const [argv, message] of cases) {
    const { code, ui, data } = await run(t, argv);
    assert.equal(code, 1, argv.join(' '));
    assert.match(ui.err, message);
    await assert.rejects(readdir(data), /ENOENT/);
  }
});
