// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { describeUnreadyAgent } from './unready-agent.ts';

const describe = (
  waitsFor: string,
  isStarting = false,
  role: Parameters<typeof describeUnreadyAgent>[2] = 'client',
) =>
  describeUnreadyAgent(
    { process: { pid: 7, identity: '' }, waitsFor, isStarting },
    { dataDir: '/data', logFile: '/data/log' },
    role,
  );

test('a client that the servers reject fails, with advice for a revoked node and for a replaced CA', () => {
  for (const reason of ['EOF', 'read ECONNRESET', 'write EPIPE']) {
    const { text, failed } = describe(`rpc error: ${reason}`);
    assert.match(text, /revoked: .*join as a new node\n.*-raw-exec=false\n.*rejoin with/);
    assert.match(text, /serai reset -data-dir=\/data/);
    assert.ok(failed);
  }
});

test('waiting for servers that are down is not a failure', () => {
  const { text, failed } = describe('rpc error: failed to get conn: connection refused');
  assert.match(text, /waiting for the servers/);
  assert.doesNotMatch(text, /rejoin/);
  assert.ok(!failed);
});

test('an agent that does not finish starting fails without blaming the servers', () => {
  const { text, failed } = describe('it does not listen yet', true);
  assert.doesNotMatch(text, /servers/);
  assert.ok(failed);
});

test('a waiting server shows its last problem, which may have nothing to do with the others', () => {
  const { text } = describe('root keys are not unsealed yet: wrong sealing key', false, 'server');
  assert.match(text, /wrong sealing key/);
});

test('a server that was removed fails, and is told to reset', () => {
  const { text, failed } = describe('this server was removed from the etcd cluster', false, 'removed-server');
  assert.match(text, /was removed from its cluster.*serai reset -data-dir=\/data/s);
  assert.doesNotMatch(text, /waiting|has left|Otherwise/);
  assert.ok(failed);
});

test('a server that has left waits for the others, and is told to reset only if they reject it', () => {
  const { text, failed } = describe('connection refused', false, 'former-server');
  assert.doesNotMatch(text, /removed|reset/);
  assert.ok(!failed);
  assert.match(describe('rpc error: EOF', false, 'former-server').text, /serai reset/);
});

test('a server that does not respond yet may only be slow to start', () => {
  const { text, failed } = describe('connection refused', false, 'server');
  assert.match(text, /still starting or waiting for the other servers.*run this command again/s);
  assert.ok(!failed);
});
