// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '#base';
import { FakeTerminal, FakeTransport } from '#testing';
import { apiFlags } from '../api-flags.ts';
import { connect } from '../connection/api.ts';
import { parseFlags } from '../flags.ts';
import { dispatch } from '../run.ts';
import { followOperation } from './follow.ts';

const operation = { ID: '1234abcd-0', Namespace: 'dev', Description: 'release of project shop' };
const logOf = (...texts: string[]) => texts.map((Text, at) => ({ Number: at + 1, Text }));

/** A command's context whose server reports these states in turn. At the last one, the user presses Ctrl-C. */
function contextWith(...states: (object | number)[]) {
  const interrupt = new AbortController();
  let state: object | number = {};
  const response = () =>
    typeof state === 'number' ? { status: state } : { body: { ...operation, ...state } };
  const server = new FakeTransport()
    .on('GET /v1/operations', { body: [operation] })
    .on(`PUT /v1/operation/${operation.ID}/cancel`, response)
    .on(`GET /v1/operation/${operation.ID}`, () => {
      if (states.length === 0) interrupt.abort();
      state = states.shift() ?? state;
      return response();
    });
  return {
    server,
    ui: new FakeTerminal(),
    env: {},
    cwd: '/',
    clock: systemClock,
    signal: interrupt.signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
    transport: server.send,
  };
}

test('following prints each line once, outlasts a leader change, and exits with the outcome', async () => {
  const queued = { Status: 'queued', WaitingFor: 'the other' };
  const context = contextWith(queued, queued, { Status: 'running', Log: logOf('a') }, 500, {
    Status: 'failed',
    Error: 'web crashed',
    Log: logOf('a', 'b'),
  });
  assert.equal(await dispatch(['operation', 'follow', '1234'], context), 1);
  assert.equal(
    context.ui.all,
    '    Waiting for the other\n    a\n    b\n! ==> The release of project shop failed: web crashed\n',
  );
});

test('following exits with 2 if an operation has succeeded, but not everything is in effect', async () => {
  assert.equal(await dispatch(['operation', 'follow', '1234'], contextWith({ Status: 'succeeded' })), 0);
  const context = contextWith({ Status: 'succeeded', IsPartial: true });
  assert.equal(await dispatch(['operation', 'follow', '1234'], context), 2);
  assert.match(context.ui.err, /not everything is in effect/);
});

test('cancel succeeds only if the operation was undone', async () => {
  assert.equal(await dispatch(['operation', 'cancel', '1234'], contextWith({ Status: 'canceled' })), 0);
  assert.equal(await dispatch(['operation', 'cancel', '1234'], contextWith({ Status: 'failed' })), 1);
});

test("Ctrl-C withdraws a command's own queued operation, and says that any other continues", async () => {
  const interrupt = (Status: string) => {
    const context = contextWith({ Status });
    return followOperation(context, connect(context, parseFlags(apiFlags, []).flags), { operation });
  };
  await assert.rejects(interrupt('queued'), /had not begun, and was withdrawn/);
  await assert.rejects(interrupt('running'), /continues.*serai operation cancel -namespace=\w+ 1234abcd/);
  const watcher = contextWith({ Status: 'queued' });
  await dispatch(['operation', 'follow', '1234'], watcher);
  assert.ok(watcher.server.requests.every(({ method }) => method === 'GET'));
});
