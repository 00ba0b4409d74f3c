// SPDX-License-Identifier: MPL-2.0
// Puts a unique canary string in every field that holds a secret, then searches for the canaries in everything that an
// agent returns or writes.

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { type Route, routes } from '@serai/api';
import { Agent, type AgentOptions } from '#agent';
import { systemRandom } from '#base';
import { compileConfig, loadConfig } from '#config';
import { mockJob } from '#testing';
import { agentOptions } from '../../../src/agent/from-config.ts';

/** Returns a canary whose name identifies the source of a leak. */
const canary = (name: string): string => `canary-${name}-5ecre7`;

const config = (directory: string): string => `
data_dir   = "${directory}"
bind_addr  = "127.0.0.1"
log_level  = "TRACE"
ports { http = 0  rpc = 0  serf = 0 }
advertise { http = "127.0.0.1"  rpc = "127.0.0.1"  serf = "127.0.0.1" }
server { enabled = true  bootstrap_expect = 1 }
client { enabled = false }
acl { enabled = true  replication_token = "${canary('replication')}" }
audit { enabled = true }
telemetry { prometheus_metrics = true  circonus_api_token = "${canary('circonus')}" }
consul { token = "${canary('consul-token')}"  auth = "user:${canary('consul-auth')}" }
vault { token = "${canary('vault')}" }
`;

function optionsOf(directory: string): AgentOptions {
  const files = { kind: () => 'file' as const, list: () => [], read: () => Buffer.from(config(directory)) };
  const network = { hostName: 'host', addresses: [], defaultInterface: '' };
  const raw = loadConfig({ paths: ['a.hcl'], flags: {}, environment: {} }, files);
  const version = { serai: '1.0.0-test', nomad: '1.6.5' };
  return agentOptions(compileConfig(raw, { network }).config, { version, random: systemRandom, cpus: 1 });
}

/** Returns whether a route responds immediately to a plain GET, and does not return the caller's own token. */
function isPlain({ methods, path, response, request }: Route): boolean {
  const streams = ['stream', 'websocket'].includes(response.kind) || request.kind === 'stream';
  return methods.includes('GET') && !path.includes(':') && !streams && !/pprof|token\/self/.test(path);
}

function filesBelow(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.map((name) => join(directory, name)).filter((path) => statSync(path).isFile());
}

test('no secret appears in a response, log, event, metric, audit record or snapshot', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-secrets-'));
  t.after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  const lines: string[] = [];
  const agent = new Agent(optionsOf(directory), (line) => lines.push(line));
  await agent.start();
  t.after(() => agent.stop());
  const [address] = agent.httpAddresses;
  const base = `http://127.0.0.1:${address?.port}`;
  let root = '';
  const ask = async (line: string, body?: object): Promise<Buffer> => {
    const [method = '', path] = line.split(' ');
    const answer = await fetch(base + path, {
      method,
      headers: { 'X-Nomad-Token': root },
      ...(body && { body: JSON.stringify(body) }),
    });
    return Buffer.from(await answer.arrayBuffer());
  };
  const secretOf = async (line: string, field: string, body?: object): Promise<string> => {
    const answer = JSON.parse((await ask(line, body)).toString()) as Readonly<Record<string, unknown>>;
    const inner = (answer['OneTimeToken'] ?? answer) as Readonly<Record<string, string>>;
    assert.ok(inner[field], line);
    return inner[field];
  };

  root = await secretOf('PUT /v1/acl/bootstrap', 'SecretID');
  const token = await secretOf('PUT /v1/acl/token', 'SecretID', { Type: 'client', Policies: ['x'] });
  const oneTime = await secretOf('PUT /v1/acl/token/onetime', 'OneTimeSecretID');
  const items = { password: canary('variable') };
  await ask('PUT /v1/var/app/database', { Path: 'app/database', Items: items });
  assert.match((await ask('GET /v1/var/app/database')).toString(), /canary-variable/, 'it is there');
  await ask('PUT /v1/jobs', { Job: { ...mockJob(), ID: 'web' } });
  await ask(`GET /v1/jobs?token=${canary('query')}`);
  const wrong = await fetch(`${base}/v1/jobs`, { headers: { 'X-Nomad-Token': canary('wrong-token') } });
  assert.equal(wrong.status, 403);

  const shown = new Map<string, Buffer>([['wrong token', Buffer.from(await wrong.arrayBuffer())]]);
  const plain = Object.values(routes)
    .flatMap((group) => Object.values(group) as Route[])
    .filter(isPlain);
  assert.ok(plain.length > 30, `${plain.length} routes`);
  for (const { path } of plain) shown.set(path, await ask(`GET ${path}`));
  shown.set('metrics', await ask('GET /v1/metrics?format=prometheus'));
  const snapshot = await ask('GET /v1/operator/snapshot');
  assert.ok(snapshot.length > 500);
  shown.set('snapshot', snapshot);
  if (snapshot[0] === 0x1f) shown.set('unpacked snapshot', gunzipSync(snapshot));
  await agent.stop();
  shown.set('log', Buffer.from(lines.join('')));
  assert.match(lines.join(''), /\[TRACE\]|\[DEBUG\]/);
  for (const path of filesBelow(directory)) shown.set(path.slice(directory.length), readFileSync(path));
  assert.ok([...shown.keys()].some((name) => name.endsWith('audit.log')));

  const secrets = ['canary-', root, token, oneTime];
  const found = [...shown].flatMap(([name, bytes]) =>
    secrets.flatMap((secret) => {
      const at = bytes.indexOf(secret);
      return at < 0 ? [] : [`${name}: …${bytes.subarray(Math.max(0, at - 40), at + 40).toString()}…`];
    }),
  );
  assert.deepEqual(found, []);
});
