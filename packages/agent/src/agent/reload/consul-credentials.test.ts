// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { nullLogger, seededRandom } from '#base';
import { buildConsul, ConsulAgent } from '#client';
import type { CompiledConfig } from '#config';
import type { RpcCaller } from '#rpc';
import { TestCa, testConfig, VirtualClock } from '#testing';
import { agentOptions } from '../from-config.ts';
import { RunningConfig } from './running-config.ts';

const toOptions = (config: CompiledConfig) =>
  agentOptions(config, { version: { serai: '0', nomad: '0' }, random: seededRandom(1), cpus: 1 });

test('after a reload, requests to Consul have the new certificate and token', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'serai-consul-'));
  t.after(() => rmSync(dir, { recursive: true }));
  const ca = await TestCa.create();
  const own = await ca.issue();
  const tls = { cert: own.certificatePem, key: own.keyPem, ca: ca.issuer.certificatePem, requestCert: true };
  const server = createServer(tls, ({ socket, headers }, response) => {
    const { subject } = (socket as TLSSocket).getPeerCertificate();
    response.end(JSON.stringify(`${subject.CN} ${headers['x-consul-token']}`));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());

  const configure = async (role: 'client' | 'server', token: string): Promise<CompiledConfig> => {
    for (const { file, text } of Object.values((await ca.issue({ role })).texts))
      writeFileSync(join(dir, file), text);
    return testConfig(`consul {
      address   = "https://127.0.0.1:${(server.address() as AddressInfo).port}"
      token     = "${token}"
      ca_file   = "${dir}/ca.pem"
      cert_file = "${dir}/cert.pem"
      key_file  = "${dir}/key.pem"
    }`);
  };
  let config = await configure('client', 'old');
  const read = () => ({ config, warnings: [] });
  const running = new RunningConfig(toOptions(config), { initial: config, read, toOptions });
  const parts = { clock: new VirtualClock(), log: nullLogger, rpc: {} as RpcCaller, secretId: () => '' };
  const agent = new ConsulAgent(running.consul, parts);
  const { reader } = buildConsul(running.consul, { region: 'global', stateDir: dir }, parts);
  assert.equal(await agent.call('GET', 'agent/self'), 'client.global.nomad old');

  config = await configure('server', 'new');
  const call = agent.call('GET', 'agent/self');
  const watch = reader.read({ namespace: 'a', path: 'kv/a', query: {}, index: 1, waitMs: 1 }, t.signal);
  running.plan().commit();
  assert.equal(await agent.call('GET', 'agent/self'), 'server.global.nomad new');
  assert.equal(await call, 'client.global.nomad old', 'a request under way is not cut off');
  assert.equal((await watch).json, 'server.global.nomad new');

  writeFileSync(join(dir, 'key.pem'), own.keyPem);
  const mismatched = running.plan();
  mismatched.commit();
  assert.match(mismatched.warnings.join(), /must be a certificate and its key/);
  assert.equal(await agent.call('GET', 'agent/self'), 'server.global.nomad new');
});
