// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { nullLogger, systemClock, systemRandom } from '#base';
import { KeptProcess, type SocketGrant, socketGrantName } from '#supervisor';
import { freePort, until } from '#testing';
import type { EchoConfig } from './kept-echo.ts';

const entry = fileURLToPath(new URL('./kept-echo.ts', import.meta.url));
const uid = 65_530;

async function ask(socket: Socket): Promise<{ pid: number; uid: number; word: string }> {
  socket.write('?');
  return JSON.parse(String((await once(socket, 'data'))[0]));
}

test('a kept worker outlives its agent, a crash and an upgrade, and gets only granted sockets', {
  timeout: 180_000,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'kept-'));
  const agent = (nodeFlags: string[]): KeptProcess<EchoConfig, never> => {
    const dependencies = { clock: systemClock, random: systemRandom, log: nullLogger, onReport: () => {} };
    const kept = new KeptProcess<EchoConfig, never>(
      { name: 'test', directory, entry, uid, nodeFlags },
      dependencies,
    );
    t.after(() => kept.stop());
    return kept;
  };
  // The keeper exits when its directory is gone.
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const port = await freePort();
  const dial = (): Socket => {
    const socket = connect(port, '127.0.0.1').on('error', () => {});
    t.after(() => socket.destroy());
    return socket;
  };
  const grant: SocketGrant = { kind: 'listen', address: '127.0.0.1', port };
  const setup = (word: string, probes: string[] = []) => ({
    config: { listener: socketGrantName(grant), word, probes },
    sockets: [grant],
  });

  const first = agent([]);
  const probes = [socketGrantName({ ...grant, kind: 'connect' }), `${'./'.repeat(11)}../command`, 'short'];
  first.set(setup('one', probes));
  assert.deepEqual(Object.values(await first.applied()), ['EACCES', 'EINVAL', 'EINVAL']);
  const before = await ask(dial());
  assert.equal(before.uid, process.getuid?.() === 0 ? uid : process.getuid?.());
  assert.match(readFileSync(`/proc/${before.pid}/status`, 'utf8'), /CapPrm:\s+0+\n.*NoNewPrivs:\s+1/s);

  assert.doesNotMatch(readFileSync(join(directory, 'config.json'), 'utf8'), /"one"/);

  await first.stop();
  process.kill(before.pid, 'SIGKILL');
  await until(() => !existsSync(`/proc/${before.pid}`));
  const open = dial();
  const restarted = await ask(open);
  assert.equal(
    restarted.word,
    'one',
    'the connection waited for a worker that read its configuration from disk',
  );

  const upgraded = agent(['--no-warnings']);
  const keyPath = (): string => `/dev/shm/serai-${readFileSync(join(directory, 'config-key-id'), 'utf8')}`;
  assert.match(await upgraded.runningConfig(), /"one"/);
  rmSync(keyPath());
  assert.equal(await upgraded.runningConfig(), '', 'the disk alone does not decrypt it');
  writeFileSync(join(directory, 'config.json'), JSON.stringify(setup('unencrypted').config));
  assert.match(await upgraded.runningConfig(), /"unencrypted"/, 'as 0.5.0 stored it');

  upgraded.set(setup('two'));
  await upgraded.applied();
  assert.notEqual(upgraded.pid, restarted.pid);
  await until(async () => (await ask(open)).word === 'two');
  assert.equal((await ask(open)).pid, restarted.pid, 'the replaced worker keeps its connection');
  open.destroy();
  await until(() => !existsSync(`/proc/${restarted.pid}`));
  const { pid } = await ask(dial());
  assert.equal(pid, upgraded.pid);

  assert.match(await upgraded.runningConfig(), /"two"/);
  const key = keyPath();
  assert.ok(existsSync(key), 'a lost key is replaced');

  upgraded.set(null);
  await upgraded.applied();
  assert.equal(existsSync(key), false);
  assert.equal(existsSync(`/proc/${pid}`), false);
  assert.equal(existsSync(join(directory, 'config.json')), false);
  await assert.rejects(once(dial(), 'connect'), { code: 'ECONNREFUSED' });
});

test('a worker that is waiting for its agent ends when its directory is deleted', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'kept-'));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const kept = new KeptProcess<EchoConfig, never>(
    { name: 'test', directory, entry, uid, nodeFlags: [] },
    { clock: systemClock, random: systemRandom, log: nullLogger, onReport: () => {} },
  );
  t.after(() => kept.stop());
  const grant: SocketGrant = { kind: 'listen', address: '127.0.0.1', port: await freePort() };
  kept.set({ config: { listener: socketGrantName(grant), word: '', probes: [] }, sockets: [grant] });
  await kept.applied();
  const { pid } = kept;
  assert.ok(existsSync(`/proc/${pid}`));
  await kept.stop();
  rmSync(directory, { recursive: true });
  await until(() => !existsSync(`/proc/${pid}`));
});
