// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import {
  downloadText,
  fileUrlPath,
  isRemoteSource,
  maxRedirects,
} from '../../../src/cli/connection/download.ts';

const text = 'job "web" {}\n';
const sha256 = createHash('sha256').update(text).digest('hex');

async function serve(t: TestContext, listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const never = new AbortController().signal;
const get = (url: string, maxBytes = 1000): Promise<string> =>
  downloadText(url, { maxBytes, signal: never }).then((file) => file.text);

test('a file is downloaded over HTTP and named after its URL', async (t) => {
  const asked: string[] = [];
  const url = await serve(t, (request, response) => {
    asked.push(request.url ?? '');
    response.end(text);
  });
  const file = await downloadText(`${url}/web.nomad.hcl?token=a&checksum=sha256:${sha256}`, {
    maxBytes: 100,
    signal: never,
  });
  assert.deepEqual(file, { text, name: `${url}/web.nomad.hcl` });
  assert.deepEqual(asked, ['/web.nomad.hcl?token=a']);
  assert.equal(await get(`${url}/x?checksum=${sha256}`), text);
  assert.equal(await get(`http::${url}/x`), text);
});

test('a mismatched or malformed checksum is rejected', async (t) => {
  const url = await serve(t, (_, response) => response.end(text));
  await assert.rejects(
    get(`${url}/x?checksum=sha256:${'0'.repeat(64)}`),
    /its sha256 checksum is [0-9a-f]+, not 0+/,
  );
  await assert.rejects(get(`${url}/x?checksum=sha256:12`), /is invalid: use sha256/);
  await assert.rejects(get(`${url}/x?checksum=file:sums.txt`), /is invalid: use sha256/);
});

test('redirects are followed up to a limit', async (t) => {
  const url = await serve(t, (request, response) => {
    const left = Number(request.url?.slice(1));
    if (left === 0) response.end(text);
    else response.writeHead(302, { location: `/${left - 1}` }).end();
  });
  assert.equal(await get(`${url}/${maxRedirects}`), text);
  await assert.rejects(get(`${url}/${maxRedirects + 1}`), /more than 5 redirects/);
});

test('a response that cannot be a job file is rejected', async (t) => {
  const url = await serve(t, (request, response) => {
    switch (request.url) {
      case '/large':
        return response.end('x'.repeat(1001));
      case '/bytes':
        return response.end(Buffer.from([0xff, 0xfe]));
      case '/elsewhere':
        return response.writeHead(302, { location: 'ftp://host/x' }).end();
      case '/slow':
        return response.write('job');
      default:
        return response.writeHead(404).end('no');
    }
  });
  await assert.rejects(get(`${url}/none`), /the server returned status 404/);
  await assert.rejects(get(`${url}/large`), /larger than 1000 bytes/);
  await assert.rejects(get(`${url}/bytes`), /not valid UTF-8/);
  await assert.rejects(get(`${url}/elsewhere`), /redirects to .*not secure/);
  await assert.rejects(
    downloadText(`${url}/slow`, { maxBytes: 100, signal: never, timeoutMs: 50 }),
    /no complete response within 0.05 s/,
  );
  await assert.rejects(get('http://127.0.0.1:1/x'), /connection refused/);
});

test('canceling aborts the download', async (t) => {
  const abort = new AbortController();
  const url = await serve(t, (_, response) => {
    response.write('job');
    abort.abort();
  });
  await assert.rejects(downloadText(url, { maxBytes: 100, signal: abort.signal }), { name: 'AbortError' });
});

test('unsupported source types are rejected by name', async () => {
  for (const [source, reason] of [
    ['git::https://host/repo.git//web.nomad.hcl', /"git::" are not supported/],
    ['s3::https://s3.amazonaws.com/bucket/web', /"s3::" are not supported/],
    ['ftp://host/web.nomad.hcl', /"ftp:\/\/" are not supported/],
    ['github.com/org/repo//web.nomad.hcl', /not a supported URL/],
    ['https://host/x?archive=zip', /option "archive"/],
    ['https://', /not a supported URL/],
  ] as const) {
    assert.ok(isRemoteSource(source), source);
    await assert.rejects(get(source), reason);
  }
});

test('local paths are not treated as remote sources', () => {
  for (const path of [
    'web.nomad.hcl',
    './a::b/x',
    '/etc/jobs/web.hcl',
    '-',
    'C:\\jobs\\web.hcl',
    'jobs/github.com/x',
  ])
    assert.equal(isRemoteSource(path), false, path);
  assert.equal(fileUrlPath('file:///etc/web%20a.hcl'), '/etc/web a.hcl');
  assert.equal(fileUrlPath('https://host/x'), undefined);
});
