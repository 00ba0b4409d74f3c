// SPDX-License-Identifier: MPL-2.0
// The HTTP server that artifacts are downloaded from: files of a directory, in the transfer form that the path names.

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';

/** Responds to S3 list requests for the bucket "bucket", which is the `bucket` subdirectory of the served directory. */
function listBucket(directory: string, prefix: string): string {
  const bucket = join(directory, 'bucket');
  const keys = readdirSync(bucket, { recursive: true, encoding: 'utf8' })
    .filter((key) => key.startsWith(prefix) && statSync(join(bucket, key)).isFile())
    .map((key) => `<Contents><Key>${key}</Key></Contents>`);
  return `<ListBucketResult><IsTruncated>false</IsTruncated>${keys.sort().join('')}</ListBucketResult>`;
}

function respond(directory: string, request: IncomingMessage, response: ServerResponse): unknown {
  const url = new URL(request.url ?? '', 'http://localhost');
  const [, form = '', name = ''] = /^(?:\/~([\w-]+))?\/(.*)$/.exec(decodeURIComponent(url.pathname)) ?? [];
  const { authorization = '', 'x-token': token = '' } = request.headers;
  url.searchParams.sort();
  if (form === 'echo') return response.end(`${url.pathname}?${url.searchParams} ${authorization} ${token}`);
  if (/^30\d$/.test(form)) return response.writeHead(Number(form), { Location: `/${name}` }).end();
  if (form === 'loop') return response.writeHead(302, { Location: request.url }).end();
  if (/^\d+$/.test(form)) return response.writeHead(Number(form)).end();
  if (/^bucket\/?$/.test(name))
    return response.end(listBucket(directory, url.searchParams.get('prefix') ?? ''));
  const path = join(directory, name);
  if (!existsSync(path) || !statSync(path).isFile()) return response.writeHead(404).end();
  const body = readFileSync(path);
  if (form === 'gzip') return response.writeHead(200, { 'Content-Encoding': 'gzip' }).end(gzipSync(body));
  if (form === 'labeled') return response.writeHead(200, { 'Content-Encoding': 'gzip' }).end(body);
  if (form === 'named') response.setHeader('Content-Disposition', 'attachment; filename="other.txt"');
  if (form === 'chunked') return response.write(body, () => response.end());
  if (form !== 'cut') return response.end(body);
  response.writeHead(200, { 'Content-Length': body.length + 10 });
  return response.write(body, () => response.destroy());
}

/** Serves a directory on the loopback address. `/~gzip/x`, `/~302/x` and the like change how `x` is sent. */
export async function serveFiles(directory: string, port: number): Promise<Server> {
  const server = createServer((request, response) => void respond(directory, request, response));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return server;
}
