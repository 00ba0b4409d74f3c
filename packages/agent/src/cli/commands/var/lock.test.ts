// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ApiResponse } from '@serai/api';
import { FakeTerminal, VirtualClock } from '#testing';
import { dispatch } from '../../run.ts';

/** Runs `var lock` against servers that answer with the status that `statusOf` returns for a request's path. */
function lock(args: readonly string[], statusOf: (path: string) => number) {
  const ui = new FakeTerminal();
  const clock = new VirtualClock();
  const code = dispatch(['var', 'lock', ...args], {
    ui,
    clock,
    env: {},
    cwd: '/',
    stdinIsPiped: false,
    program: 'serai',
    signal: new AbortController().signal,
    readInput: () => assert.fail('reads no file'),
    readBytes: () => assert.fail('reads no file'),
    transport: async ({ path }) =>
      ({ status: statusOf(path), headers: {}, text: async () => '{"Lock":{"ID":"1"}}' }) as ApiResponse,
  });
  return { ui, clock, code };
}

test('the command outlives a short outage, but is terminated once the lock may have expired', async () => {
  let status = 200;
  const { ui, clock, code } = lock(['-ttl=30s', 'app/db', 'sleep', '600'], () => status);
  const renewals = async (statuses: readonly number[]): Promise<void> => {
    for (status of statuses) {
      await clock.waitForTimers(2);
      await clock.advance(10_000);
    }
  };
  await clock.waitForTimers(2);
  await renewals([200, 500, 200, 200, 500, 500]);
  assert.equal(ui.err, '');
  await renewals([500]);
  assert.equal(await code, 128);
  assert.match(ui.err, /could not be renewed in time/);
});

test('-early-return does not run the command while another process holds the lock', async () => {
  const { ui, code } = lock(['-early-return', 'app/db', 'false'], () => 409);
  assert.equal(await code, 0);
  assert.match(ui.err, /the command was not run/);
});

test('a lost lock also terminates the program that the shell waits for, and waits for it', {
  timeout: 60_000,
}, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-lock-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const created = async (name: string): Promise<void> => {
    while (!existsSync(join(directory, name))) await sleep(20, undefined, { signal: t.signal });
  };
  const inner =
    'trap "sleep 0.3; touch stopped; exit" TERM; touch started; for i in $(seq 60); do sleep 1; done';
  const { clock, code } = lock(['app/db', `cd ${directory} && sh -c '${inner}'; true`], (path) =>
    path.includes('lock-renew') ? 409 : 200,
  );
  await created('started');
  await clock.waitForTimers(2);
  await clock.advance(5_000);
  while ((await Promise.race([code, sleep(20)])) === undefined) await clock.advance(50);
  assert.equal(await code, 128);
  assert.ok(existsSync(join(directory, 'stopped')));
});
