// SPDX-License-Identifier: MPL-2.0
// Tests the browser port next to an API that requires certificates. Requests on that port present a token and no
// certificate.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { type TestContext, test } from 'node:test';
import { nullLogger, systemClock } from '#base';
import { TlsStore } from '#pki';
import { TestCa, testHttp } from '#testing';

const ca = await TestCa.create();

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function serve(t: TestContext) {
  const store = new TlsStore(await ca.setup(), { clock: systemClock, log: nullLogger });
  const { server, port } = await testHttp(t, {
    options: { browserAddresses: [{ host: '127.0.0.1', port: 0 }] },
    dependencies: { tls: store },
  });
  const ask = async (at: number, path: string, headers: Record<string, string> = {}): Promise<Answer> => {
    const sent = request({
      host: '127.0.0.1',
      servername: 'localhost',
      port: at,
      path,
      headers,
      agent: false,
      ca: ca.issuer.certificatePem,
    });
    sent.end();
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const chunks: Buffer[] = [];
    for await (const chunk of response) chunks.push(chunk as Buffer);
    return { status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString() };
  };
  return { api: port, browsers: server.browserAddresses()[0]?.port ?? 0, ask };
}

test('pages are served without a client certificate, but the API requires one', async (t) => {
  const { api, browsers, ask } = await serve(t);
  assert.equal((await ask(browsers, '/ui/')).status, 200);
  await assert.rejects(ask(api, '/ui/'));
});

test('every route requires a token, including those that are public elsewhere', async (t) => {
  const { browsers, ask } = await serve(t);
  for (const path of ['/v1/agent/health', '/v1/status/leader', '/v1/jobs', '/v1/agent/self']) {
    const refused = await ask(browsers, path);
    assert.equal(refused.status, 403, path);
    assert.match(refused.text, /requires a token/);
  }
  assert.equal((await ask(browsers, '/v1/acl/auth-methods')).status, 200, 'ways to a token are open');
  assert.doesNotMatch((await ask(browsers, '/.well-known/jwks.json')).text, /requires a token/);
  assert.equal((await ask(browsers, '/v1/agent/health', { 'X-Nomad-Token': 'one' })).status, 200);
  assert.equal((await ask(browsers, '/v1/agent/health', { Authorization: 'Bearer one' })).status, 200);
});
