// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { AppError } from '#base';
import { clampTerminalSize, encodeSession, encodeSpec, type LaunchSpec, maxSpecBytes } from './spec.ts';

const base: LaunchSpec = {
  stateDir: '/state',
  label: 'x',
  command: '/bin/true',
  args: ['true'],
  env: {},
  workDir: '/work',
};
const resolved = { bootId: 'boot' };

function fieldsOf(encoded: Buffer): string[] {
  const length = Number(encoded.subarray(0, 8).toString());
  assert.equal(encoded.length, 8 + length);
  assert.equal(encoded.at(-1), 0);
  return encoded.subarray(8, -1).toString().split('\0');
}

function refuses(change: Partial<LaunchSpec>, pattern: RegExp): void {
  assert.throws(
    () => encodeSpec({ ...base, ...change }, resolved),
    (error: unknown) => {
      assert.ok(error instanceof AppError);
      assert.equal(error.code, 'invalid');
      assert.match(error.message, pattern);
      return true;
    },
  );
}

const logs = { root: '/alloc', path: 'alloc/logs', name: 'web', maxFiles: 3, maxFileBytes: 1024 };

test('every field of a launch specification is encoded with its one-letter tag', () => {
  const spec: LaunchSpec = {
    ...base,
    args: ['true', '', '-x'],
    env: { A: '1', B: 'x=y' },
    identity: { uid: 1, gid: 2, groups: [2, 3] },
    logs,
  };
  assert.deepEqual(fieldsOf(encodeSpec(spec, { bootId: 'boot', cgroupPath: '/cg/x' })), [
    'S/state',
    'bboot',
    'L/alloc',
    'lalloc/logs',
    'Nweb',
    'm1024',
    'n3',
    'c/bin/true',
    'd/work',
    'C/cg/x',
    'u1',
    'g2',
    'G2',
    'G3',
    'atrue',
    'a',
    'a-x',
    'eA=1',
    'eB=x=y',
  ]);
  assert.deepEqual(fieldsOf(encodeSpec(base, resolved)), [
    'S/state',
    'bboot',
    'c/bin/true',
    'd/work',
    'atrue',
  ]);
});

test('invalid commands, paths, arguments and environment variables are rejected', () => {
  refuses({ command: 'true' }, /command "true" must be an absolute path/);
  refuses({ workDir: '' }, /working directory/);
  refuses({ stateDir: 'x' }, /state directory/);
  refuses({ args: [] }, /the command name/);
  refuses({ args: ['a\0b'] }, /argument must not contain a NUL/);
  refuses({ env: { A: 'x\0y' } }, /environment variable "A"/);
  refuses({ env: { 'A\0B': 'x' } }, /must not contain a NUL/);
  refuses({ env: { 'A=B': 'x' } }, /name of an environment variable/);
  refuses({ env: { '': 'x' } }, /name of an environment variable/);
  refuses({ args: ['x'.repeat(maxSpecBytes)] }, /more than/);
});

test('unsafe log paths and names, and invalid log limits, are rejected', () => {
  for (const path of ['', '/abs', 'a//b', '../x', 'a/../b', 'a/.', 'a/'])
    refuses({ logs: { ...logs, path } }, /must be a plain relative path/);
  for (const name of ['', 'a/b', 'x'.repeat(201), 'é'.repeat(101)])
    refuses({ logs: { ...logs, name } }, /log file's name/);
  refuses({ logs: { ...logs, name: 'a\0b' } }, /NUL/);
  for (const maxFiles of [0, -1, 1.5, Number.NaN])
    refuses({ logs: { ...logs, maxFiles } }, /number of log files/);
  for (const maxFileBytes of [0, -1, 1e300])
    refuses({ logs: { ...logs, maxFileBytes } }, /size of log files/);
});

test('arguments and environment variables are encoded unchanged or rejected', () => {
  const text = fc.string({ unit: 'grapheme', maxLength: 20 });
  fc.assert(
    fc.property(fc.array(text, { minLength: 1 }), fc.dictionary(text, text), (args, env) => {
      let encoded: Buffer;
      try {
        encoded = encodeSpec({ ...base, args, env }, resolved);
      } catch (error) {
        assert.ok(error instanceof AppError);
        return;
      }
      const fields = fieldsOf(encoded);
      const having = (letter: string): string[] =>
        fields.filter((field) => field.startsWith(letter)).map((field) => field.slice(1));
      assert.deepEqual(having('a'), args);
      assert.deepEqual(
        having('e'),
        Object.entries(env).map(([key, value]) => `${key}=${value}`),
      );
    }),
  );
});

test('an encoded session specifies whether it has a terminal, and its size', () => {
  const { stateDir: _, ...program } = base;
  assert.deepEqual(fieldsOf(encodeSession(program)), ['xp', 'c/bin/true', 'd/work', 'atrue']);
  const terminal = { rows: 24, columns: 80 };
  assert.deepEqual(fieldsOf(encodeSession({ ...program, terminal, cgroupPath: '/cg/x' })), [
    'xt',
    'R24',
    'W80',
    'c/bin/true',
    'd/work',
    'C/cg/x',
    'atrue',
  ]);
  assert.throws(() => encodeSession({ ...program, args: [] }), /the command name/);
  assert.throws(() => encodeSession({ ...program, args: ['a\0b'] }), /NUL byte/);
});

test('a terminal size is clamped to the range that the kernel accepts', () => {
  fc.assert(
    fc.property(fc.oneof(fc.integer(), fc.double(), fc.constant(Number.NaN)), (cells) => {
      const side = clampTerminalSize(cells);
      assert.ok(Number.isInteger(side) && side >= 0 && side <= 65_535);
    }),
  );
  assert.deepEqual([80, 70_000, 0, -1, 1.5].map(clampTerminalSize), [80, 65_535, 0, 0, 0]);
});
