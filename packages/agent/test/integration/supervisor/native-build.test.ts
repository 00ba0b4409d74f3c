// SPDX-License-Identifier: MPL-2.0
// The supervisor behaves the same however it is built: prebuilt, compiled on first use, and for arm64 under an emulator.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import fc from 'fast-check';
import { nullLogger, systemClock } from '#base';
import { locateHelper, Supervisor } from '#supervisor';
import { TaskSandbox } from '../../conformance/drivers/task-sandbox.ts';
import { isRoot } from './fixture.ts';

const native = fileURLToPath(new URL('../../../src/supervisor/native/', import.meta.url));

function has(program: string): boolean {
  try {
    execFileSync(program, ['--version'], { stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

function temporary(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'serai-native-'));
  t.after(() => rmSync(directory, { recursive: true, maxRetries: 10 }));
  return directory;
}

/** Runs a task under the helper: output, exit code, signal, descendants, failed start. */
async function behaves(t: TestContext, helperPath: string): Promise<void> {
  const sandbox = new TaskSandbox(t);
  const supervisor = new Supervisor(
    { cacheDir: sandbox.base, helperPath, launcherPath: helperPath, cgroupRoot: 'none' },
    { clock: systemClock, log: nullLogger },
  );
  const launch = (name: string, args: readonly string[], command = '/bin/sh') =>
    supervisor.launch({
      stateDir: join(sandbox.base, 'state', name),
      label: `${sandbox.allocId}/${name}`,
      command,
      args,
      env: { GREETING: 'hello' },
      workDir: '/',
      logs: { root: sandbox.allocDir, path: 'alloc/logs', name: 'web', maxFiles: 2, maxFileBytes: 100_000 },
    });
  await supervisor.prepare();
  const first = await launch('a', ['sh', '-c', 'head -c 250000 /dev/zero >&2; echo "$GREETING"; exit 7']);
  assert.equal((await first.wait()).exitCode, 7);
  assert.equal(sandbox.output().toString(), 'hello\n');
  assert.deepEqual(sandbox.logFiles('stderr'), ['web.stderr.1', 'web.stderr.2']);
  assert.equal(sandbox.output('stderr').length, 150_000);
  const second = await launch('b', ['sh', '-c', 'sleep 1000 & wait']);
  await second.stop({ signal: 15, timeoutMs: 10_000 });
  assert.equal((await second.wait()).signal, 15);
  await assert.rejects(launch('c', ['x'], '/no/such/program'), /it does not exist/);
}

test('the committed helper works', (t) =>
  behaves(t, join(native, 'prebuilt', `serai-supervisor-${process.arch}`)));

test('an invalid specification starts nothing and causes no crash', () => {
  const helper = join(native, 'prebuilt', `serai-supervisor-${process.arch}`);
  const answer = (input: Buffer): string => {
    const { stdout, signal } = spawnSync(helper, { input, timeout: 10_000 });
    assert.equal(signal, null, `died of ${signal} for ${input.toString('hex')}`);
    return stdout.toString();
  };
  const withLength = (body: Buffer): Buffer =>
    Buffer.concat([Buffer.from(String(body.length).padStart(8, '0')), body]);
  // Uses the field letters that require a value, so that the checks after field parsing are reached too.
  const field = fc.tuple(fc.constantFrom(...'LlNmncdCbugGaexRWzwIOKrB'), fc.string({ maxLength: 10 }));
  const body = fc
    .array(field)
    .map((list) => Buffer.from(list.map(([letter, text]) => `${letter}${text}\0`).join('')));
  const bytes = fc.uint8Array({ maxLength: 40 }).map((array) => Buffer.from(array));
  const input = fc.oneof(bytes, bytes.map(withLength), body.map(withLength));
  fc.assert(
    fc.property(input, (data) => {
      assert.match(answer(data), /^error [a-z ]+ \d+\n$/);
    }),
    { numRuns: 100 },
  );
  for (const text of ['', '0', '00000000', '99999999x', '-0000001x', '4194305x']) answer(Buffer.from(text));
});

test('a machine without a prebuilt helper compiles one', {
  skip: has('cc') ? false : 'no C compiler is installed',
}, async (t) => {
  const cacheDir = temporary(t);
  const nativeDir = temporary(t);
  for (const name of readdirSync(native).filter((each) => /\.[ch]$/.test(each)))
    execFileSync('cp', [join(native, name), nativeDir]);
  const path = await locateHelper({ cacheDir, nativeDir, platform: 'linux', arch: 'some-other' });
  assert.ok(path.startsWith(cacheDir));
  const made = statSync(path).mtimeMs;
  await behaves(t, path);
  assert.equal(await locateHelper({ cacheDir, nativeDir, platform: 'linux', arch: 'some-other' }), path);
  assert.equal(statSync(path).mtimeMs, made, 'compiled once only');
});

test('each header compiles alone', { skip: has('cc') ? false : 'no C compiler is installed' }, () => {
  const flags = ['-fsyntax-only', '-ffreestanding', '-Werror', '-x', 'c'];
  for (const name of readdirSync(native).filter((each) => each.endsWith('.h')))
    execFileSync('cc', [...flags, join(native, name)]);
});

const emulator = '/usr/bin/qemu-aarch64-static';

test('the helper for arm64 reads its specification and reports under an emulator', {
  skip:
    process.arch !== 'x64' || !existsSync(emulator) || !isRoot
      ? 'needs root and qemu-aarch64-static on x64'
      : false,
}, (t) => {
  const directory = temporary(t);
  const fields = [`S${directory}`, 'c/no/such/program', 'd/', 'bboot', 'aprogram', 'eA=b'];
  const body = Buffer.from(fields.map((field) => `${field}\0`).join(''));
  const input = Buffer.concat([Buffer.from(String(body.length).padStart(8, '0')), body]);
  const run = (spec: Buffer): string => {
    try {
      return execFileSync(emulator, [join(native, 'prebuilt', 'serai-supervisor-arm64')], {
        input: spec,
        encoding: 'utf8',
        timeout: 20_000,
      });
    } catch (error) {
      return error instanceof Error && 'stdout' in error ? String(error.stdout) : '';
    }
  };
  assert.equal(run(input), 'error exec 2\n');
  assert.equal(run(input.subarray(0, 20)), 'error specification 71\n');
  const working = Buffer.from(body.toString().replace('/no/such/program', '/bin/true\0apadding'));
  const length = Buffer.from(String(working.length).padStart(8, '0'));
  assert.match(run(Buffer.concat([length, working])), /^ok \d+ \d+ \d+ \d+\n$/);
});
