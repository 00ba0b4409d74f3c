// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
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
