// SPDX-License-Identifier: MPL-2.0
// Tests the limits of secret provider plugins with fake processes.

import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { make, TaskSecret } from '@serai/api';
import { nullLogger } from '#base';
import { emptyTaskSetup } from '#drivers';
import type { Supervisor, SupervisorSession } from '#supervisor';
import { advanceUntil, FakeExec, VirtualClock } from '#testing';
import { SecretPlugins } from './secret-plugins.ts';

const result = '{"result": {"key": "value"}}';

function finish(run: FakeExec | undefined, output: string): void {
  run?.stdout.write(output);
  run?.exit(0);
}

async function setUp(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'serai-secret-plugins-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  writeFileSync(join(directory, 'plain'), '', { mode: 0o755 });
  const clock = new VirtualClock();
  const fetches: FakeExec[] = [];
  const open: Supervisor['open'] = async ({ args }) => {
    const run = new FakeExec({ ...emptyTaskSetup, command: args, paths: { taskDir: '', localDir: '' } });
    if (args[1] === 'fetch') fetches.push(run);
    else finish(run, '{"type": "secrets", "version": "1.0.0"}');
    return run as unknown as SupervisorSession;
  };
  const policies = new Map([['plain', { allowedNamespaces: ['*'], allowedEnv: [] }]]);
  const plugins = new SecretPlugins(
    { directory, policies },
    { supervisor: { open }, clock, log: nullLogger },
  );
  await plugins.detect();
  const block = make(TaskSecret, { Provider: 'plain', Path: 'db' });
  /** Returns the secret's value, or the error's message. */
  const read = (Namespace = 'a'): Promise<string> =>
    plugins.read(block, { Namespace, JobID: 'web' }, new AbortController().signal).then(
      (values) => values['key'] ?? '',
      (error: Error) => error.message,
    );
  /** Waits for a number of fetches to start, and returns how many have. */
  const started = async (atLeast: number): Promise<number> => {
    await advanceUntil(clock, () => fetches.length >= atLeast, { stepMs: 0 });
    await clock.advance(0);
    return fetches.length;
  };
  return { clock, fetches, read, started };
}

test('at most eight secret plugin runs are concurrent, four of them for one namespace', async (t) => {
  const { fetches, read, started } = await setUp(t);
  const reads = [...'aaaaa'].map((namespace) => read(namespace));
  assert.equal(await started(4), 4);
  reads.push(...[...'bbbbc'].map((namespace) => read(namespace)));
  assert.equal(await started(8), 8);
  for (let index = 0; index < reads.length; index++) {
    await started(index + 1);
    finish(fetches[index], result);
  }
  assert.deepEqual(await Promise.all(reads), Array(10).fill('value'));
});

test('a secret plugin prints at most 1 MiB', async (t) => {
  const { fetches, read, started } = await setUp(t);
  const fitting = read();
  await started(1);
  const larger = read();
  await started(2);
  finish(fetches[0], result.padEnd(2 ** 20));
  finish(fetches[1], result.padEnd(2 ** 20 + 1));
  assert.equal(await fitting, 'value');
  assert.match(await larger, /the output is larger than 1048576 bytes/);
});

test('a secret fetch that exceeds the timeout is killed', async (t) => {
  const { clock, fetches, read, started } = await setUp(t);
  const outcome = read();
  await started(1);
  await clock.advance(59_999);
  assert.equal(fetches[0]?.killed, false);
  await clock.advance(1);
  assert.equal(fetches[0]?.killed, true);
  assert.match(await outcome, /no response within 60s/);
});
