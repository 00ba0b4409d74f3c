// SPDX-License-Identifier: MPL-2.0
// Renewal on virtual time, against a scripted CA. Debian's Pebble, which checks the protocol in the end-to-end test, has
// neither renewal information nor rate limits.

import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  Ingress_Configure,
  Ingress_Status,
  make,
  NetworkResource,
  Overview_Attention,
  Port,
} from '@serai/api';
import { must, Secret, systemClock, systemRandom } from '#base';
import { issueLocalCertificate } from '#ingress';
import { authorityKeyId, issuerFromPem, requestedKey, signCertificate } from '#pki';
import { mockJob, mockNode, mockService, mockTaskGroup, TestCluster, until } from '#testing';
import { authority, serve } from './proxy-fixture.ts';

const minuteMs = 60_000;
const host = 'shop.example.com';

/** A CA that has authorized everything, and issues certificates for 30 minutes. */
async function startCa(t: TestContext, cluster: TestCluster) {
  const pems = await issueLocalCertificate('localhost', authority, {
    clock: systemClock,
    random: systemRandom,
  });
  const ca = {
    url: '',
    chain: '',
    retryAfterSeconds: 0,
    window: undefined as { start: string; end: string } | undefined,
    orders: [] as { atMs: number; replaces?: string }[],
    asked: [] as string[],
  };
  const respond = async (request: IncomingMessage): Promise<readonly [number, unknown]> => {
    const [, route = '', id = ''] = (request.url ?? '').split('/');
    const { payload = '' } = request.method === 'POST' ? ((await json(request)) as { payload: string }) : {};
    const sent = JSON.parse(Buffer.from(payload, 'base64url').toString() || '{}');
    const nowMs = cluster.clock.nowMs();
    if (route === 'renewalInfo')
      return ca.asked.push(id) && ca.window ? [200, { suggestedWindow: ca.window }] : [404, {}];
    if (route === 'newOrder') {
      ca.orders.push({ atMs: nowMs, replaces: sent.replaces });
      ca.chain = '';
      if (ca.retryAfterSeconds > 0)
        return [429, { type: 'urn:ietf:params:acme:error:rateLimited', detail: 'too many\ncertificates' }];
    }
    if (route === 'finalize') {
      const publicKey = await requestedKey(Buffer.from(sent.csr, 'base64url').toString('base64'));
      const template = {
        subject: { commonName: host },
        publicKey,
        dnsNames: [host],
        notBeforeMs: nowMs,
        notAfterMs: nowMs + 30 * minuteMs,
      };
      ca.chain = await signCertificate(
        template,
        issuerFromPem(authority.CertificatePEM, new Secret(authority.KeyPEM)),
        { random: systemRandom },
      );
    }
    const links = ['newNonce', 'newAccount', 'newOrder', 'renewalInfo', 'finalize', 'certificate'].map(
      (name) => [name, `${ca.url}/${name}`],
    );
    return [
      200,
      route === 'certificate'
        ? ca.chain
        : { ...Object.fromEntries(links), status: ca.chain ? 'valid' : 'ready' },
    ];
  };
  const server = createServer({ cert: pems.CertificatePEM, key: pems.KeyPEM }, async (request, response) => {
    const [status, body] = await respond(request);
    response.writeHead(status, {
      'replay-nonce': 'n',
      location: `${ca.url}/order`,
      'retry-after': String(ca.retryAfterSeconds || 60),
    });
    response.end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  ca.url = `https://localhost:${(await serve(t, server)).Port}`;
  return ca;
}

test('certificates are renewed at two thirds or when the CA suggests it, and a new leader keeps the backoff', async (t) => {
  const cluster = await TestCluster.start(t);
  const { clock } = cluster;
  const ca = await startCa(t, cluster);
  const row = () => must(cluster.state.get('ingressCertificates', host), 'certificate');
  const eventually = (condition: () => boolean): Promise<void> =>
    until(() => clock.advance(100).then(condition), String(condition));
  const isChecked = (): boolean => row().CheckAtMs > clock.nowMs();
  /** Lets each minute's renewal check finish, so that no request times out on the virtual clock. */
  const advanceTo = async (atMs: number): Promise<void> => {
    while (clock.nowMs() < atMs) {
      await clock.advance(Math.min(20_000, atMs - clock.nowMs()));
      await eventually(() => isChecked() || row().RenewAtMs <= clock.nowMs());
    }
  };
  await cluster.addNode({ Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' } });
  await cluster.call(Ingress_Configure, {
    Change: { ACMEDirectory: `${ca.url}/dir`, ACMERootsPEM: authority.CertificatePEM },
  });
  const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })];
  const Services = [mockService({ Tags: [`ingress.host=${host},db.internal`] })];
  await cluster.register(mockJob({ TaskGroups: [mockTaskGroup({ Count: 0, Networks, Services })] }));
  await eventually(() => cluster.state.get('ingressCertificates', host)?.Source === 'acme' && isChecked());
  const first = row();
  const id = [
    await authorityKeyId(first.CertificatePEM),
    new X509Certificate(first.CertificatePEM).serialNumber,
  ]
    .map((hex = '') => Buffer.from(hex, 'hex').toString('base64url'))
    .join('.');
  assert.deepEqual(ca.asked, [id]);

  await advanceTo(first.NotBeforeMs + 19 * minuteMs);
  assert.equal(ca.orders.length, 1);
  await advanceTo(first.NotBeforeMs + 20 * minuteMs);
  await eventually(() => row().Serial !== first.Serial && isChecked());
  assert.deepEqual(
    ca.orders.map(({ replaces }) => replaces),
    [undefined, id],
  );

  const second = row();
  const at = (minutes: number): number => second.NotBeforeMs + minutes * minuteMs;
  ca.window = { start: new Date(at(12)).toISOString(), end: new Date(at(13)).toISOString() };
  await clock.advance(row().CheckAtMs - clock.nowMs());
  await eventually(() => row().RenewAtMs >= at(12) && row().RenewAtMs <= at(13));
  await advanceTo(at(11.5));
  ca.retryAfterSeconds = 300;
  await advanceTo(row().RenewAtMs);
  await eventually(() => row().Problem !== '');
  const [status] = (await cluster.call(Ingress_Status, {})).Status.Certificates ?? [];
  assert.deepEqual(
    [status?.Serial, status?.Problem],
    [second.Serial, 'the CA reports: too many certificates (rateLimited)'],
  );
  const { Attention } = await cluster.call(Overview_Attention, { Namespace: '*' });
  assert.equal(Attention?.Items?.find(({ Kind }) => Kind === 'ingress-certificate')?.Severity, 'medium');

  await cluster.restart();
  [ca.retryAfterSeconds, ca.window] = [0, undefined];
  await advanceTo(row().RetryAtMs);
  await eventually(() => row().Serial !== second.Serial);
  const [refused, accepted, ...more] = ca.orders.slice(2).map(({ atMs }) => atMs);
  assert.ok((accepted ?? 0) - (refused ?? 0) >= 5 * minuteMs && more.length === 0, JSON.stringify(ca.orders));
  assert.equal(row().Problem, '');
});
