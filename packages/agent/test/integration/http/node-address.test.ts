// SPDX-License-Identifier: MPL-2.0
// Nomad's CLI sends its token to a node's HTTPAddr, so a caller that used TLS must never be given a plaintext address.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { type TestContext, test } from 'node:test';
import { make, Node, Node_GetNode } from '@serai/api';
import { nullLogger, systemClock } from '#base';
import { TlsStore } from '#pki';
import { strictTls, TestCa, testHttp } from '#testing';

const ca = await TestCa.create();
const HTTPAddr = '192.0.2.9:4646';

async function addressOverTls(t: TestContext, TLSEnabled: boolean): Promise<unknown> {
  const setup = await ca.setup({}, { ...strictTls, verifyHttpsClient: false });
  const tls = new TlsStore(setup, { clock: systemClock, log: nullLogger });
  const { rpc, port } = await testHttp(t, { dependencies: { tls } });
  rpc.on(Node_GetNode, () => make(Node_GetNode.reply, { Node: make(Node, { HTTPAddr, TLSEnabled }) }));
  const authority = ca.issuer.certificatePem;
  const sent = request({
    host: '127.0.0.1',
    servername: 'localhost',
    port,
    path: '/v1/node/x',
    ca: authority,
  });
  sent.end();
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  const text = Buffer.concat(await response.toArray()).toString();
  return (JSON.parse(text) as { readonly HTTPAddr: unknown }).HTTPAddr;
}

test('a TLS request gets no address for a node that serves plain HTTP', async (t) => {
  assert.equal(await addressOverTls(t, false), '');
  assert.equal(await addressOverTls(t, true), HTTPAddr);
});

test("a plaintext request still gets the node's address", async (t) => {
  const { rpc, ask } = await testHttp(t);
  rpc.on(Node_GetNode, () => make(Node_GetNode.reply, { Node: make(Node, { HTTPAddr, TLSEnabled: false }) }));
  assert.match((await ask('GET /v1/node/x')).text, /"HTTPAddr":"192\.0\.2\.9:4646"/);
});
