// SPDX-License-Identifier: MPL-2.0
// A password-protected registry inside the sandbox.

import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { hashSync } from 'bcryptjs';
import { systemClock } from '#base';

export const registryUser = { username: 'ann', password: 'correct horse' };

/** Starts the registry and resolves with its address once it responds. It exits with the sandbox. */
export async function startRegistry(home: string, port = 5000): Promise<string> {
  const address = `127.0.0.1:${port}`;
  mkdirSync(home, { recursive: true });
  const users = join(home, 'htpasswd');
  writeFileSync(users, `${registryUser.username}:${hashSync(registryUser.password, 4)}\n`);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: join(home, 'blobs') }, delete: { enabled: true } },
    http: { addr: address },
    auth: { htpasswd: { realm: 'test', path: users } },
    log: { level: 'error' },
  };
  const path = join(home, 'registry.yml');
  writeFileSync(path, JSON.stringify(config));
  spawn('docker-registry', ['serve', path], { stdio: 'ignore' }).unref();
  for (let tries = 0; !(await answers(address)); tries++) {
    if (tries === 3000) throw new Error('docker-registry does not start');
    await systemClock.sleep(20);
  }
  return address;
}

function answers(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const ping = request(`http://${address}/v2/`, { agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode === 401);
    });
    ping.on('error', () => resolve(false));
    ping.end();
  });
}
