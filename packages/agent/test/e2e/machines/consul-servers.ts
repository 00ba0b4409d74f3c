// SPDX-License-Identifier: MPL-2.0
// Sets up three catalog servers and a client, each on its own address, with the commands and files of a Consul guide.
// `npm run nightly` runs it. As with Consul, their certificates name roles and no addresses.

import assert from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { withoutEtcd } from '../../fixtures/engine/test-etcd.ts';
import { eventually, type Running, runProgram, waitTimeoutMs } from '../stage/program.ts';
import { Stage } from '../stage/stage.ts';

class Consuls {
  readonly #stage: Stage;
  readonly #addresses: Readonly<Record<string, string>>;
  readonly #running = new Map<string, Running>();
  #key = '';

  constructor(t: TestContext) {
    this.#stage = new Stage(t);
    const names = ['s1', 's2', 's3', 'client'];
    this.#addresses = Object.fromEntries(names.map((name) => [name, this.#stage.address()]));
  }

  address(name: string): string {
    return this.#addresses[name] ?? '';
  }

  /** Runs a command that must succeed against the named agent. */
  async ok(line: string, at = 's1'): Promise<string> {
    const env = { CONSUL_HTTP_ADDR: `http://${this.address(at)}:8500` };
    const args = ['consul', ...line.split(' ')];
    const { code, stdout, stderr } = await runProgram(args, { cwd: this.#stage.directory, env });
    assert.equal(code, 0, `consul ${line}:\n${stdout}${stderr}`);
    return stdout;
  }

  async makeCertificates(): Promise<void> {
    await this.ok('tls ca create');
    for (const role of ['server', 'server', 'server', 'client'])
      await this.ok(`tls cert create -${role} -d=3650`);
    this.#key = (await this.ok('keygen')).trim();
  }

  configure(name: string, more: object = {}): void {
    const { directory } = this.#stage;
    const isServer = name !== 'client';
    const certificate = isServer ? `dc1-server-consul-${Number(name.slice(1)) - 1}` : 'dc1-client-consul-0';
    const config = {
      ...(isServer ? { server: true, bootstrap_expect: 3 } : {}),
      node_name: name,
      data_dir: join(directory, `${name}.data`),
      encrypt: this.#key,
      bind_addr: this.address(name),
      client_addr: this.address(name),
      retry_join: ['s1', 's2', 's3'].map((each) => this.address(each)),
      enable_script_checks: false,
      disable_remote_exec: true,
      verify_server_hostname: true,
      verify_outgoing: true,
      verify_incoming_https: false,
      verify_incoming_rpc: true,
      ca_file: join(directory, 'consul-agent-ca.pem'),
      cert_file: join(directory, `${certificate}.pem`),
      key_file: join(directory, `${certificate}-key.pem`),
      ...more,
    };
    mkdirSync(join(directory, `${name}.d`), { recursive: true });
    writeFileSync(join(directory, `${name}.d`, 'consul.json'), JSON.stringify(config, null, 2));
  }

  async start(...names: readonly string[]): Promise<void> {
    for (const name of names)
      this.#running.set(name, this.#stage.start(['consul', 'agent', `-config-dir=${name}.d`]));
    await Promise.all(names.map((name) => this.running(name).until(/agent started!/)));
  }

  running(name: string): Running {
    const running = this.#running.get(name);
    assert.ok(running, name);
    return running;
  }

  /** Returns the members as `consul members` lists them, such as `s1 alive server`. */
  async members(at: string): Promise<readonly string[]> {
    const [, ...rows] = (await this.ok('members', at)).trim().split('\n');
    return rows.map((row) => row.split(/\s+/)).map(([name, , status, type]) => `${name} ${status} ${type}`);
  }

  async becomes(wanted: readonly string[], at: string): Promise<void> {
    await eventually(`members: ${wanted.join()}`, waitTimeoutMs, async () => {
      const found = await this.members(at);
      if (found.join() === wanted.join()) return true;
      throw new Error(found.join());
    });
  }
}

test('a cluster set up as in the guide survives losing its leader, reloads its configuration, and lets agents leave', {
  skip: withoutEtcd,
}, async (t) => {
  const consuls = new Consuls(t);
  await consuls.makeCertificates();
  for (const name of ['s1', 's2', 's3', 'client']) consuls.configure(name);
  await consuls.start('s1', 's2', 's3', 'client');
  const servers = ['s1 alive server', 's2 alive server', 's3 alive server'];
  await consuls.becomes(['client alive client', ...servers], 'client');
  await consuls.ok('kv put app/name shop', 'client');
  assert.equal((await consuls.ok('kv get app/name', 's3')).trim(), 'shop');

  const dns_config = { service_ttl: { web: '7s' } };
  consuls.configure('client', { dns_config, service: { name: 'web', port: 80 } });
  assert.match(await consuls.ok('reload', 'client'), /Configuration reload triggered/);
  const resolver = new Resolver();
  resolver.setServers([`${consuls.address('client')}:8600`]);
  const found = await eventually('the new service is found', waitTimeoutMs, async () => {
    return await resolver.resolve4('web.service.consul', { ttl: true });
  });
  assert.deepEqual(found, [{ address: consuls.address('client'), ttl: 7 }]);

  const peers = await consuls.ok('operator raft list-peers');
  const leader = /^(\S+) .* leader /m.exec(peers)?.[1] ?? '';
  const [other = ''] = ['s1', 's2', 's3'].filter((name) => name !== leader);
  await consuls.running(leader).stop('SIGKILL');
  await eventually(
    'the others go on',
    waitTimeoutMs,
    async () => await consuls.ok('kv put app/name new', other),
  );
  await consuls.start(leader);
  await consuls.becomes(['client alive client', ...servers], leader);
  assert.equal((await consuls.ok('kv get app/name', leader)).trim(), 'new');

  assert.match(await consuls.ok('leave', 'client'), /Graceful leave complete/);
  assert.equal((await consuls.running('client').ended).code, 0);
  await consuls.becomes(servers, other);
  await consuls.ok('leave', leader);
  assert.equal((await consuls.running(leader).ended).code, 0);
  await consuls.becomes(
    servers.filter((name) => !name.startsWith(leader)),
    other,
  );
  await consuls.ok('kv put app/name two', other);
});
