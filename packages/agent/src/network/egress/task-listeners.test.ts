// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { listenersHeld } from './task-listeners.ts';

// maxDescriptors
test("a port is a task's only while no other process listens on it, on any address", async (t) => {
  const cgroup = await mkdtemp(join(tmpdir(), 'serai-cgroup-'));
  t.after(() => rm(cgroup, { recursive: true }));
  const script = 'const s = net.createServer().listen(0, "127.0.0.2", () => console.log(s.address().port))';
  const task = spawn(process.execPath, ['-e', script], { env: {} });
  t.after(() => task.kill());
  const port = Number((await once(task.stdout, 'data'))[0]);
  await writeFile(join(cgroup, 'cgroup.procs'), `${task.pid}\n`);
  const held = async (): Promise<unknown> =>
    (await listenersHeld([`${port}/tcp`], [cgroup])).get(`${port}/tcp`);
  assert.equal(await held(), true);

  const other = createServer().listen(port, '127.0.0.3');
  t.after(() => other.close());
  await once(other, 'listening');
  assert.equal(await held(), false);
});
