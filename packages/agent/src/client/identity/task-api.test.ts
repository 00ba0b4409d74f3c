// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nullLogger } from '#base';
import { mockAlloc, mockTask } from '#testing';
import type { AllocDir } from '../task/alloc-dir.ts';
import { TaskApi } from './task-api.ts';

test("a task's socket serves at most 32 connections, and closes further ones", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-task-api-'));
  const serve = (socket: Socket): void => void socket.on('error', () => {}).write('hello');
  const api = new TaskApi({ serve, log: nullLogger });
  const sockets: Socket[] = [];
  t.after(() => {
    api.closeAll();
    for (const socket of sockets) socket.destroy();
    rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
  });
  // The Task API uses no other part of the allocation directory.
  const allocDir = { secretsDir: () => directory } as unknown as AllocDir;
  await api.open({ alloc: mockAlloc(), task: mockTask(), allocDir }, null);
  const isServed = (): Promise<boolean> =>
    new Promise((resolve) => {
      const socket = connect(join(directory, 'api.sock')).on('error', () => {});
      sockets.push(socket);
      socket.once('data', () => resolve(true)).once('close', () => resolve(false));
    });
  for (let count = 0; count < 32; count++) assert.equal(await isServed(), true);
  assert.equal(await isServed(), false);
});
