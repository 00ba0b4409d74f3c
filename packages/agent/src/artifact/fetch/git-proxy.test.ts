// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { startGitProxy } from './git-proxy.ts';

// maxGitConnections
test("a clone's proxy closes connections beyond 64", { timeout: 30_000 }, async (t) => {
  const privateDir = await mkdtemp(join(tmpdir(), 'serai-git-proxy-'));
  t.after(() => rm(privateDir, { recursive: true, force: true, maxRetries: 10 }));
  using proxy = await startGitProxy({}, { denied: () => undefined, privateDir, host: 'git.test' });
  const port = Number(/socks5h:\/\/127\.0\.0\.1:(\d+)/.exec(Object.values(proxy.env).join())?.[1]);
  const open = () => {
    const socket = connect(port, '127.0.0.1').resume();
    t.after(() => void socket.destroy());
    return socket;
  };
  const kept = Array.from({ length: 64 }, open);
  await Promise.all(kept.map((socket) => once(socket, 'connect')));
  await once(open(), 'close');
  assert.ok(kept.every((socket) => !socket.destroyed));
});
