// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AppError } from '#base';
import { locateHelper } from './helper-binary.ts';

function directories(t: TestContext): { cacheDir: string; nativeDir: string } {
  const base = mkdtempSync(join(tmpdir(), 'serai-helper-'));
  t.after(() => rmSync(base, { recursive: true, maxRetries: 10 }));
  mkdirSync(join(base, 'native', 'prebuilt'), { recursive: true });
  return { cacheDir: join(base, 'cache'), nativeDir: join(base, 'native') };
}

test('both architectures have a prebuilt helper that can be executed and is small', async (t) => {
  const { cacheDir } = directories(t);
  for (const arch of ['x64', 'arm64']) {
    const path = await locateHelper({ cacheDir, platform: 'linux', arch });
    assert.match(path, new RegExp(`native/prebuilt/serai-supervisor-${arch}$`));
    assert.ok(statSync(path).size < 100_000);
  }
});

test('a helper that is not executable is copied once to the cache directory and made executable', async (t) => {
  const options = { ...directories(t), platform: 'linux', arch: 'x64' };
  writeFileSync(join(options.nativeDir, 'prebuilt', 'serai-supervisor-x64'), 'program', { mode: 0o644 });
  const path = await locateHelper(options);
  assert.ok(path.startsWith(options.cacheDir));
  assert.equal(statSync(path).mode & 0o777, 0o755);
  const { ino } = statSync(path);
  assert.equal(await locateHelper(options), path);
  assert.equal(statSync(path).ino, ino);
});

test('an unsupported operating system is rejected and named in the error', async (t) => {
  await assert.rejects(
    locateHelper({ ...directories(t), platform: 'darwin', arch: 'arm64' }),
    (error: unknown) =>
      error instanceof AppError && error.code === 'unsupported' && /darwin/.test(error.message),
  );
});

test('without a prebuilt helper or a working compiler, the error explains the fix', async (t) => {
  const options = { ...directories(t), platform: 'linux', arch: 'riscv64' };
  writeFileSync(join(options.nativeDir, 'supervisor.c'), '#error "does not compile"');
  await assert.rejects(locateHelper(options), (error: unknown) => {
    assert.ok(error instanceof AppError);
    assert.equal(error.code, 'unsupported');
    assert.match(
      error.message,
      /no prebuilt supervisor for riscv64, and compiling it with "cc" failed: install a C compiler/,
    );
    return true;
  });
});

test('without a helper or its source, the error names the directory that was searched', async (t) => {
  const options = { ...directories(t), platform: 'linux', arch: 'riscv64' };
  await assert.rejects(locateHelper(options), /neither a supervisor for riscv64 nor its source in .*native$/);
});
