// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgentCertificate, AgentTls, make } from '@serai/api';
import { AppError } from '#base';
import { advanceUntil, VirtualClock } from '#testing';
import type { FleetAgent } from './fleet.ts';
import { type FleetOperations, TlsMigration } from './tls-migration.ts';

interface FakeAgent extends FleetAgent {
  rpc: 'off' | 'both' | 'required';
  /** The TLS settings in the agent's files, or an error if the files are invalid. */
  files: AgentTls | AppError;
}

const good = (role: string): AgentTls =>
  make(AgentTls, {
    RPC: 'required',
    TrustedKeyIDs: ['root'],
    Certificate: make(AgentCertificate, { Names: [`${role}.global.nomad`], RootKeyID: 'root' }),
  });

class FakeFleet implements FleetOperations {
  readonly clock = new VirtualClock();
  readonly said: string[] = [];
  readonly reloads: string[] = [];
  /** Names of the nodes whose agents are not running. */
  down: string[] = [];
  /** Addresses whose plaintext connections stay open. */
  stuck: string[] = [];
  readonly all: FakeAgent[] = [
    { role: 'server', name: 's', address: 's:1', nodeId: '', rpc: 'off', files: good('server') },
    { role: 'client', name: 'a', address: 'a:1', nodeId: 'na', rpc: 'off', files: good('client') },
    { role: 'client', name: 'b', address: 'b:1', nodeId: 'nb', rpc: 'off', files: good('client') },
  ];

  of(name: string): FakeAgent {
    const found = this.all.find((agent) => agent.name === name);
    assert.ok(found);
    return found;
  }
  async agents() {
    return this.all;
  }
  async nodes() {
    const server = this.of('s').rpc;
    const there = this.all.map(({ nodeId, name, rpc }) => {
      const reached = server === 'both' || (server === 'off') === (rpc === 'off');
      return { ID: nodeId, Name: name, Status: reached ? 'ready' : 'down' };
    });
    return [...there, ...this.down.map((Name) => ({ ID: `n${Name}`, Name, Status: 'down' }))];
  }
  async tls(agent: FleetAgent, configured = false): Promise<AgentTls> {
    const { rpc, files, role } = this.of(agent.name);
    if (configured) {
      if (files instanceof AppError) throw files;
      return files;
    }
    const plain = this.all.filter((each) => each.role === 'client' && each.rpc === 'off');
    const peers = role === 'server' ? [...plain.map(({ address }) => `rpc ${address}`), ...this.stuck] : [];
    const out = { Kind: 'rpc out', Plain: rpc === 'off' ? 1 : 0, Encrypted: rpc === 'off' ? 0 : 1 };
    return make(AgentTls, { RPC: rpc, PlainPeers: peers, Connections: role === 'client' ? [out] : [] });
  }
  async reload(agent: FleetAgent, { upgrade, grace }: { upgrade: boolean; grace: string }) {
    this.reloads.push(`${agent.name}${upgrade ? ` both ${grace}` : ''}`);
    this.of(agent.name).rpc = upgrade ? 'both' : 'required';
  }

  run(dryRun = false, own = { ca: true, certificate: true }): Promise<boolean> {
    return new TlsMigration(
      { grace: '1h', waitMs: 5_000, dryRun, own },
      {
        fleet: this,
        clock: this.clock,
        signal: new AbortController().signal,
        say: (line) => this.said.push(line),
      },
    ).run();
  }
}

test('servers accept both plaintext and TLS, clients switch one at a time, then servers require TLS', async () => {
  const fleet = new FakeFleet();
  assert.equal(await fleet.run(), true);
  assert.deepEqual(fleet.reloads, ['s both 1h', 'a', 'b', 's']);
});

test('nothing is changed if the CLI would lack the certificates to connect afterward', async () => {
  const fleet = new FakeFleet();
  for (const agent of fleet.all)
    agent.files = make(AgentTls, { ...good(agent.role), HTTP: true, VerifyHTTPSClient: true });
  assert.equal(await fleet.run(false, { ca: false, certificate: false }), false);
  assert.deepEqual(fleet.reloads, []);
  assert.match(fleet.said.join('\n'), /with -ca-cert[\s\S]*with -client-cert and -client-key/);
});

test('completed steps are not repeated', async () => {
  const fleet = new FakeFleet();
  fleet.of('s').rpc = 'both';
  fleet.of('a').rpc = 'required';
  assert.equal(await fleet.run(), true);
  assert.deepEqual(fleet.reloads, ['b', 's']);
  assert.equal(await fleet.run(), true);
  assert.deepEqual(fleet.reloads, ['b', 's', 's']);
});

for (const setting of ['HTTP', 'VerifyServerHostname', 'VerifyHTTPSClient'])
  test(`a client that already uses TLS for RPC is reloaded if its files add ${setting}`, async () => {
    const fleet = new FakeFleet();
    for (const agent of fleet.all) agent.rpc = 'required';
    fleet.of('a').files = make(AgentTls, { ...good('client'), [setting]: true });
    assert.equal(await fleet.run(), true);
    assert.deepEqual(fleet.reloads, ['a', 's']);
  });

test('a server that requires TLS too early is reverted to accepting both plaintext and TLS', async () => {
  const fleet = new FakeFleet();
  fleet.of('s').rpc = 'required';
  assert.equal(await fleet.run(), true);
  assert.deepEqual(fleet.reloads, ['s both 1h', 'a', 'b', 's']);
});

const bad: readonly (readonly [string, AgentTls | AppError, RegExp])[] = [
  [
    'files that can not be read',
    new AppError('invalid', 'a.pem: is empty'),
    /BAD client a .*a\.pem: is empty/,
  ],
  ['no tls block', make(AgentTls, { RPC: 'off' }), /has no tls block with rpc = true/],
  [
    'a certificate of another CA',
    make(AgentTls, {
      RPC: 'required',
      TrustedKeyIDs: ['root'],
      Certificate: make(AgentCertificate, { RootKeyID: 'other' }),
    }),
    /leads to a CA that is not in ca_file of s/,
  ],
];
for (const [what, files, said] of bad) {
  test(`an agent with ${what} aborts the migration before any change`, async () => {
    const fleet = new FakeFleet();
    fleet.of('a').files = files;
    assert.equal(await fleet.run(), false);
    assert.match(fleet.said.join('\n'), said);
    assert.deepEqual(fleet.reloads, []);
  });
}

test('a dry run changes nothing', async () => {
  const fleet = new FakeFleet();
  assert.equal(await fleet.run(true), true);
  assert.deepEqual(fleet.reloads, []);
  assert.match(fleet.said.join('\n'), /switch a, b one after the other/);
});

test('TLS is not required while plaintext connections remain, and their sources are reported', async () => {
  const fleet = new FakeFleet();
  fleet.stuck = ['rpc 10.0.0.9'];
  let failure = '';
  const running = fleet.run().catch((error: unknown) => {
    failure = AppError.from(error).message;
  });
  await advanceUntil(fleet.clock, () => failure !== '', { stepMs: 250 });
  await running;
  assert.match(failure, /plain connections from rpc 10\.0\.0\.9/);
  assert.deepEqual(fleet.reloads, ['s both 1h', 'a', 'b']);
});

test('a client that is down is reported because it needs its tls block to reconnect', async () => {
  const fleet = new FakeFleet();
  fleet.down = ['c'];
  assert.equal(await fleet.run(true), true);
  assert.match(fleet.said.join('\n'), /client c: down and left out; give it its tls block/);
});
