// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { AppError } from '#base';
import { VirtualClock } from '#testing';
import type { TaskExec } from '../../contract.ts';
import type { EngineClient } from '../engine/engine-client.ts';
import { repeaterPath } from './check-repeater.ts';
import { openExec } from './exec-process.ts';

test('a command keeps the agent from exiting, but a check repeater does not', async (t) => {
  const keepsAlive = async (...command: readonly string[]): Promise<boolean> => {
    const socket = new Socket();
    const unref = t.mock.method(socket, 'unref');
    const engine = {
      read: async () => ({ Id: 'exec' }),
      upgrade: async () => ({ socket, head: Buffer.alloc(0) }),
    } as unknown as EngineClient;
    await openExec('container', { command, env: {} } as TaskExec, { engine, clock: new VirtualClock() });
    return unref.mock.callCount() === 0;
  };
  assert.deepEqual([await keepsAlive('true'), await keepsAlive(repeaterPath, 'true')], [true, false]);
});

test('a command is privileged only on request', async () => {
  const asked: unknown[] = [];
  const engine = {
    read: async (...[, , , { body }]: [unknown, string, string, { body: { Privileged?: boolean } }]) => {
      asked.push(body.Privileged);
      return { Id: 'exec' };
    },
    upgrade: async () => ({ socket: new Socket(), head: Buffer.alloc(0) }),
  } as unknown as EngineClient;
  for (const isPrivileged of [false, true]) {
    const request = { command: ['true'], env: {}, container: { isPrivileged } } as unknown as TaskExec;
    await openExec('container', request, { engine, clock: new VirtualClock() });
  }
  assert.deepEqual(asked, [undefined, true]);
});

test('a daemon that hangs when a command ends causes no unhandled rejection, which would end the agent', async () => {
  const socket = new Socket();
  const asked = Promise.withResolvers();
  const engine = {
    read: async (_schema: unknown, method: string) => {
      if (method === 'POST') return { Id: 'exec' };
      asked.resolve(undefined);
      throw new AppError('timeout', 'the daemon does not respond');
    },
    upgrade: async () => ({ socket, head: Buffer.alloc(0) }),
  } as unknown as EngineClient;
  const request = { command: [repeaterPath, 'true'], env: {} } as unknown as TaskExec;
  const session = await openExec('container', request, { engine, clock: new VirtualClock() });

  socket.destroy();
  await asked.promise;
  await setImmediate();
  await assert.rejects(session.wait(), /does not respond/);
});
