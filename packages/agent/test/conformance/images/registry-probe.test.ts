// SPDX-License-Identifier: MPL-2.0
// Counts the requests with which the CLI finds out whether an image needs the user's login.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { needsOwnLogin } from '#images';

/** Probes a registry that requires a token, as Docker Hub does, and responds with these statuses. */
async function probe({ token = 200, manifest = 200 }, requests: string[] = []): Promise<boolean> {
  await using server = createServer(({ method, url = '', headers }, response) => {
    requests.push(`${method} ${decodeURIComponent(url)} ${headers.authorization ?? '-'}`);
    const challenge = `Bearer realm="http://${headers.host}/token",service="hub",scope="repository:a/b:pull"`;
    if (url.startsWith('/token')) response.writeHead(token).end('{"token":"anonymous"}');
    else response.writeHead(headers.authorization ? manifest : 401, { 'www-authenticate': challenge }).end();
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;

  await using directory = await mkdtempDisposable(join(tmpdir(), 'serai-probe-'));
  await writeFile(
    join(directory.path, 'config.json'),
    JSON.stringify({ auths: { [host]: { auth: btoa('me:secret') } } }),
  );
  const env = { PATH: process.env['PATH'], DOCKER_CONFIG: directory.path };
  return await needsOwnLogin('docker', `${host}/a/b:1`, { env, signal: new AbortController().signal });
}

test('the probe downloads no manifest, and sends no login', async () => {
  const requests: string[] = [];
  assert.equal(await probe({}, requests), false);
  assert.deepEqual(requests, [
    'HEAD /v2/a/b/manifests/1 -',
    'GET /token?service=hub&scope=repository:a/b:pull -',
    'HEAD /v2/a/b/manifests/1 Bearer anonymous',
  ]);
});

test('only a denial means that an image is private', async () => {
  for (const step of ['token', 'manifest']) {
    for (const status of [401, 403, 404]) assert.equal(await probe({ [step]: status }), true);
    for (const status of [429, 503]) await assert.rejects(probe({ [step]: status }), { httpStatus: status });
  }
});
