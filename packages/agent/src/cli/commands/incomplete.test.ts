// SPDX-License-Identifier: MPL-2.0
// Tests the exit codes of commands whose request is accepted, but whose work is not in effect.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { certificateBeingIssued } from '@serai/api';
import { FakeTerminal, FakeTransport, VirtualClock } from '#testing';
import { dispatch } from '../run.ts';

/** Runs a command against an agent that gives each route's responses in turn, and then repeats the last. */
async function run(line: string, responses: Readonly<Record<string, readonly unknown[]>>): Promise<string> {
  const ui = new FakeTerminal();
  const transport = new FakeTransport();
  for (const [route, bodies] of Object.entries(responses)) {
    let calls = 0;
    transport.on(route, () => ({ body: bodies[Math.min(calls++, bodies.length - 1)] }));
  }
  const clock = new VirtualClock();
  clock.sleep = async (ms) => void clock.advance(ms);
  const code = await dispatch(line.split(' '), {
    ui,
    env: {},
    cwd: '/',
    clock,
    signal: new AbortController().signal,
    readInput: async () => '',
    readBytes: async () => new Uint8Array(0),
    stdinIsPiped: false,
    transport: transport.send,
  });
  return `${code} ${ui.err}`;
}

test('a renewal waits for the new certificate or its obstacle', async () => {
  const renew = (last: object, flags = '') =>
    run(`ingress certificate renew ${flags}a.test`, {
      'PUT /v1/ingress/renew/a.test': [{}],
      'GET /v1/ingress/status': [{}, { Problem: certificateBeingIssued }, last].map((each) => ({
        Certificates: [{ Name: 'a.test', Serial: '1', ...each }],
      })),
    });
  assert.equal(await renew({ Serial: '2' }), '0 ');
  assert.equal(await renew({ Source: 'supplied' }), '0 ');
  assert.match(await renew({ Problem: 'port 80 is closed' }), /^2 .*port 80 is closed/);
  assert.equal(await renew({ Problem: 'port 80 is closed' }, '-detach '), '0 ');
});

test('a rebalancing fails after a failed move, and is incomplete if a group stops halfway', async () => {
  const rebalance = (...statuses: string[]) =>
    run('operator rebalance', {
      'GET /v1/operator/rebalance': statuses.map((Status) => (Status ? [{ Status }] : [])),
    });
  assert.match(await rebalance('skipped'), /^0 /);
  assert.match(await rebalance('moving', ''), /^0 /);
  assert.match(await rebalance('moving', 'skipped'), /^2 /);
  assert.match(await rebalance('failed'), /^1 /);
});

test('a restart is incomplete while a task has no new process', async () => {
  const ID = '11111111-1111-4111-8111-111111111111';
  const restart = (reply: object) =>
    run(`alloc restart ${ID}`, {
      'GET /v1/allocations': [[{ ID }]],
      [`GET /v1/allocation/${ID}`]: [{ ID }],
      [`PUT /v1/client/allocation/${ID}/restart`]: [reply],
    });
  assert.equal(await restart({}), '0 ');
  assert.match(await restart({ Pending: ['web'] }), /^2 Still restarting: web/);
});

test('the deletion of a kept copy is incomplete while its node is down', async () => {
  const dismiss = (Status: string) =>
    run('backup dismiss -delete -item=c db', {
      'GET /v1/backups': [{ Sources: [{ ID: 'v', Name: 'db', Copies: [{ ID: 'c', NodeName: 'm1' }] }] }],
      'PUT /v1/backup/dismiss': [{}],
      'GET /v1/nodes': [[{ Name: 'm1', Status }]],
    });
  assert.match(await dismiss('ready'), /^0 /);
  assert.match(await dismiss('down'), /^2 /);
});

test('a login through a browser takes no token', async () => {
  const methods = { 'GET /v1/acl/auth-methods': [[{ Name: 'sso', Type: 'OIDC' }]] };
  assert.match(await run('login -login-token=a', methods), /^1 .*takes no -login-token/);
});
