// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  Ingress_GetNodeAddresses,
  Ingress_GetView,
  make,
  Network_LimitAPI,
  Network_OpenPorts,
  NetworkResource,
  Port,
} from '@serai/api';
import { ingressSettingsRow, raiseSchemaVersion, type Tx, updateIngressSettings } from '#state';
import { mockJob, mockNode, mockTaskGroup, TestCluster } from '#testing';

const ports = {
  DynamicPorts: [make(Port, { Label: 'web' })],
  ReservedPorts: [make(Port, { Label: 'db', Value: 5432 })],
};
const jobWithPorts = (ID: string, network: Partial<NetworkResource>) =>
  mockJob({ ID, TaskGroups: [mockTaskGroup({ Count: 1, Networks: [make(NetworkResource, network)] })] });

test('the upgrade keeps the ports and ingress nodes that are in use, and only those', async (t) => {
  const cluster = await TestCluster.start(t);
  const write = (change: (tx: Tx) => void) => cluster.server.context.writes.write('test', change);
  const { id: NodeID } = await cluster.addNode({
    Attributes: { ...mockNode().Attributes, 'serai.ingress': 'true' },
  });
  const rules = async () => (await cluster.call(Ingress_GetNodeAddresses, { NodeID })).Rules;
  await cluster.run(jobWithPorts('old', ports));
  await cluster.run(jobWithPorts('stopped', { DynamicPorts: ports.DynamicPorts }));
  await cluster.stopJob('stopped');
  await write((tx) => {
    tx.delete('schema', 'version');
    updateIngressSettings(tx, { Settings: { ...ingressSettingsRow(tx).Settings, Nodes: null } });
  });
  assert.equal(await rules(), undefined, 'nodes close nothing before the grants exist');
  await assert.rejects(cluster.call(Network_LimitAPI, { AllowFrom: ['10.0.0.0/8'] }), /all servers upgraded/);
  await cluster.call(Ingress_GetView, { NodeID });

  await write((tx) => raiseSchemaVersion(tx, '0.7.0'));
  const granted = (): string[] => Array.from(cluster.state.list('openPorts'), ({ JobID }) => JobID);
  assert.deepEqual(granted(), ['old', 'stopped']);
  await cluster.stopJob('stopped', { purge: true });
  await cluster.settle();
  assert.deepEqual(granted(), ['old'], 'a later job of that name gets no grant');
  await cluster.run(jobWithPorts('new', { DynamicPorts: ports.DynamicPorts }));
  const inUse = cluster.live('old')[0]?.AllocatedResources?.Shared.Ports?.map(({ Value }) => Value);
  assert.equal(inUse?.length, 2);
  assert.deepEqual((await rules())?.OpenPorts, inUse);
  await cluster.call(Ingress_GetView, { NodeID });

  await cluster.call(Network_OpenPorts, { JobID: 'old', Labels: ['web'], Open: false });
  assert.deepEqual((await rules())?.OpenPorts, [5432]);
  await cluster.run(jobWithPorts('old', { ReservedPorts: [make(Port, { Label: 'db', Value: 5555 })] }));
  assert.equal(cluster.live('old')[0]?.AllocatedResources?.Shared.Ports?.[0]?.Value, 5555);
  assert.ok(!(await rules())?.OpenPorts?.includes(5555), 'a grant does not follow a label to another number');
  await assert.rejects(
    cluster.call(Network_OpenPorts, { JobID: 'new', Labels: ['wbe'], Open: true }),
    /which has: web$/,
  );
  await assert.rejects(cluster.call(Network_OpenPorts, { JobID: 'new', Open: false }), /are: none/);
});

// maxApiNetworks
test('the limit of the API takes only networks, and admits this machine and the nodes', async (t) => {
  const cluster = await TestCluster.start(t);
  await cluster.addNode({ HTTPAddr: '198.51.100.9:4646' });
  const limit = (...AllowFrom: string[]) => cluster.call(Network_LimitAPI, { AllowFrom });
  await assert.rejects(limit('example.com'), /not an IP address or a network/);
  await assert.rejects(limit(...Array.from({ length: 101 }, (_, i) => `10.0.0.${i}`)), /at most 100/);
  assert.deepEqual((await limit('203.0.113.0/24', '2001:db8::/32')).IgnoredBy, ['node-0']);
  const admitted = ['::ffff:203.0.113.7', '2001:db8::1', '198.51.100.9', '127.0.0.1'];
  assert.deepEqual(
    [...admitted, '198.51.100.10', '2001:db9::1'].filter((remoteAddress) =>
      cluster.server.apiGate?.admits({ remoteAddress }),
    ),
    admitted,
  );
});
