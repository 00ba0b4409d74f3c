// SPDX-License-Identifier: MPL-2.0
// Sends git's connections through a SOCKS5 proxy in the fetcher, which checks each address. That covers redirects,
// submodules and names that resolve differently the second time.

import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { AppError, formatIp, shellQuote } from '#base';
import type { AddressCheck } from './denied-addresses.ts';
import { checkedLookup } from './http-download.ts';

/** Maximum number of connections that one clone has open. Further ones are closed. */
const maxGitConnections = 64;

/** Connects ssh and the git protocol to the proxy. Its arguments are the proxy's port, and the host and port to reach. */
const tunnelScript = `const [proxy, host, port] = process.argv.slice(2);
const socket = require('node:net').connect(Number(proxy), '127.0.0.1');
socket.write(Buffer.from([5, 1, 0]));
socket.once('data', () => {
  socket.write(Buffer.from([5, 1, 0, 3, host.length, ...Buffer.from(host), port >> 8, port & 255]));
  socket.once('data', (reply) => {
    process.stdout.write(reply.subarray(10));
    process.stdin.pipe(socket).pipe(process.stdout);
  });
});
socket.on('close', () => process.stdin.destroy());
`;

/** A running proxy for one clone. */
export interface GitProxy extends Disposable {
  /** Git's environment, with the proxy added. */
  readonly env: NodeJS.ProcessEnv;
  /** Why a connection was denied, if one was. */
  readonly denial: () => AppError | undefined;
}

/** Starts the proxy for a clone from `host`. */
export async function startGitProxy(
  env: NodeJS.ProcessEnv,
  {
    denied,
    privateDir,
    host,
  }: { readonly denied: AddressCheck; readonly privateDir: string; readonly host: string },
): Promise<GitProxy> {
  let denial: AppError | undefined;
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on('error', () => {});
    relay(socket, denied).catch((error: unknown) => {
      if (error instanceof AppError) denial ??= error;
      socket.destroy();
    });
  });
  server.maxConnections = maxGitConnections;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const script = join(privateDir, 'tunnel.cjs');
  const command = join(privateDir, 'tunnel');
  await writeFile(script, tunnelScript);
  const run = [process.execPath, script, String(port)].map(shellQuote).join(' ');
  await writeFile(command, `#!/bin/sh\nexec ${run} "$@"\n`, { mode: 0o700 });
  return {
    env: {
      ...env,
      ...httpProxies(env, { host, own: `socks5h://127.0.0.1:${port}` }),
      GIT_PROXY_COMMAND: command,
      GIT_SSH_COMMAND: `${env['GIT_SSH_COMMAND']} -o ${shellQuote(`ProxyCommand=${shellQuote(command)} '%h' %p`)}`,
    },
    denial: () => denial,
    [Symbol.dispose]: () => server.close(),
  };
}

/** Leaves no direct HTTP connection. The operator's proxy stays in use, unless `no_proxy` exempts the source's host. */
function httpProxies(
  env: NodeJS.ProcessEnv,
  { host, own }: { readonly host: string; readonly own: string },
): NodeJS.ProcessEnv {
  const given = (name: string): string => env[name] || env[name.toUpperCase()] || '';
  const isExempt = given('no_proxy')
    .split(/[\s,]+/)
    .some(
      (entry) => entry === '*' || (entry !== '' && `.${host}`.endsWith(`.${entry.replace(/^\*?\./, '')}`)),
    );
  return Object.fromEntries(
    ['http_proxy', 'https_proxy', 'all_proxy', 'no_proxy'].flatMap((name) => {
      const value = name === 'no_proxy' ? '' : (!isExempt && (given(name) || given('all_proxy'))) || own;
      return [name, name.toUpperCase()].map((key) => [key, value]);
    }),
  );
}

async function relay(client: Socket, denied: AddressCheck): Promise<void> {
  await once(client, 'data');
  client.write(Buffer.from([5, 0]));
  const [request] = (await once(client, 'data')) as [Buffer];
  client.pause();
  const host =
    request[3] === 3 ? request.toString('latin1', 5, request.length - 2) : formatIp(request.subarray(4, -2));
  const port = request.readUInt16BE(request.length - 2);
  const check = (address: string): AppError | undefined => denied(address, port, host);
  const denial = check(host);
  if (denial) throw denial;
  const remote = connect({ host, port, lookup: checkedLookup(host, check), allowHalfOpen: true });
  await once(remote, 'connect');
  client.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
  await Promise.all([pipeline(client, remote), pipeline(remote, client)]);
}
