// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiError } from '@serai/api';
import { systemClock } from '#base';
import { FakeTerminal } from '#testing';
import { parseFlags } from './flags.ts';
import { withProjectMessages } from './project-messages.ts';
import { dispatch } from './run.ts';

function printed(command: string, kind: 'output' | 'error', text: string): string {
  const ui = new FakeTerminal();
  withProjectMessages(ui, command, parseFlags({}, []).flags)[kind](text);
  return (ui.out + ui.err).trimEnd();
}

test("a Compose command's messages name services and releases", () => {
  for (const [text, shown] of [
    ['Task Group "web" (failed to place 1 allocation):', 'Service "web" (failed to place 1 allocation):'],
    ['* Task group web validation failed', '* Service web validation failed'],
    ['Failed because group "migrate" did not complete', 'Failed because service "migrate" did not complete'],
    ['task "web" in group "web" is denied', 'service "web" is denied'],
    ['Failed - rolling back to job version 3', 'Failed - rolling back to the last successful release'],
    ['Failed - no stable job version to auto revert to', 'Failed - no earlier release to go back to'],
    [`cannot load serai.invalid/shop/web:latest@sha256:${'a'.repeat(64)}.`, 'cannot load shop/web:latest.'],
    [
      'Error: Unexpected response code: 500 (no such (thing)). Try (this)',
      'Error: no such (thing). Try (this)',
    ],
    ['Unexpected response code: 403 (Permission denied)', 'Permission denied (HTTP 403)'],
  ] as const)
    for (const kind of ['output', 'error'] as const) assert.equal(printed('compose up', kind, text), shown);
});

test("a task's output, and names that the user wrote, stay as they are", () => {
  const line = 'group "a": Unexpected response code: 500 (job version 3)';
  for (const [command, text] of [
    ['compose logs', line],
    ['compose up', `    Last stderr of task "web" of allocation "aa":\n      ${line}`],
    ['compose up', 'must be like "serai.invalid/web:1"'],
  ] as const)
    assert.equal(printed(command, 'output', text), text);
});

test("Compose and backup commands print a server's error without its status, and Nomad's commands keep it", async () => {
  const errorOf = async (line: string): Promise<string> => {
    const ui = new FakeTerminal();
    const transport = async () => {
      throw new ApiError(500, 'the reason');
    };
    const { signal } = new AbortController();
    await dispatch(line.split(' '), {
      ui,
      env: {},
      cwd: '/',
      clock: systemClock,
      signal,
      transport,
    } as never);
    return ui.err;
  };
  assert.equal(await errorOf('compose ls'), 'the reason\n');
  assert.equal(await errorOf('backup list'), 'the reason\n');
  assert.equal(
    await errorOf('job status'),
    'Error querying jobs: Unexpected response code: 500 (the reason)\n',
  );
});
