// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { dispatch } from './run.ts';

/** Returns what a command prints if every request gets this response. */
async function errorOf(line: string, status: number, text: string): Promise<string> {
  const ui = new FakeTerminal();
  const transport = async () => {
    throw new ApiError(status, text);
  };
  const { signal } = new AbortController();
  await dispatch(line.split(' '), { ui, env: {}, cwd: '/', clock: systemClock, signal, transport } as never);
  return ui.err.split('\n')[0] ?? '';
}

test("Compose and backup commands print a server's error without its status, and Nomad's commands keep it", async () => {
  assert.equal(await errorOf('compose ls', 500, 'the reason'), 'the reason');
  assert.equal(await errorOf('backup list', 500, 'the reason'), 'the reason');
  assert.equal(await errorOf('compose ls', 403, 'Permission denied'), 'Permission denied (HTTP 403)');
  assert.equal(
    await errorOf('job status', 500, 'the reason'),
    'Error querying jobs: Unexpected response code: 500 (the reason)',
  );
});

test("a Compose command does not reword another program's message", async () => {
  const text = 'unknown group "wheel" in job version 3: see "serai compose ps"';
  assert.equal(await errorOf('compose ps -p shop', 500, text), text);
});

test('a suggested command has the flags that have selected the project', async () => {
  assert.match(
    await errorOf('compose start -namespace=team -p shop -f a$b.yaml', 404, 'job not found'),
    /start it with "serai compose -namespace=team -project-name=shop -file='a\$b.yaml' up"$/,
  );
});
