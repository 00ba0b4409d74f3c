// SPDX-License-Identifier: MPL-2.0
// The ingress behind a TCP load balancer: the guide's HAProxy configuration, and the reports of rejected connections.

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePort, until } from '#testing';
import { maxConnectionsPerAddress } from '../../../src/ingress/proxy/front.ts';
import { backendAt, routesOf, serve, TestIngress } from './proxy-fixture.ts';

const haproxy = '/usr/sbin/haproxy';
const routes = routesOf('host=shop.test', []);

/** Returns what the ingress next reports as its problem, with the fix. */
async function problemOf(ingress: TestIngress, afterMs = 1_000): Promise<string> {
  await ingress.clock.advance(afterMs);
  return Object.values(ingress.reports.at(-1)?.capacityProblem ?? {}).join();
}

test("the guide's HAProxy configuration sends the PROXY protocol, also with its health checks", {
  skip: !existsSync(haproxy) && 'needs HAProxy (Debian: haproxy)',
}, async (t) => {
  const ingress = await TestIngress.start(t, routes, { proxyProtocolFrom: ['127.0.0.1'] });
  const guide = readFileSync(new URL('../../../../../docs/guides/ingress.md', import.meta.url), 'utf8');
  const [, example = ''] = /```text\n(defaults\n.*?)```/s.exec(guide) ?? [];
  const directory = mkdtempSync(join(tmpdir(), 'haproxy-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const config = example
    .replace(/bind .*/, `bind 127.0.0.1:${await freePort()}`)
    .replace('port 80', `port ${ingress.ports.http}`)
    .replace(/10\.0\.0\.\d+/g, `127.0.0.1:${ingress.ports.http}`);
  writeFileSync(join(directory, 'haproxy.cfg'), `${config}  option log-health-checks\n`);
  const child = spawn(haproxy, ['-db', '-f', join(directory, 'haproxy.cfg')]);
  t.after(() => child.kill('SIGKILL'));
  let log = '';
  child.stderr.on('data', (chunk) => {
    log += chunk;
  });
  await until(() => /Health check|ALERT/.test(log));
  assert.match(log, /Health check for server ingress\/m\d succeeded/);
  assert.equal(await problemOf(ingress), '');
});

test("a listed load balancer's connection without a PROXY protocol header is reported for five minutes", async (t) => {
  const ingress = await TestIngress.start(t, routes, { proxyProtocolFrom: ['127.0.0.1'] });
  await ingress.open('http').end().gone;
  assert.equal(await problemOf(ingress), '', 'a check that only connects is no problem');
  assert.equal(await ingress.raw('http', ['GET /.well-known/serai/ready HTTP/1.0']), '');
  assert.match(await problemOf(ingress), /127\.0\.0\.1.*PROXY protocol header.*check-send-proxy/);
  assert.equal(await problemOf(ingress, 302_000), '');
});

test('connections beyond the limit for one address are reported', async (t) => {
  const ingress = await TestIngress.start(t, routes);
  for (let i = 0; i < maxConnectionsPerAddress; i++)
    await new Promise((resolve) => ingress.open('http').once('connect', resolve));
  assert.equal(await ingress.open('http').gone, '');
  assert.match(await problemOf(ingress), /127\.0\.0\.1.*limit.*proxy_protocol_from/);
});

test('a node is not ready once its routes are stale and their instances unreachable, even without visitors', async (t) => {
  const working = routesOf('host=shop.test', [await serve(t, (_, response) => response.end())]);
  const gone = routesOf('host=blog.test', [backendAt(await freePort())]);
  const ingress = await TestIngress.start(t, [...working, ...gone]);
  const status = async (): Promise<number> => (await ingress.get('/.well-known/serai/ready')).status;
  const statusAfter = async (seconds: number): Promise<number> => {
    for (let i = 0; i < seconds; i++) await status().then(() => ingress.clock.advance(1_000));
    return await status();
  };

  ingress.hasAgent = false;
  assert.equal(await statusAfter(9), 200, 'the agent may only be restarting');
  assert.equal(await statusAfter(5), 503);
  ingress.hasAgent = true;
  assert.equal(await statusAfter(1), 200, 'an app has crashed');

  ingress.set([...working, ...gone], { isCutOff: true });
  assert.equal(await statusAfter(7), 200, 'without a quorum, it still serves the other site');
  ingress.set(gone, { isCutOff: true });
  assert.equal(await statusAfter(1), 503);
  const idle = routesOf(`tcp=${await freePort()}`, [backendAt(await freePort())]);
  ingress.set([...gone, ...idle], { isCutOff: true });
  assert.equal(await statusAfter(7), 503, 'a TCP route is not probed, so it proves nothing');

  ingress.set([...working, ...routesOf('host=nas.test', [{ ...backendAt(await freePort()), AllocID: '' }])]);
  ingress.hasAgent = false;
  assert.equal(await statusAfter(15), 200, 'a server outside the cluster has not moved');
});
