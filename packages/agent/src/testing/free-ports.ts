// SPDX-License-Identifier: MPL-2.0
// Free ports for processes whose port must be configured before they listen.

import { once } from 'node:events';
import { createServer } from 'node:net';

/**
 * The lowest port used. The range is below the kernel's ephemeral ports (32768 and up), which could be taken between the check
 * and their use.
 */
const lowest = 12_000;
/** Each test process has its own block of ports, so that concurrent processes don't collide. */
const blockSize = 50;
const blocks = 400;

const first = lowest + (process.pid % blocks) * blockSize;
let taken = 0;

/** Returns unused ports on 127.0.0.1. No port is returned twice until the process's block is used up. */
export async function freePorts(count: number): Promise<number[]> {
  const free: number[] = [];
  for (let tries = 0; free.length < count; tries++) {
    if (tries > blockSize) throw new Error(`no ${count} free ports from ${first} on`);
    const port = first + (taken++ % blockSize);
    if (await isFree(port)) free.push(port);
  }
  return free;
}

/** Returns one unused port on 127.0.0.1. */
export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const listening = once(server, 'listening').then(
    () => true,
    () => false,
  );
  server.listen(port, '127.0.0.1');
  if (!(await listening)) return false;
  server.close();
  await once(server, 'close');
  return true;
}
