// SPDX-License-Identifier: MPL-2.0
// A stranger scans two machines that have a private and a public address. 240.0.0.0/24 stands in for the internet.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { MachinePorts } from '@serai/api';
import { lanOf } from './stage/lan.ts';
import { skipWithoutMachines } from './stage/machine.ts';
import type { MachineUser } from './stage/machine-user.ts';
import { holds, meshTenant, onNode, shellTask } from './stage/mesh.ts';

const publicAddress = ({ address }: MachineUser): string => address.replace('10.77.', '240.0.');

/** Prints the TCP ports from 1 to 32000, or the given ones, that accept a connection and keep it for a moment. */
const scanner = `
  const [host, ...given] = process.argv.slice(1);
  const waiting = given.length > 0 ? given.map(Number) : Array.from({ length: 32000 }, (_, i) => i + 1);
  const isOpen = (port) => new Promise((resolve) => {
    const socket = net.connect(port, host).on('error', () => {}).on('close', () => resolve(false));
    socket.setTimeout(2000, () => { resolve(!socket.connecting); socket.destroy(); });
  });
  const open = [];
  const work = async () => { for (let port; (port = waiting.pop()); ) if (await isOpen(port)) open.push(port); };
  Promise.all(Array.from({ length: 200 }, work)).then(() => console.log(JSON.stringify(open.sort((a, b) => a - b))));`;

async function scan(from: MachineUser, target: MachineUser, ...ports: readonly number[]): Promise<number[]> {
  const [command = '', ...enter] = from.machine.enter('network');
  const args = [...enter, process.execPath, '-e', scanner, publicAddress(target), ...ports.map(String)];
  return JSON.parse((await promisify(execFile)(command, args)).stdout);
}

const site = `
  group "site" {
    ${onNode('client')}
    network {
      mode = "bridge"
      port "fixed" { static = 8080 }
      port "dynamic" { to = 8080 }
    }
    ${shellTask('site', 'exec busybox httpd -f -p 8080')}
  }`;

test('a scan finds exactly the ports that Serai lists as open', {
  skip: skipWithoutMachines(),
}, async (t) => {
  const { bootUser: boot } = await lanOf(t);
  const server = await boot('server', '10.77.0.1');
  const client = await boot('client', '10.77.0.2');
  const stranger = await boot('stranger', '10.77.0.50');
  stranger.machine.ip('addr flush dev eth0');
  for (const each of [server, client, stranger])
    each.machine.ip(`addr add ${publicAddress(each)}/24 dev eth0`);
  const place = ({ data, name }: MachineUser): string[] => [`-data-dir=${data}`, `-name=${name}`];
  await server.ok(['up', '-no-client', ...place(server)]);
  const join = async (machine: MachineUser, at: string, ...flags: readonly string[]) => {
    const token = (await server.ok(['join-token', 'create'])).trim();
    return await machine.serai(['join', ...place(machine), ...flags, `${token}@${at}`]);
  };

  const refused = await join(client, server.address, '-ingress');
  assert.match(refused.stderr, /does not admit an ingress.*join-token create -ingress/);
  assert.equal((await join(client, server.address)).code, 0);
  const tenant = await meshTenant(server, 'red');
  await tenant.run([site]);

  const portsOf = async ({ name }: MachineUser) => {
    const { Machines }: MachinePorts = JSON.parse(await server.ok(['network', 'ports', '-json']));
    return (Machines?.find(({ Name }) => Name === name)?.Ports ?? []).filter(
      ({ Protocol }) => Protocol === 'tcp',
    );
  };
  const listed = async (machine: MachineUser): Promise<number[]> =>
    (await portsOf(machine)).flatMap(({ Port, IsPublic }) => (IsPublic ? Port : []));
  await holds('the site listens', async () => (await scan(stranger, client, 8080)).length === 1);
  const dynamic = (await portsOf(client)).find(
    ({ Service }) => Service === 'job red/app, port dynamic',
  )?.Port;
  assert.ok(dynamic);
  const found = await Promise.all([scan(stranger, server), scan(stranger, client)]);
  assert.deepEqual(found, [
    [4646, 4647],
    [4646, 8080],
  ]);
  assert.deepEqual([await listed(server), await listed(client)], found);

  await t.test('only an operator opens a dynamic port, and posture lists it', async () => {
    assert.match((await tenant.serai('network', 'open', 'app', 'dynamic')).stderr, /403/);
    assert.match((await tenant.serai('network', 'ports')).stderr, /403/);
    await server.ok(['network', 'open', '-namespace=red', 'app', 'dynamic']);
    await holds('it is open', async () => (await scan(stranger, client, dynamic)).length === 1);
    assert.deepEqual(await listed(client), [4646, 8080, dynamic]);
    assert.match((await server.serai(['audit', 'posture'])).stdout, /open to everyone: dynamic/);
    await server.ok(['network', 'close', '-namespace=red', 'app']);
    await holds('it is closed', async () => (await scan(stranger, client, dynamic)).length === 0);
  });

  await t.test('the limit of the API holds on all machines, and does not lock out its caller', async () => {
    const invitation = await server.ok(['context', 'invite', '-management', 'admin']);
    await stranger.ok([
      'context',
      'join',
      `${/serai-1-cli-[^@\s]+/.exec(invitation)?.[0]}@${publicAddress(server)}`,
    ]);
    const lockOut = await stranger.serai(['network', 'limit-api', '10.77.0.0/24']);
    assert.match(lockOut.stderr, /would lock you out: your requests come from 240\.0\.0\.50/);
    await stranger.ok(['network', 'limit-api', '240.0.0.50']);
    await stranger.ok(['node', 'status']);

    await server.ok(['network', 'limit-api', '198.51.100.0/24']);
    await holds('the client closes its API', async () => (await scan(stranger, client, 4646)).length === 0);
    assert.deepEqual(await scan(stranger, server, 4646), []);
    assert.deepEqual([await listed(server), await listed(client)], [[], [8080]]);
    assert.match(await server.ok(['node', 'status']), /client .* ready/);
    await server.ok(['network', 'limit-api', '-off']);
    await stranger.ok(['node', 'status']);
  });
});
