// SPDX-License-Identifier: MPL-2.0
// ACME orders on virtual time, against a scripted CA that can be slow or fail: challenges, wildcards and resumption.

import assert from 'node:assert/strict';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  Ingress_Configure,
  Ingress_DeleteCertificate,
  Ingress_GetView,
  Ingress_PutCertificate,
  Ingress_Renew,
  Ingress_Report,
  Ingress_Status,
  type IngressSettingsChange,
  make,
  NetworkResource,
  Overview_Attention,
  Port,
} from '@serai/api';
import { MetricsRegistry, must, Secret, systemClock, systemRandom } from '#base';
import { createIngressAuthority, issueLocalCertificate } from '#ingress';
import { issuerFromPem, requestedKey, signCertificate } from '#pki';
import { ingressOrderKeyName, updateIngressCertificate, updateIngressSettings } from '#state';
import { markCluster, mockJob, mockNode, mockService, mockTaskGroup, TestCluster, until } from '#testing';
import { authority, serve } from './proxy-fixture.ts';

const dayMs = 86_400_000;
const host = 'shop.example.com';

interface Order {
  readonly name: string;
  status: string;
  failed?: string;
  chain?: string;
}

/** A CA that validates the challenge types in `reachable`, and logs what it is asked to do. */
class ScriptedCa {
  url = '';
  reachable = ['http-01', 'tls-alpn-01', 'dns-01'];
  /** What happens to a finalized order. */
  issuance: 'valid' | 'processing' | 'busy' = 'valid';
  readonly log: string[] = [];
  readonly #orders: Order[] = [];
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  async respond(path: string, sent: { identifiers?: { value: string }[]; csr?: string; status?: string }) {
    const [, kind = '', id = String(this.#orders.length)] = path.split('/');
    const reply = (body: object | string, status = 200) => ({
      status,
      body,
      location: `${this.url}/order/${id}`,
    });
    if (kind === 'new') {
      const name = sent.identifiers?.[0]?.value ?? '';
      this.#orders.push({ name, status: 'pending' });
      this.log.push(`order ${name}`);
    }
    const order = this.#orders[Number(id)];
    const link = (name: string): string => `${this.url}/${name}/${id}`;
    if (!order)
      return reply({
        newNonce: `${this.url}/nonce`,
        newAccount: `${this.url}/me`,
        newOrder: `${this.url}/new`,
      });
    if (kind === 'chain') return reply(order.chain ?? '');
    if (kind.endsWith('-01')) {
      this.log.push(`${kind} ${order.name}`);
      Object.assign(
        order,
        this.reachable.includes(kind) ? { status: 'valid' } : { status: 'invalid', failed: kind },
      );
    }
    if (kind === 'authorization') {
      order.status = sent.status ?? order.status;
      const challenges = ['http-01', 'tls-alpn-01', 'dns-01'].map((type) => ({
        type,
        url: link(type),
        token: `token-${id}`,
        status: order.status,
        ...(type === order.failed && { error: { detail: `${type} timed out` } }),
      }));
      return reply({ status: order.status, challenges });
    }
    if (kind === 'finalize') order.chain = await this.#issue(order.name, sent.csr ?? '');
    else if (order.chain && this.issuance === 'busy') return reply({ detail: 'busy' }, 503);
    const status = order.chain ? this.issuance : order.status.replace(/^valid/, 'ready');
    return reply({
      status,
      authorizations: [link('authorization')],
      finalize: link('finalize'),
      certificate: link('chain'),
    });
  }

  async #issue(name: string, csr: string): Promise<string> {
    const publicKey = await requestedKey(Buffer.from(csr, 'base64url').toString('base64'));
    const validity = { notBeforeMs: this.#nowMs(), notAfterMs: this.#nowMs() + 90 * dayMs };
    const issuer = issuerFromPem(authority.CertificatePEM, new Secret(authority.KeyPEM));
    const template = { subject: { commonName: name }, publicKey, dnsNames: [name], ...validity };
    const chain = await signCertificate(template, issuer, { random: systemRandom });
    this.log.push(`issue ${name}`);
    return chain;
  }
}

async function startCa(t: TestContext, cluster: TestCluster): Promise<ScriptedCa> {
  const ca = new ScriptedCa(() => cluster.clock.nowMs());
  const pems = await issueLocalCertificate('localhost', authority, {
    clock: systemClock,
    random: systemRandom,
  });
  const server = createServer({ cert: pems.CertificatePEM, key: pems.KeyPEM }, async (request, response) => {
    const { payload = '' } = request.method === 'POST' ? ((await json(request)) as { payload: string }) : {};
    const sent = JSON.parse(Buffer.from(payload, 'base64url').toString() || '{}');
    const { status, body, location } = await ca.respond(request.url ?? '', sent);
    response.writeHead(status, {
      'replay-nonce': 'n',
      location,
      'retry-after': status === 503 ? '600' : '0',
    });
    response.end(typeof body === 'string' ? body : JSON.stringify(body));
  });
  ca.url = `https://localhost:${(await serve(t, server)).Port}`;
  return ca;
}

async function start(t: TestContext) {
  const metrics = new MetricsRegistry({ nowMs: () => 0 });
  const cluster = await TestCluster.start(t, { dependencies: { metrics } });
  const ca = await startCa(t, cluster);
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' },
  });
  const configure = (Change: IngressSettingsChange) => cluster.call(Ingress_Configure, { Change });
  await configure({
    ACMEDirectory: `${ca.url}/dir`,
    ACMERootsPEM: authority.CertificatePEM,
    Reservations: { 'example.com': 'default' },
    // Nothing listens there, so no record is awaited.
    DNSResolvers: '127.0.0.1:1',
  });
  const view = () => cluster.call(Ingress_GetView, { NodeID });
  const hook = { failsFor: '', calls: [] as string[] };
  const { Port: hookPort } = await serve(t, async (request, response) => {
    const { fqdn } = (await json(request)) as { fqdn: string };
    hook.calls.push(`${request.url} ${fqdn}`);
    response.writeHead(fqdn === `_acme-challenge.${hook.failsFor}.` ? 404 : 200).end('no such zone');
  });
  return {
    cluster,
    ca,
    metrics,
    configure,
    view,
    hook,
    DNSHook: `http://127.0.0.1:${hookPort}`,
    row: (name = host) => cluster.state.get('ingressCertificates', name),
    status: async (name = host) =>
      (await cluster.call(Ingress_Status, {})).Status.Certificates?.find(({ Name }) => Name === name),
    presented: async (name = host) =>
      (await view()).KeyPairs?.Items?.find(({ Names }) => Names?.includes(name))?.CertificatePEM,
    issues: async () =>
      ((await cluster.call(Overview_Attention, { Namespace: '*' })).Attention?.Items ?? []).filter(
        ({ Kind }) => Kind === 'ingress-certificate',
      ),
    publish: (hosts: string) => {
      const Networks = [make(NetworkResource, { DynamicPorts: [make(Port, { Label: 'http' })] })];
      const Services = [mockService({ Tags: [`ingress.host=${hosts}`] })];
      return cluster.register(
        mockJob({ ID: 'app', TaskGroups: [mockTaskGroup({ Count: 0, Networks, Services })] }),
      );
    },
    /** Lets time pass, and confirms challenges as the ingress node would. */
    eventually: (condition: () => boolean): Promise<void> =>
      until(async () => {
        await cluster.call(Ingress_Report, {
          NodeID,
          InUse: Object.keys((await view()).View.Challenges ?? {}),
        });
        await cluster.clock.advance(100);
        return condition();
      }, String(condition)),
  };
}

test('an order is continued after a leader change and an error, so that only one certificate is issued', async (t) => {
  const { cluster, ca, publish, eventually, row, status } = await start(t);
  ca.issuance = 'processing';
  await publish(host);
  await eventually(() => ca.log.includes(`issue ${host}`));
  await cluster.server.context.keyring.rotate({ full: true });
  await cluster.restart();
  ca.issuance = 'busy';
  await eventually(() => row()?.Problem !== '');
  assert.equal((await status())?.Problem, 'the CA reports: busy');
  const waitMs = must(row(), 'row').RetryAtMs - cluster.clock.nowMs();
  assert.ok(waitMs > 590_000 && waitMs <= 600_000, 'it waits for Retry-After');
  ca.issuance = 'valid';
  await cluster.clock.advance(waitMs);
  await eventually(() => row()?.Source === 'acme');
  assert.deepEqual(ca.log, [`order ${host}`, `http-01 ${host}`, `issue ${host}`]);
  assert.deepEqual(
    [row()?.Order, cluster.state.get('ingressSecrets', ingressOrderKeyName(host))],
    [null, undefined],
  );
});

test('a requested renewal no longer shows the failure of an earlier order', async (t) => {
  const { cluster, ca, publish, eventually, row, status } = await start(t);
  ca.reachable = [];
  await publish(host);
  await eventually(() => (row()?.Failures ?? 0) > 1);
  await cluster.call(Ingress_Renew, { Name: host });
  assert.equal((await status())?.Problem, 'it is being issued');
});

test('a host whose port 80 is closed gets its certificate by TLS-ALPN-01, and renews it that way', async (t) => {
  const { cluster, ca, publish, eventually, row } = await start(t);
  ca.reachable = ['tls-alpn-01'];
  const startMs = cluster.clock.nowMs();
  await publish(host);
  await eventually(() => row()?.Source === 'acme');
  assert.ok(cluster.clock.nowMs() - startMs < 120_000, 'the second challenge follows without a backoff');
  const first = row()?.Serial;
  await eventually(() => must(row(), 'row').CheckAtMs > 0);
  await cluster.call(Ingress_Renew, { Name: host });
  await eventually(() => row()?.Serial !== first);
  assert.equal(
    ca.log.map((entry) => entry.split(' ')[0]).join(),
    'order,http-01,order,tls-alpn-01,issue,order,tls-alpn-01,issue',
  );
});

test("with a DNS hook, any name uses DNS-01, and a name outside the hook's zones falls back to HTTP-01", async (t) => {
  const { ca, publish, eventually, row, configure, hook, DNSHook } = await start(t);
  hook.failsFor = 'customer.example.net';
  await configure({ DNSHook });
  await publish(`${host},${hook.failsFor}`);
  await eventually(() => row()?.Source === 'acme' && row(hook.failsFor)?.Source === 'acme');
  assert.deepEqual(ca.log.filter((entry) => !entry.startsWith('issue')).sort(), [
    `dns-01 ${host}`,
    'http-01 customer.example.net',
    'order customer.example.net',
    `order ${host}`,
  ]);
  assert.deepEqual(
    hook.calls.filter((call) => call.includes(host)),
    [`/present _acme-challenge.${host}.`, `/cleanup _acme-challenge.${host}.`],
  );
});

test('when no challenge works, the status has the reason of each', async (t) => {
  const { cluster, ca, publish, eventually, row, status, configure, hook, DNSHook } = await start(t);
  [ca.reachable, hook.failsFor] = [[], host];
  await configure({ DNSHook });
  await publish(host);
  await eventually(() => row()?.Failures === 2);
  assert.equal(
    (await status())?.Problem,
    'dns-01: the DNS hook returned 404: no such zone; http-01: the CA reports: http-01 timed out; tls-alpn-01: the CA reports: tls-alpn-01 timed out',
  );
  assert.ok(must(row(), 'row').RetryAtMs - cluster.clock.nowMs() > 100_000);
});

test("a wildcard's certificate serves the names that it covers, until it is no longer published", async (t) => {
  const { cluster, ca, metrics, publish, eventually, row, status, view, configure, DNSHook } = await start(t);
  await configure({ DNSHook });
  await publish(`${host},*.example.com,deep.${host}`);
  await eventually(() => row('*.example.com')?.Source === 'acme' && row(`deep.${host}`)?.Source === 'acme');
  const orders = (): string[] => ca.log.filter((entry) => entry.startsWith('order')).sort();
  assert.deepEqual(orders(), ['order *.example.com', `order deep.${host}`]);
  const served = async () => (await view()).KeyPairs?.Items?.find(({ Names }) => Names?.includes(host));
  const wildcard = must(row('*.example.com'), 'wildcard');
  assert.equal((await served())?.CertificatePEM, wildcard.CertificatePEM);
  const { Source, Names, Problem } = must(await status(), 'status');
  assert.deepEqual([Source, Names, Problem], ['acme', ['*.example.com'], '']);

  const gauges = () => {
    void metrics.collect(cluster.server.context);
    return metrics.totals().gauges.filter(({ name }) => name.endsWith('certificate.expiration_seconds'));
  };
  const ofIngress = () => gauges().filter(({ labels }) => labels['source'] === 'acme');
  await eventually(() => ofIngress().length === 3);
  const gauge = must(
    ofIngress().find(({ labels }) => labels['name'] === host),
    'gauge',
  );
  assert.deepEqual(gauge.labels, { name: host, namespace: 'default', job: 'app', source: 'acme' });
  assert.ok(Math.abs(gauge.value - (wildcard.NotAfterMs - cluster.clock.nowMs()) / 1_000) <= 11);

  ca.issuance = 'processing';
  await publish(host);
  await eventually(() => ca.log.includes(`issue ${host}`));
  assert.equal((await served())?.CertificatePEM, wildcard.CertificatePEM, 'it bridges the order');
  ca.issuance = 'valid';
  await eventually(() => row()?.Source === 'acme' && ofIngress().length === 1);
  assert.equal((await served())?.CertificatePEM, row()?.CertificatePEM);
});

test("a name gets its own certificate if its wildcard can't be issued", async (t) => {
  const { publish, eventually, row, configure, hook, DNSHook } = await start(t);
  hook.failsFor = 'example.com';
  await configure({ DNSHook });
  await publish(`${host},*.example.com`);
  await eventually(() => row()?.Source === 'acme');
  assert.equal(row('*.example.com')?.Problem, 'dns-01: the DNS hook returned 404: no such zone');
});

test('a trial cluster orders no certificate until it takes over', async (t) => {
  const { cluster, ca, publish, eventually, row } = await start(t);
  await markCluster(cluster, 'trial');
  await publish(host);
  await eventually(() => row() !== undefined);
  const untilMs = cluster.clock.nowMs() + 10_000;
  await eventually(() => cluster.clock.nowMs() > untilMs);
  assert.deepEqual(ca.log, []);
  await markCluster(cluster, 'owner');
  await eventually(() => row()?.Source === 'acme');
});

test('staging replaces no trusted certificate, and its own certificates are reported', async (t) => {
  const { cluster, publish, eventually, row, status, configure, presented, issues, DNSHook } = await start(t);
  const own = 'shop.example.net';
  const tried = 'new.example.net';
  await configure({ DNSHook });
  await publish(`${host},*.example.com,${own},${tried}`);
  await eventually(() => ['*.example.com', own, tried].every((name) => (row(name)?.CheckAtMs ?? 0) > 0));
  // A trial cluster contacts no CA.
  await markCluster(cluster, 'trial');
  const Directory = 'https://acme-staging-v02.api.letsencrypt.org/directory';
  await configure({ ACMEDirectory: Directory });
  const { NextAttempt, Problem } = must(await status(own), 'status');
  assert.deepEqual([Date.parse(String(NextAttempt)), Problem], [row(own)?.RenewAtMs, '']);
  assert.deepEqual([(await status())?.NextAttempt, (await status())?.Problem], [null, '']);
  assert.equal(await presented(), row('*.example.com')?.CertificatePEM);

  await cluster.server.context.writes.write('test', (tx) =>
    updateIngressCertificate(tx, tried, { Directory }),
  );
  assert.deepEqual(
    (await issues()).map(({ What }) => What),
    [`[trial cluster] ${tried} has a staging certificate, which browsers don't trust`],
  );
});

test("a wildcard's certificate keeps serving its names after a change of the CA", async (t) => {
  const { ca, publish, eventually, row, configure, presented, DNSHook } = await start(t);
  await configure({ DNSHook });
  await publish(`${host},*.example.com`);
  await eventually(() => row('*.example.com')?.Source === 'acme');
  const wildcard = row('*.example.com')?.CertificatePEM;
  ca.reachable = [];
  await configure({ ACMEDirectory: `${ca.url}/other` });
  assert.ok((await presented()) === wildcard, 'before an order');
  await eventually(() => row('*.example.com')?.Problem !== '');
  assert.ok((await presented()) === wildcard, 'after a failed order');
  await configure({ ACMEDirectory: '' });
  assert.ok((await presented()) === wildcard, 'without a CA');
});

test("a namespace's used-up orders are reported, and hold back neither a requested renewal nor another CA", async (t) => {
  const { cluster, ca, publish, eventually, row, configure, issues, status } = await start(t);
  const other = 'blog.example.com';
  const order = { Namespace: 'default', AtMs: cluster.clock.nowMs(), IsRenewal: false };
  const Orders = Array.from({ length: 40 }, () => ({ ...order, Directory: `${ca.url}/dir` }));
  await cluster.server.context.writes.write('test', (tx) => updateIngressSettings(tx, { Orders }));
  await publish(`${host},${other}`);
  await eventually(() => row() !== undefined && row(other) !== undefined);
  assert.match((await status())?.Problem ?? '', /rate limits/);

  ca.reachable = ['tls-alpn-01'];
  await cluster.call(Ingress_Renew, { Name: host });
  assert.doesNotMatch((await status())?.Problem ?? '', /rate limits/);
  await eventually(() => row()?.Source === 'acme');
  assert.deepEqual(
    (await issues()).map(({ What, Command }) => [What, Command]),
    [[`${other} has no publicly trusted certificate`, `serai ingress certificate renew ${other}`]],
  );
  await configure({ ACMEDirectory: `${ca.url}/other` });
  await eventually(() => row(other)?.Source === 'acme');
});

/** Publishes `host` behind a supplied wildcard certificate that expires after some days. */
async function startSupplied(t: TestContext, days: number) {
  const started = await start(t);
  const { cluster, publish, eventually } = started;
  const clock = Object.create(cluster.clock, {
    nowMs: { value: () => cluster.clock.nowMs() - (90 - days) * dayMs },
  });
  const tools = { clock, random: systemRandom };
  const pems = await issueLocalCertificate(
    '*.example.com',
    await createIngressAuthority('own', tools),
    tools,
  );
  await cluster.call(Ingress_PutCertificate, { Name: 'own', ...pems });
  await publish(host);
  const untilMs = cluster.clock.nowMs() + 500;
  await eventually(() => cluster.clock.nowMs() > untilMs);
  return { ...started, supplied: pems.CertificatePEM };
}

test('"renew" orders behind a supplied certificate, so that deleting it leaves no gap', async (t) => {
  const { cluster, ca, eventually, row, status, presented, supplied } = await startSupplied(t, 20);
  assert.deepEqual([ca.log, (await status())?.Problem], [[], '']);
  await eventually(() => row() !== undefined);
  await cluster.call(Ingress_Renew, { Name: host });
  assert.equal((await status())?.Problem, 'it is being issued');
  await eventually(() => row()?.Source === 'acme');
  assert.deepEqual([await presented(), (await status())?.Problem], [supplied, '']);
  await cluster.call(Ingress_DeleteCertificate, { Name: 'own' });
  assert.equal(await presented(), row()?.CertificatePEM);
});
