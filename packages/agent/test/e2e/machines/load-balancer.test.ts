// SPDX-License-Identifier: MPL-2.0
// HAProxy, configured as in the ingress guide, in front of two ingress machines.

import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { curlOn, guideHaproxyConfig, publishedGroup, startLoad, startOn } from './stage/ingress.ts';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import { holds, meshTenant } from './stage/mesh.ts';

const haproxy = '/usr/sbin/haproxy';
const skip =
  skipWithoutMachines() ||
  (!existsSync(haproxy) && 'needs HAProxy (Debian: haproxy)') ||
  (!process.env['SERAI_TEST_FULL'] && 'needs SERAI_TEST_FULL');

test('behind HAProxy, no request fails through a drain, the loss of the servers and a shutdown', {
  skip,
  timeout: 600_000,
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const client = await boot('client', '10.77.0.2');
  const balancer = await boot('balancer', '10.77.0.50');
  await server.ok(['up', '-ingress', ...server.place()]);
  const token = (await server.serai(['join-token', 'create', '-ingress'])).stdout.trim();
  await client.ok(['join', '-ingress', ...client.place(), `${token}@${server.address}`]);
  const host = 'shop.example.com';
  const red = await meshTenant(server, 'red', host);
  await red.run([publishedGroup({ tags: [`host=${host}`], node: 'server' })]);
  const ca = join(balancer.home, 'ca.pem');
  await holds('the CA exists', async () => writeFileSync(ca, await red.ok('ingress', 'ca')));
  for (const { address } of [server, client])
    await holds('the site is served', async () =>
      /red-v1/.test(
        await curlOn(balancer, ['--cacert', ca, '--connect-to', `::${address}:`, `https://${host}`]),
      ),
    );

  const config = join(balancer.home, 'haproxy.cfg');
  const stats = 'listen stats\n  bind 127.0.0.1:8404\n  mode http\n  stats uri /\n';
  writeFileSync(config, guideHaproxyConfig().replaceAll('10.0.0.', '10.77.0.') + stats);
  startOn(balancer, [haproxy, '-db', '-f', config]);
  const clientIs = (status: string) =>
    holds(`HAProxy has the client ${status}`, async () =>
      new RegExp(`^ingress,m2,.*,${status},.*L7`, 'm').test(
        await curlOn(balancer, ['http://127.0.0.1:8404/;csv']),
      ),
    );
  await clientIs('UP');

  const results = startLoad(balancer, { host, root: ca, nodes: [balancer, balancer] });
  const nodes: { ID: string; Name: string }[] = JSON.parse(await server.ok(['node', 'status', '-json']));
  const id = nodes.find(({ Name }) => Name === 'client')?.ID ?? '';
  await server.ok(['node', 'drain', '-enable', '-yes', id]);
  await clientIs('DOWN');
  await server.ok(['node', 'eligibility', '-enable', id]);
  await clientIs('UP');

  server.killAgent();
  const before = results().length;
  await holds('requests finish', () => results().length > before + 10);
  for (const { address } of [server, client])
    assert.match(
      await curlOn(balancer, ['-i', `http://${address}/.well-known/serai/ready`]),
      /^HTTP\/1.1 200/,
    );

  await server.ok(['up', ...server.place()]);
  await Promise.all([client.ok(['down', '-stop-tasks', `-data-dir=${client.data}`]), clientIs('DOWN')]);
  await results.stop();
  assert.deepEqual(new Set(results()), new Set(['red-v1']));
});
