// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { systemClock } from '#base';
import { pauseImage, readPauseBinary } from './pause-image.ts';

/** Runs the binary until it sleeps in a system call, then stops it. */
async function sleeps(t: TestContext, arch: string, emulator: readonly string[]): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'serai-pause-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'pause');
  writeFileSync(path, await readPauseBinary(arch), { mode: 0o755 });
  const [command = '', ...args] = [...emulator, path];
  const child = spawn(command, args, { stdio: 'ignore' });
  const ended = new Promise((resolve) => child.once('exit', (code, signal) => resolve(signal ?? code)));
  const state = (): string => readFileSync(`/proc/${child.pid}/stat`, 'latin1').split(') ')[1]?.[0] ?? '';
  const isPause = (): boolean => readFileSync(`/proc/${child.pid}/cmdline`, 'latin1').includes(path);
  // A wrong instruction would crash the process, and a wrong system call would keep it from sleeping.
  for (
    let calm = 0;
    calm < 5;
    calm = child.exitCode === null && isPause() && state() === 'S' ? calm + 1 : 0
  ) {
    assert.equal(child.signalCode, null);
    await systemClock.sleep(5);
  }
  child.kill('SIGKILL');
  assert.equal(await ended, 'SIGKILL');
}

test('the pause binary sleeps on the host architecture', (t) =>
  sleeps(t, process.arch === 'x64' ? 'amd64' : 'arm64', []));

const emulator = 'qemu-aarch64-static';
const skip = spawnSync(emulator, ['--version']).status === 0 ? false : `needs ${emulator}`;
test('the pause binary sleeps on emulated arm64', { skip }, (t) => sleeps(t, 'arm64', [emulator]));

test('the pause image is reproducible, and an unsupported architecture is an error', async () => {
  assert.deepEqual(await pauseImage('amd64'), await pauseImage('amd64'));
  await assert.rejects(readPauseBinary('riscv64'), /set "infra_image" of plugin "docker"/);
});
