// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FakeTerminal, FakeTransport, VirtualClock } from '#testing';
import { dispatch } from '../../run.ts';

/** Runs a restore that fails on m1 and would succeed on m2. Returns its exit code and the number of attempts. */
async function restore(statusOfM1: string, ...flags: readonly string[]): Promise<readonly number[]> {
  const on = (node: string) => ({ ID: node, Kind: 'restore', NodeID: node, NodeName: node });
  const source = { ID: 'v', Kind: 'host', Namespace: 'default', Name: 'db', NodeID: 'm1', NodeName: 'm1' };
  let attempts = 0;
  const start = () => ({ body: on(`m${++attempts}`) });
  const transport = new FakeTransport()
    .on('GET /v1/backups', { body: { Sources: [source] } })
    .on('PUT /v1/backup/restore', start)
    .on('POST /v1/backup/restore', start)
    .on('GET /v1/backup/operation/m1', { body: { ...on('m1'), Status: 'failed' } })
    .on('GET /v1/backup/operation/m2', { body: { ...on('m2'), Status: 'succeeded' } })
    .on('GET /v1/node/m1', { body: { ID: 'm1', Status: statusOfM1 } });
  const code = await dispatch(['volume', 'restore', ...flags, 'db'], {
    ui: new FakeTerminal(),
    env: {},
    cwd: '/',
    clock: new VirtualClock(),
    signal: new AbortController().signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
    transport: transport.send,
  });
  return [code, attempts];
}

test('a restore whose node turns out to be down is repeated, unless the user chose that node', async () => {
  assert.deepEqual(await restore('down'), [0, 2]);
  assert.deepEqual(await restore('down', '-node=m1'), [1, 1]);
  assert.deepEqual(await restore('ready'), [1, 1]);
});
