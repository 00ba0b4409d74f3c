// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveCommand } from '../../command-table.ts';
import { composeFlagEquivalent } from '../../compose-line.ts';
import { parseFlags } from '../../flags.ts';
import { command as down } from './down.ts';
import { command as exec } from './exec.ts';
import { logTimeOf } from './log-search.ts';
import { command as logs } from './logs.ts';
import { composeEnvPairs } from './project.ts';
import { command as run } from './run.ts';
import { command as up } from './up.ts';

test('the command lines of scripts for Docker Compose are accepted', () => {
  const words = (line: string): string[] => line.split(' ');
  const { flags, args } = parseFlags(exec.flags, words('-T -e A=1 -e B -e C db psql -c x'));
  assert.deepEqual([flags.bool('no-tty'), args], [true, words('db psql -c x')]);
  assert.deepEqual(composeEnvPairs(flags.list('env'), { B: '2' }), ['A=1', 'B=2']);
  assert.deepEqual(parseFlags(run.flags, words('--rm -T --no-deps -e A=1 web')).args, ['web']);
  assert.deepEqual(parseFlags(up.flags, words('-d --build --wait --remove-orphans')).args, []);
  assert.equal(parseFlags(logs.flags, ['--tail', '2', 'db']).flags.text('tail'), '2');
  assert.deepEqual(parseFlags(down.flags, ['--remove-orphans']).args, []);
});

test('global flags come first, letters combine, and what is missing names its equivalent', () => {
  const found = resolveCommand('compose -f a.yaml --compatibility -p=x logs -tf -n5 web'.split(' '));
  assert.ok(found.kind === 'command');
  const { flags, args } = parseFlags(logs.flags, found.rest, { combinesLetters: true });
  assert.deepEqual(
    [flags.list('file'), flags.text('project-name'), flags.bool('follow'), flags.text('tail'), args],
    [['a.yaml'], 'x', true, '5', ['web']],
  );
  assert.throws(() => parseFlags(down.flags, ['-purg'], { combinesLetters: true }), /did you mean -purge/);
  assert.match(JSON.stringify(resolveCommand(['compose', '-p', 'x', 'pause'])), /absent.*serai compose stop/);
  const equivalentOf = (flag: string): string | undefined => composeFlagEquivalent('compose up', flag);
  assert.throws(() => parseFlags(up.flags, ['--no-start'], { equivalentOf }), /serai compose build/);
  for (const [line, pulls] of [
    ['-pull web', true],
    ['--pull always web', true],
    ['--pull=never web', false],
  ] as const) {
    const parsed = parseFlags(up.flags, line.split(' '));
    assert.deepEqual([parsed.flags.bool('pull'), parsed.args], [pulls, ['web']]);
  }
});

test('--since takes Unix seconds and local dates', () => {
  assert.deepEqual(['60', '2026-03-04', '2h'].map(logTimeOf), [
    '1970-01-01T00:01:00.000Z',
    new Date(2026, 2, 4).toISOString(),
    '2h',
  ]);
});
