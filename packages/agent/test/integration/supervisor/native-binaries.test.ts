// SPDX-License-Identifier: MPL-2.0
// The committed native binaries match their source and are hardened. Covers every line of native/programs.txt.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const script = fileURLToPath(new URL('../../../../../scripts/build-supervisor.sh', import.meta.url));
const native = fileURLToPath(new URL('../../../src/supervisor/native/', import.meta.url));
const prebuilt = join(native, 'prebuilt');

const targets = [
  { arch: 'x64', cpu: 'x86_64', branchProtection: /x86 feature: IBT, SHSTK/ },
  { arch: 'arm64', cpu: 'aarch64', branchProtection: /AArch64 feature: BTI, PAC/ },
] as const;

const committed = (arch: string): string[] =>
  readdirSync(prebuilt)
    .filter((name) => name.replace(/\.node$/, '').endsWith(`-${arch}`))
    .sort();

/** The upstream version of a tool, without the distribution's revision. Undefined if it is not installed. */
function versionOf(program: string): string | undefined {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  return status === 0 ? (/(\d+(\.\d+)+)\s*$/m.exec(stdout)?.[1] ?? 'unknown') : undefined;
}

function missing(...programs: string[]): string | undefined {
  const program = programs.find((each) => versionOf(each) === undefined);
  return program && `${program} is not installed`;
}

function toolchainProblem(tools: string): string | undefined {
  const expected = readFileSync(join(prebuilt, 'BUILD'), 'utf8').trim().replace('\n', ', ');
  const found = `gcc ${versionOf(`${tools}-gcc`)}, ld ${versionOf(`${tools}-ld`)}`;
  if (found === expected) return undefined;
  return (
    missing(`${tools}-gcc`, `${tools}-ld`) ??
    `${tools} has ${found}, but the binaries were built with ${expected}`
  );
}

/** Whether a check has to be skipped. In CI, it fails instead. */
function skips(t: Pick<TestContext, 'skip'>, problem: string | undefined, env = process.env): boolean {
  if (problem === undefined) return false;
  const advice = 'use Debian 12 with gcc, gcc-aarch64-linux-gnu and qemu-user-static';
  if (env['CI'] === 'true')
    assert.fail(`the native binaries must be verified in CI, but ${problem}: ${advice}`);
  t.skip(`NOT VERIFIED: ${problem}: ${advice}`);
  return true;
}

test('a missing compiler is a failure in CI and a visible skip elsewhere', () => {
  const reasons: unknown[] = [];
  const t = { skip: (reason?: string) => void reasons.push(reason) };
  assert.throws(() => skips(t, toolchainProblem('none'), { CI: 'true' }), /none-gcc is not installed/);
  assert.equal(skips(t, toolchainProblem('none'), {}), true);
  assert.match(reasons.join(), /^NOT VERIFIED: none-gcc/);
});

/** Prints its canary, then copies standard input into a buffer of 16 bytes. */
const probe = `#include "sys.h"
__attribute__((noinline)) static void fill(void) { char small[16]; C3(read, 0, small, 64); }
void program_main(void) {
  C3(write, 1, &__stack_chk_guard, 8);
  fill();
  for (;;) C1(exit_group, 0);
}
`;

for (const { arch, cpu, branchProtection } of targets) {
  const tools = `${cpu}-linux-gnu`;

  test(`${arch}: the committed binaries match their source byte for byte`, (t) => {
    if (skips(t, toolchainProblem(tools))) return;
    using built = mkdtempDisposableSync(join(tmpdir(), 'serai-native-'));
    execFileSync(script, [built.path, arch], { stdio: 'pipe' });
    assert.deepEqual(readdirSync(built.path).sort(), committed(arch));
    for (const name of committed(arch)) {
      const same = readFileSync(join(built.path, name)).equals(readFileSync(join(prebuilt, name)));
      assert.ok(
        same,
        `${name} differs from its source: run scripts/build-supervisor.sh and commit the result`,
      );
    }
  });

  for (const name of committed(arch)) {
    test(`${name} is hardened`, (t) => {
      if (skips(t, missing(`${tools}-readelf`))) return;
      const args = ['-W', '-hldnr', '--dyn-syms', '-p', '.GCC.command.line', join(prebuilt, name)];
      const elf = execFileSync(`${tools}-readelf`, args, {
        encoding: 'utf8',
        env: { ...process.env, LC_ALL: 'C' },
      });
      assert.match(elf, /Type:\s+DYN/, 'position independent');
      assert.match(elf, /GNU_STACK.* RW /, 'non-executable stack');
      assert.match(elf, /GNU_RELRO/);
      assert.match(elf, /BIND_NOW/);
      assert.doesNotMatch(elf, / RWE |TEXTREL|RPATH|RUNPATH/);
      assert.match(elf, branchProtection);
      assert.match(elf, /-fstack-protector-strong/);
      assert.match(elf, /-fstack-clash-protection/);
      if (name.endsWith('.node')) assert.match(elf, /UND __stack_chk_fail/);
      else assert.doesNotMatch(elf, /INTERP|NEEDED| R_/, 'static, without relocations');
    });
  }

  test(`${arch}: an executable has a random canary and dies on a stack overflow`, (t) => {
    const emulator = arch === process.arch ? [] : [`qemu-${cpu}-static`];
    if (skips(t, toolchainProblem(tools) ?? missing(...emulator))) return;
    using dir = mkdtempDisposableSync(join(tmpdir(), 'serai-native-'));
    copyFileSync(join(native, 'sys.h'), join(dir.path, 'sys.h'));

    writeFileSync(join(dir.path, 'probe.c'), probe);
    writeFileSync(join(dir.path, 'programs.txt'), 'executable probe probe.c\n');
    execFileSync(script, [dir.path, arch], { stdio: 'pipe', env: { ...process.env, NATIVE_DIR: dir.path } });
    const command = ['-c', 'ulimit -c 0; exec "$@"', 'sh', ...emulator, join(dir.path, `probe-${arch}`)];
    const run = (bytes: number) => spawnSync('sh', command, { input: 'x'.repeat(bytes), cwd: dir.path });
    const fits = run(16);
    const overflows = run(64);
    assert.equal(fits.status, 0);
    assert.match(overflows.stderr.toString(), /stack smashing detected/);
    assert.notEqual(overflows.signal, null);
    assert.notDeepEqual(fits.stdout, overflows.stdout);
  });
}
