// SPDX-License-Identifier: MPL-2.0
// Listens on the loopback of another network namespace. Node can't enter one, so a short-lived process opens the socket
// there and hands it over.

import { spawn } from 'node:child_process';
import { Server } from 'node:net';
import { AppError, commandSearchPath } from '#base';

/** Timeout in milliseconds for opening a socket in a network namespace. */
const handoverTimeoutMs = 30_000;

const script = `const server = require('net').createServer();
server.on('error', (error) => process.send(error.message, () => process.exit()));
server.listen(Number(process.argv[1]), '127.0.0.1', () => process.send('', server, () => process.exit()));`;

/** Returns a server that listens on 127.0.0.1 in the network namespace at `netns`. @throws AppError `unavailable` */
export function listenInNamespace(netns: string, port: number): Promise<Server> {
  return new Promise((resolve, reject) => {
    const fail = (reason: string): void =>
      reject(new AppError('unavailable', `can't listen on port ${port} of the group's network: ${reason}`));
    spawn('nsenter', [`--net=${netns}`, process.execPath, '-e', script, String(port)], {
      env: { PATH: commandSearchPath() },
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
      timeout: handoverTimeoutMs,
    })
      .on('message', (reason, server) => (server instanceof Server ? resolve(server) : fail(String(reason))))
      .on('error', ({ message }) => fail(message))
      .on('close', (code, signal) => fail(`nsenter exited with ${signal ?? code}`));
  });
}
