// SPDX-License-Identifier: MPL-2.0
// Runs the worker of examples/shop with scripts in place of the PostgreSQL and Redis clients.

import assert from 'node:assert/strict';
import { type SpawnSyncReturns, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';

const python = '/usr/bin/python3';
const skip = !existsSync(python) && 'needs python3';
const shop = join(import.meta.dirname, '../../../../examples/shop/shop.py');

/** Runs the worker until it confirms an order or crashes. A call fails as often as `failing` lists it. */
function runWorker(t: TestContext, failing: readonly string[]): SpawnSyncReturns<string> & { calls: string } {
  const cwd = mkdtempSync(join(tmpdir(), 'serai-shop-'));
  t.after(() => rmSync(cwd, { recursive: true, force: true }));
  const write = (name: string, call: string, onSuccess: string): void => {
    const fail = `for file in fail-${call}-*; do [ -e $file ] && /bin/rm $file && exit 2; done`;
    const script = `#!/bin/sh\nprintf '%s ' ${call} >>calls\n${fail}\n${onSuccess}\n`;
    writeFileSync(join(cwd, name), script, { mode: 0o755 });
  };
  write('psql', 'INSERT', 'kill $PPID');
  write('pg_isready', 'READY', 'true');
  write('redis-cli', '$4', 'echo 1');
  for (const [at, call] of failing.entries()) writeFileSync(join(cwd, `fail-${call}-${at}`), '');
  const result = spawnSync(python, [shop, 'worker'], {
    cwd,
    env: { PATH: cwd },
    encoding: 'utf8',
    timeout: 60_000,
  });
  return { ...result, calls: readFileSync(join(cwd, 'calls'), 'utf8').trim() };
}

test("the shop's worker waits for PostgreSQL, and then confirms the order that it has taken", {
  skip,
}, (t) => {
  const { status, stderr, calls } = runWorker(t, ['INSERT', 'READY']);
  assert.equal(status, 0, stderr);
  assert.equal(calls, 'BLPOP INSERT READY READY PING INSERT');
});

test("the shop's worker waits for Redis", { skip }, (t) => {
  const { status, stderr, calls } = runWorker(t, ['BLPOP', 'PING']);
  assert.equal(status, 0, stderr);
  assert.equal(calls, 'BLPOP READY PING READY PING BLPOP INSERT');
});

test("the shop's worker survives outages that end before it checks the servers", { skip }, (t) => {
  const { status, stderr, calls } = runWorker(t, ['BLPOP', 'INSERT']);
  assert.equal(status, 0, stderr);
  assert.equal(calls, 'BLPOP READY PING BLPOP INSERT READY PING INSERT');
});

test("the shop's worker crashes on an error that is not an outage", { skip }, (t) => {
  const { status, stderr } = runWorker(t, ['INSERT', 'INSERT']);
  assert.equal(status, 1);
  assert.match(stderr, /CalledProcessError/);
});
