// SPDX-License-Identifier: MPL-2.0
// Git's own HTTP backend behind basic authentication, for tests.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { buffer } from 'node:stream/consumers';

/** Serves the repositories below `root` on port 8418 of a loopback address, to clients that send `user:password`. */
export async function serveGit(
  root: string,
  { host, login }: { host: string; login: string },
): Promise<Server> {
  const server = createServer(async (request, response) => {
    if (request.headers.authorization !== `Basic ${btoa(login)}`)
      return void response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="git"' }).end();
    const [PATH_INFO, QUERY_STRING = ''] = (request.url ?? '').split('?');
    const env = {
      PATH: process.env['PATH'],
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      PATH_INFO,
      QUERY_STRING,
      REQUEST_METHOD: request.method,
      CONTENT_TYPE: request.headers['content-type'],
    };
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    request.pipe(backend.stdin.on('error', () => {}));
    const output = await buffer(backend.stdout);
    const end = output.indexOf('\r\n\r\n');
    const headers = Object.fromEntries(
      output
        .toString('latin1', 0, end)
        .split('\r\n')
        .map((line) => line.split(': ')),
    );
    response
      .writeHead(Number.parseInt(headers['Status'] ?? '200', 10), headers)
      .end(output.subarray(end + 4));
  });
  await once(server.listen(8418, host), 'listening');
  return server;
}
