// SPDX-License-Identifier: MPL-2.0
// After `serai up -ingress` and `serai join -ingress`, two tenants publish services with equal names. Pebble is the CA.

import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { IngressStatus } from '@serai/api';
import {
  curlOn,
  publishedGroup,
  renewUntilChallenged,
  startLoad,
  startPebble,
  writeCertificate,
} from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { apiGroup, holds, meshTenant, onNode } from './stage/mesh.ts';

const skip = skipWithoutMachines() || (!existsSync('/usr/bin/pebble') && 'needs an ACME CA (Debian: pebble)');
const shop = 'shop.example.com';
const redJob = (version: string): string[] => [publishedGroup({ tags: [`host=${shop}`], version, count: 2 })];
const blueJob = (hosts: string): string[] => [
  publishedGroup({ tags: [`host=${hosts}`], node: 'server' }),
  apiGroup({
    reply: 'over-mtls',
    inGroup: onNode('client'),
    inService: 'tags = ["ingress.host=mesh.internal"]',
  }),
];

test('published services on two machines get certificates and lose no request', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const client = await boot('client', '10.77.0.11');
  const visitor = await boot('visitor', '10.77.0.50');
  const nodes = [server, client];
  await server.ok(['up', '-ingress', ...server.place()]);
  const created = await server.serai(['join-token', 'create', '-ingress']);
  assert.match(created.stderr, /^Ingress += in use \(pass -ingress to "serai join"/m);
  const joinToken = created.stdout.trim();
  const [red, blue, pebble] = await Promise.all([
    meshTenant(server, 'red', shop),
    meshTenant(server, 'blue', 'internal'),
    startPebble(server, client.address),
    client.ok(['join', '-ingress', ...client.place(), `${joinToken}@${server.address}`]),
  ]);
  await Promise.all([red.run(redJob('v1')), blue.run(blueJob('blue.internal'))]);
  const localRoot = join(visitor.home, 'local.pem');
  const serves = (host: string, root: string, expected: RegExp, ...more: string[]): Promise<true> =>
    holds(`${host} is served`, async () => {
      for (const { address } of nodes)
        assert.match(
          await curlOn(visitor, [
            '-L',
            '--cacert',
            root,
            '--connect-to',
            `::${address}:`,
            ...more,
            `http://${host}`,
          ]),
          expected,
        );
    });
  const status = async (): Promise<IngressStatus> =>
    JSON.parse(await server.ok(['ingress', 'status', '-namespace=red', '-json']));
  const serialNow = async (): Promise<string | undefined> =>
    (await status()).Certificates?.find(({ Name }) => Name === shop)?.Serial;

  await t.test(
    'one tag publishes a service on every node, with a certificate from the local CA',
    async () => {
      await holds('the CA exists', async () => writeFileSync(localRoot, await red.ok('ingress', 'ca')));
      await serves(shop, localRoot, /^red-v1\n2$/, '-w', '%{http_version}');
      await serves('blue.internal', localRoot, /^blue-v1$/m);
      await serves('mesh.internal', localRoot, /^over-mtls$/m);
      await serves('other.example.com', localRoot, /^404 Not Found: no service is published/);
      await holds('both instances are registered', async () =>
        / of 2 healthy/.test(await red.ok('ingress', 'status')),
      );
      const printed = await red.ok('ingress', 'status', '-namespace=*', '-verbose');
      assert.match(printed, /shop.example.com +red +app +web +\d of 2 healthy.*shop.example.com +local/s);
      assert.doesNotMatch(printed, /blue|Nodes/);
    },
  );

  await t.test("a tenant can't take another namespace's host or change the settings", async () => {
    await assert.rejects(blue.run(blueJob(shop)), /shop.example.com is reserved for another namespace/);
    await assert.rejects(blue.run(blueJob('free.example.com')), /is not reserved for namespace "blue"/);
    await assert.rejects(blue.run(blueJob('*.example.com')), /is not reserved for namespace "blue"/);
    assert.match((await blue.serai('ingress', 'reserve', '-namespace=blue', shop)).stderr, /403/);
    assert.match((await blue.serai('ingress', 'certificate', 'renew', shop)).stderr, /403/);
  });

  await t.test(
    'the leader orders certificates by HTTP-01 and DNS-01, and a supplied certificate takes precedence',
    async () => {
      assert.doesNotMatch(
        await server.ok([
          ...['ingress', 'configure', ...pebble.options, '-email=ops@example.com'],
          ...['-challenges=http-01', '-dns-resolvers=127.0.0.1:8053'],
        ]),
        /secret/,
      );
      await serves(shop, pebble.root, /^red-v1$/m);
      await server.ok(['ingress', 'reserve', '-namespace=blue', 'apps.example.com']);
      await blue.run(blueJob('blue.internal,*.apps.example.com'));
      await serves('any.apps.example.com', pebble.root, /^blue-v1$/m);
      const own = await writeCertificate(server, 'blue.internal');
      await server.ok(['ingress', 'certificate', 'put', 'own', own.cert, own.key]);
      await serves('blue.internal', own.ca, /^blue-v1$/m);
      const files = globSync(join(server.data, '{server/**,**/*.log}'), { exclude: ['**/alloc/**'] });
      const stored = files
        .filter((path) => statSync(path).isFile())
        .map((path) => readFileSync(path, 'latin1'))
        .join('');
      assert.ok(stored.includes('supplied:own'));
      for (const secret of [readFileSync(own.key, 'utf8').split('\n')[2] ?? '', 'hook:secret'])
        assert.ok(!stored.includes(secret));
    },
  );

  await t.test('the published web UI has a trusted certificate and still requires a token', async () => {
    await server.ok(['ingress', 'configure', '-ui-host=ui.example.com', `-ui-allow=${visitor.address}`]);
    const get = (from: typeof visitor, path: string, ...more: string[]): Promise<string> =>
      curlOn(from, [
        '--cacert',
        pebble.root,
        '--connect-to',
        `::${server.address}:`,
        ...more,
        `https://ui.example.com${path}`,
      ]);
    await holds('the UI is served', async () => assert.match(await get(visitor, '/ui/'), /<html/));
    assert.match(await get(visitor, '/v1/jobs'), /requires a token/);
    assert.match(
      await get(visitor, '/v1/jobs?namespace=red', '-H', `X-Nomad-Token: ${red.token}`),
      /"ID":"app"/,
    );
    assert.match(await get(client, '/ui/'), /^403 Forbidden/);
    await assert.rejects(blue.run(blueJob('ui.example.com')), /is the address of the web UI/);
  });

  await t.test(
    'no request fails during an update, a renewal, a misconfigured check or agent kills',
    async () => {
      const results = startLoad(visitor, { host: shop, root: pebble.root, nodes });
      const moreResults = (count: number): Promise<true> => {
        const from = results().length;
        return holds('requests finish', () => results().length >= from + count);
      };
      const before = await serialNow();
      await moreResults(2);
      await Promise.all([red.run(redJob('v2')), server.ok(['ingress', 'certificate', 'renew', shop])]);
      await holds(
        'the update has reached both instances',
        () =>
          results()
            .slice(-10)
            .filter((line) => line === 'red-v2').length === 10,
      );
      await holds('the deployment succeeds', async () =>
        /successful/.test(await red.ok('job', 'deployments', '-latest', 'app')),
      );
      await holds('the certificate is renewed', async () => (await serialNow()) !== before);
      const serial = await serialNow();
      await serves(shop, pebble.root, new RegExp(`Serial Number:${serial}`, 'i'), '-w', '%{certs}');
      const renamed = redJob('v2').map((group) => group.replace('name = "web"', 'name = "store"'));
      await red.run(renamed.map((group) => group.replace('"tcp"', '"http"\npath = "/missing"')));
      await holds(
        'both instances have the new name and a wrong check',
        async () => JSON.parse(await red.ok('service', 'info', '-json', 'store')).length === 2,
      );
      await moreResults(4);
      await red.run(redJob('v2'));
      await holds('the correction is deployed', async () =>
        /successful/.test(await red.ok('job', 'deployments', '-latest', 'app')),
      );
      for (const node of nodes) node.killAgent();
      await moreResults(4);
      await server.ok(['up', ...server.place()]);
      await client.ok(['up', `-data-dir=${client.data}`]);
      await holds('both nodes report again', async () => (await status()).Serving === 2);
      await moreResults(6);
      assert.deepEqual(new Set(results()), new Set(['red-v1', 'red-v2']));
      assert.match(
        await server.ok(['operator', 'metrics', '-format=prometheus']),
        /nomad_client_ingress_requests\S*namespace="red"/,
      );
    },
  );

  await t.test('a failed order is explained, and the valid certificate is still served', async () => {
    const record = JSON.stringify({ host: `${shop}.`, addresses: [visitor.address] });
    await curlOn(server, ['-d', record, 'http://127.0.0.1:8055/add-a']);
    let renewal: { code: number | null; stderr: string } = { code: 0, stderr: '' };
    await renewUntilChallenged({
      renew: async () => {
        renewal = await server.serai(['ingress', 'certificate', 'renew', shop]);
      },
      issued: serialNow,
      isChallenged: async () =>
        assert.match(
          await red.ok('ingress', 'status', shop),
          /Certificate for shop.example.com: http-01: the CA reports: .*\(connection\)/,
        ),
    });
    assert.equal(renewal.code, 2);
    assert.match(renewal.stderr, /No new certificate is confirmed: http-01: the CA reports/);
    assert.match(
      (await red.serai('attention')).stdout,
      /The certificate of shop.example.com was not renewed/,
    );
    assert.doesNotMatch((await blue.serai('attention', '-namespace=*')).stdout, /shop/);
    await serves(shop, pebble.root, /^red-v2$/m);
  });

  await t.test("a node without its agent doesn't send one tenant's requests to another's task", async () => {
    const { Routes }: IngressStatus = JSON.parse(await blue.ok('ingress', 'status', '-json'));
    const port = Routes?.find(({ Host }) => Host === 'blue.internal')?.Backends?.[0]?.Port;
    client.killAgent();
    await blue.ok('job', 'stop', '-detach', 'app');
    await holds('the port is free', async () =>
      /web +\d+ +stop +complete/.test(await blue.ok('job', 'allocs', 'app')),
    );
    await red.run([
      publishedGroup({ tags: [], node: 'server' }).replace('"http" {}', `"http" { static = ${port} }`),
    ]);
    await holds('the port is withheld', async () =>
      /reserved port collision/.test(await red.ok('job', 'status', 'app')),
    );
    const stale = ['--insecure', '--connect-to', `::${client.address}:`, 'https://blue.internal'];
    assert.match(await curlOn(visitor, stale), /^502/);
    await client.ok(['up', `-data-dir=${client.data}`]);
    await holds(
      'the port is released',
      async () => (await curlOn(visitor, [`http://${server.address}:${port}`])) === 'red-v1\n',
    );
    assert.match(await curlOn(visitor, stale), /^404/);
  });
});
