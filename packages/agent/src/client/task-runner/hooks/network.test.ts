// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { AllocatedResources, Allocation, decode, make, NetworkResource } from '@serai/api';
import { AppError, nullLogger, seededRandom } from '#base';
import { emptyTaskSetup } from '#drivers';
import { AllocNetworks } from '#network';
import { FakeNetworkMachine, mockJob, mockNode, mockTask, mockTaskGroup } from '#testing';
import { hostNetworkUse } from '../../networks/group-network.ts';
import { isRecoverable } from '../hook-runner.ts';
import { networkHook } from './network.ts';

test('a container retries while the host has its port, and then starts with the rules for it', async (t) => {
  const stateDir = await mkdtemp(join(tmpdir(), 'serai-networks-'));
  t.after(() => rm(stateDir, { recursive: true, force: true }));
  const machine = await FakeNetworkMachine.create(t);
  const bridge = { name: 'nomad', subnet: '172.26.64.0/20', subnetIpv6: '', hairpinMode: false };
  const networks = new AllocNetworks(
    { stateDir, cniPath: machine.cniPath, cniConfigDir: stateDir, bridge, publishEverywhere: false },
    { machine, random: seededRandom(1), log: nullLogger, makerOf: () => undefined },
  );
  const port = { Label: 'db', Value: 5432, HostIP: '192.0.2.1' };
  const resources = decode(AllocatedResources, { Shared: { Ports: [port] } });
  const input = {
    alloc: make(Allocation, { ID: 'a', AllocatedResources: resources }),
    job: mockJob(),
    group: mockTaskGroup({
      Networks: [decode(NetworkResource, { ReservedPorts: [port] })],
      Tasks: [mockTask({ Driver: 'docker' })],
    }),
    node: mockNode(),
    region: 'global',
  };
  const start = async (Config: Record<string, unknown>) => {
    const task = mockTask({ Driver: 'docker', Config });
    await networkHook({ networks }).prestart?.({ ...input, task } as never, emptyTaskSetup);
  };
  const published = () => networks.firewall.guardFacts().published.map(({ hostPort }) => hostPort);

  machine.files.set('/proc/net/tcp', '   0: 00000000:1538 00000000:0000 0A 00000000:00000000\n');
  await networks.firewall.admit(hostNetworkUse(input), { isRestored: false });
  for (const config of [{ ports: ['db'] }, { port_map: [{ db: 5432 }] }])
    await assert.rejects(start(config), (error) => isRecoverable(AppError.from(error)));
  await start({});
  await start({ ports: ['db'], network_mode: 'host' });
  assert.deepEqual(published(), [], "the host's service gets no rules");

  machine.files.delete('/proc/net/tcp');
  await start({ ports: ['db'] });
  await start({ ports: ['db'] });
  assert.deepEqual(published(), [5432]);
});
