// SPDX-License-Identifier: MPL-2.0
// Builds a cluster from scratch on separate machines: up, join, a job and a revocation. All packets between the
// machines are captured, and none reveals anything to an eavesdropper.

import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { eventually, waitTimeoutMs } from '../stage/program.ts';
import { Capture, whyNoCapture } from './stage/capture.ts';
import { shellOn } from './stage/cluster-network.ts';
import { curlOn, startOn } from './stage/ingress.ts';
import { Lan } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds } from './stage/mesh.ts';

const serverAddress = '10.77.0.1';
const scenarioMs = 400_000;
/** Timeout for the connections of a revoked certificate to close, in milliseconds. */
const cutMs = 30_000;

interface Stage {
  readonly hosts: readonly MachineUser[];
  readonly directory: string;
  readonly capture: Capture;
}

async function stage(t: TestContext): Promise<Stage> {
  const lan = await Lan.open();
  const { directory } = lan;
  const capture = await Capture.start(lan.net.machine, join(directory, 'packets'));
  t.after(async () => {
    await capture.stop();
    assert.deepEqual(await lan.close(), [], 'processes were left behind');
  });
  const hosts: MachineUser[] = [];
  for (const [name, address] of [
    ['server', serverAddress],
    ['c1', '10.77.0.11'],
    ['c2', '10.77.0.12'],
  ] as const)
    hosts.push(await lan.bootUser(name, address));
  return { hosts, directory, capture };
}

/** Returns the addresses that have an established connection to this machine's agent. */
function connected({ machine }: MachineUser): Set<string> {
  const rows = readFileSync(`/proc/${machine.pid}/net/tcp`, 'latin1').trim().split('\n').slice(1);
  const established = rows.map((row) => row.trim().split(/\s+/)).filter((fields) => fields[3] === '01');
  return new Set(
    established.map((fields) => {
      const hex = fields[2]?.split(':')[0] ?? '';
      return [6, 4, 2, 0].map((at) => Number.parseInt(hex.slice(at, at + 2), 16)).join('.');
    }),
  );
}

const jobMark = 'a-secret-in-a-job-file';
const job = `job "moves" {
  group "g" {
    count = 2
    constraint {
      distinct_hosts = true
    }
    network {
      port "http" {}
    }
    task "live" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["86398"]
      }
      env {
        PASSWORD = "${jobMark}"
      }
      resources {
        cpu    = 20
        memory = 16
      }
    }
  }
}
`;

interface AllocRow {
  readonly ID: string;
  readonly NodeName: string;
  readonly ClientStatus: string;
  readonly DesiredStatus: string;
}

async function runningOn(server: MachineUser): Promise<readonly string[]> {
  const rows = JSON.parse(await server.ok(['job', 'allocs', '-json', 'moves'])) as readonly AllocRow[];
  return rows
    .filter(({ ClientStatus, DesiredStatus }) => ClientStatus === 'running' && DesiredStatus === 'run')
    .map(({ NodeName }) => NodeName)
    .sort();
}

/** Strings that would appear in the capture if the traffic were not encrypted. */
const tellTales = [
  jobMark,
  'TaskGroups',
  'Datacenter',
  'NodeName',
  'SecretID',
  'RequestPEM',
  'Join.Claim',
  'Node.Register',
  'Node.UpdateStatus',
  'HTTP/1.1',
  'X-Nomad',
  'PRIVATE KEY',
];

async function checkLoopbackPorts(server: MachineUser, other: MachineUser): Promise<void> {
  const sockets = (await shellOn(server.machine, 'ss -Hlntu')).split(/\s+/);
  for (const port of [4649, 8500, 8501, 8600]) {
    const bound = sockets.filter((address) => address.endsWith(`:${port}`));
    assert.deepEqual(new Set(bound), new Set([`127.0.0.1:${port}`]));
    assert.match(await curlOn(other, [`http://${serverAddress}:${port}/`]), /^curl: \(7\)/);
  }
  assert.match(await curlOn(server, ['http://127.0.0.1:8500/v1/status/leader']), /^"[\d.:]+"/);
}

/** Joins a real Serf agent. It advertises its own region, so it is only a gossip member. */
async function checkGossip(server: MachineUser, other: MachineUser, capture: Capture): Promise<void> {
  const tags = ['role=nomad', 'region=watch', 'dc=dc1', 'port=4647', 'build=1.6.5'].map(
    (tag) => `-tag=${tag}`,
  );
  const serf = `serf agent -bind=${other.address}:4648 -join=${serverAddress}:4648 ${tags.join(' ')}`;
  assert.match(
    await shellOn(other.machine, `timeout 60 ${serf} -node=keyless.watch 2>&1; echo exit $?`),
    /Joining cluster.*exit 1\n$/s,
  );
  const key = /^(\S{44}) /m.exec(await server.ok(['operator', 'gossip', 'keyring', 'list']))?.[1];
  startOn(other, [...serf.split(' '), '-node=serf.watch', `-encrypt=${key}`]);
  await holds('only the agent with the key is a member', async () => {
    const members = await server.ok(['server', 'members']);
    assert.match(members, /^serf\.watch .* alive /m);
    assert.doesNotMatch(members, /keyless/);
  });
  assert.ok(!(await capture.bytes()).includes('serf.watch'));
}

const skip = skipWithoutMachines() || (whyNoCapture() ?? false);

test('up, join, job run and revoke send no plaintext, and a revoked holder loses access', {
  skip,
  timeout: scenarioMs,
}, async (t) => {
  const { hosts, directory, capture } = await stage(t);
  const [server, c1, c2] = hosts as [MachineUser, MachineUser, MachineUser];

  await server.ok(['up', ...server.place()]);
  const tokens: string[] = [];
  for (const client of [c1, c2]) {
    const said = await server.ok(['join-token', 'create', '-role=client']);
    const token = /serai-1-client-\S+/.exec(said)?.[0] ?? '';
    tokens.push(token);
    await client.ok(['join', ...client.place(), `${token}@${serverAddress}`]);
  }
  const file = join(directory, 'moves.nomad.hcl');
  writeFileSync(file, job);
  // The server also runs a client, so there are three nodes for two tasks. Make its node ineligible.
  const drainOwn = ['node', 'eligibility', '-disable', '-self'];
  await server.ok(drainOwn);
  await server.ok(['job', 'run', '-detach', file]);
  await eventually('a task on each client', waitTimeoutMs, async () =>
    (await runningOn(server)).join() === 'c1,c2' ? true : undefined,
  );
  assert.ok(connected(server).has(c1.address));
  // Also run a CLI command over the network.
  const invitation = await server.ok(['context', 'invite', '-viewer=default', 'remote']);
  const env = { SERAI_CONTEXT: join(directory, 'remote') };
  assert.equal((await c2.serai(invitation.trim().split(' ').slice(1), env)).code, 0);
  const remote = await c2.serai(['job', 'inspect', 'moves'], env);
  assert.match(remote.stdout, new RegExp(jobMark), remote.stderr);

  const id = /^([0-9a-f]{8}) .* c1 /m.exec(await server.ok(['node', 'status']))?.[1] ?? '';
  await server.ok(['node', 'eligibility', '-enable', '-self']);
  await server.ok(['node', 'revoke', id]);
  await eventually('its connections are gone', cutMs, () =>
    connected(server).has(c1.address) ? undefined : true,
  );
  assert.ok(connected(server).has(c2.address), 'others stay');
  await eventually('its task moved', 90_000, async () =>
    (await runningOn(server)).join() === 'c2,server' ? true : undefined,
  );
  // The revoked client keeps retrying, and each connection fails in the handshake.
  await eventually('it is refused again', cutMs, () =>
    connected(server).has(c1.address) ? undefined : true,
  );
  assert.match(await server.ok(['node', 'status']), / c1 .* down$/m);

  const seen = await capture.bytes();
  assert.ok(seen.length > 50_000, `${seen.length} bytes were recorded`);
  for (const text of [...tellTales, ...tokens, ...tokens.map((token) => token.split('-').at(-1) ?? '')]) {
    assert.ok(!seen.includes(text), `${JSON.stringify(text.slice(0, 24))} was on the wire`);
  }
  // Control: check that the capture does record plain text.
  const mark = 'said-in-plain-text';
  const plain = await c2.serai([
    'operator',
    'api',
    `-address=http://${serverAddress}:4646`,
    `/v1/job/${mark}`,
  ]);
  assert.match(`${plain.stdout}${plain.stderr}`, /HTTPS server|requires TLS/);
  await eventually('the recorder sees plain text', waitTimeoutMs, async () =>
    (await capture.bytes()).includes(mark) ? true : undefined,
  );

  await t.test('the catalog and the web UI listen only on loopback', () => checkLoopbackPorts(server, c2));
  await t.test('gossip requires its key', { skip: !existsSync('/usr/bin/serf') && 'needs serf' }, () =>
    checkGossip(server, c2, capture),
  );
});
