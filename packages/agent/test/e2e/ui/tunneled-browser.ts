// SPDX-License-Identifier: MPL-2.0
// A browser for a machine that starts allocations. Chromium cancels its requests whenever its host gains an address,
// and each allocation adds one. So it gets a network of its own, and reaches the agent as through an SSH tunnel.

import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { chromiumPath, TestBrowser } from './browser.ts';

const address = '127.0.0.1';
const port = 4649;

/** Runs a shell command that becomes socat, until the test ends. Returns its process ID once it listens. */
async function listen(t: TestContext, command: string): Promise<number | undefined> {
  const child = spawn('sh', ['-c', `exec ${command}`], { stdio: ['ignore', 'ignore', 'pipe'] });
  t.after(() => child.kill());
  await new Promise<void>((resolve, reject) => {
    createInterface(child.stderr).on('line', (line) => line.includes('listening on') && resolve());
    child.on('exit', (code) => reject(new Error(`${command} exited with ${code}`)));
  });
  return child.pid;
}

/** Launches the browser for the web UI of this machine's agent. Needs root. */
export async function startTunneledBrowser(t: TestContext, directory: string): Promise<TestBrowser> {
  const socket = join(directory, 'ui.sock');
  await listen(t, `socat -d -d UNIX-LISTEN:${socket},fork,backlog=64 TCP:${address}:${port},nodelay`);
  const near = `socat -d -d TCP-LISTEN:${port},fork,backlog=64,nodelay UNIX:${socket}`;
  const pid = await listen(t, `unshare --net sh -c 'ip link set lo up && exec ${near}'`);
  const program = join(directory, 'chromium');
  writeFileSync(program, `#!/bin/sh\nexec nsenter --net=/proc/${pid}/ns/net ${chromiumPath} "$@"\n`, {
    mode: 0o755,
  });
  return TestBrowser.start(`https://${address}:${port}`, program);
}
