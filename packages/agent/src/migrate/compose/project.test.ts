// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { convertCompose } from './convert.ts';
import { composeEnvFiles, readProjectEnv } from './project.ts';

test('env files are chosen and merged as Compose does', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-env-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const files = { '.env': 'A=dot', a: 'A=a\nB=a', b: 'B=b-$A', c: 'B=c\nA=$B' };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const read = (given: readonly string[], env: Record<string, string> = {}) => {
    const { A, B } = readProjectEnv(directory, composeEnvFiles(directory, given, env), env);
    return [A, B];
  };
  assert.deepEqual(read([]), ['dot', undefined]);
  assert.deepEqual(read(['a', 'b']), ['a', 'b-a']);
  assert.deepEqual(read(['a', 'b'], { A: 'shell' }), ['shell', 'b-shell']);
  assert.deepEqual(read(['a', 'c']), ['c', 'c']);
  assert.deepEqual(read([], { COMPOSE_ENV_FILES: 'a,b' }), ['a', 'b-a']);
  assert.deepEqual(read(['a'], { COMPOSE_ENV_FILES: 'b' }), ['a', 'a']);
  assert.deepEqual(read([], { COMPOSE_DISABLE_ENV_FILE: '1' }), [undefined, undefined]);
});

test('a stop_grace_period that nodes shorten by default is reported', () => {
  const remarks = (period: string): string =>
    convertCompose({ text: `services: { db: { image: x, stop_grace_period: ${period} } }` }).remarks.join();
  assert.match(remarks('1m30s'), /db: is killed 30s after .+ max_kill_timeout = "1m30s"/);
  assert.doesNotMatch(remarks('30s'), /max_kill_timeout/);
});
