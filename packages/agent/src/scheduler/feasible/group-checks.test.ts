// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  featureAttribute,
  type Job,
  make,
  NetworkResource,
  type Node,
  type Port,
  Resources,
  type TaskGroup,
  UpdateStrategy,
  VolumeMount,
  VolumeRequest,
} from '@serai/api';
import { mockJob, mockNode, mockNodeResources, mockTask, mockTaskGroup, seraiAttributes } from '#testing';
import { groupChecks, groupConstraints, hasHostVolume } from './group-checks.ts';

function refusal(node: Node, group: TaskGroup, job: Job = mockJob()): string | undefined {
  const checks = groupChecks(job, group);
  for (const check of [...checks.job, ...checks.group]) {
    const reason = check.refuse(node);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

const driver = (healthy: boolean, detected = true): NonNullable<Node['Drivers']>[string] => ({
  Attributes: null,
  Detected: detected,
  Healthy: healthy,
  HealthDescription: '',
  UpdateTime: '2026-01-01T00:00:00Z',
});

const request = (fields: Partial<VolumeRequest>): VolumeRequest => ({
  Name: 'data',
  Type: 'host',
  Source: 'data',
  ReadOnly: false,
  AccessMode: '',
  AttachmentMode: '',
  MountOptions: null,
  PerAlloc: false,
  ...fields,
});

const network = (Mode: string, ports: readonly Port[] = []): TaskGroup['Networks'] => [
  { Mode, Device: '', CIDR: '', IP: '', MBits: 0, DNS: null, ReservedPorts: null, DynamicPorts: ports },
];

test('a default group is feasible on a default node', () => {
  assert.equal(refusal(mockNode(), mockTaskGroup()), undefined);
});

test('drivers must be present and healthy', () => {
  const group = mockTaskGroup({ Tasks: [mockTask(), mockTask({ Name: 'b', Driver: 'docker' })] });
  assert.equal(refusal(mockNode(), group), 'missing drivers');
  const drivers = { mock_driver: driver(true), docker: driver(true) };
  assert.equal(refusal(mockNode({ Drivers: drivers }), group), undefined);
  assert.equal(
    refusal(mockNode({ Drivers: { ...drivers, docker: driver(false) } }), group),
    'missing drivers',
  );
  assert.equal(
    refusal(mockNode({ Drivers: { ...drivers, docker: driver(true, false) } }), group),
    'missing drivers',
  );
});

test('the privileges that a task requests from its driver must be allowed', () => {
  const task = mockTask({ Driver: 'docker', Config: { image: 'x', privileged: true } });
  const Drivers = { docker: driver(true) };
  const group = mockTaskGroup({ Tasks: [task] });
  assert.equal(refusal(mockNode({ Drivers }), group), 'driver docker: privileged = true is not allowed');
  const Attributes = { 'driver.docker.privileged.enabled': 'true', 'kernel.name': 'linux' };
  assert.equal(refusal(mockNode({ Drivers, Attributes }), group), undefined);
});

test('an older client advertises a driver only through its attribute', () => {
  const node = mockNode({ Drivers: null, Attributes: { 'driver.mock_driver': '1', 'kernel.name': 'linux' } });
  assert.equal(refusal(node, mockTaskGroup()), undefined);
  const off = mockNode({ Drivers: null, Attributes: { 'driver.mock_driver': '0', 'kernel.name': 'linux' } });
  assert.equal(refusal(off, mockTaskGroup()), 'missing drivers');
});

test('task constraints apply to the group', () => {
  const constraint = { LTarget: '${meta.ssd}', Operand: 'is_set', RTarget: '' };
  const group = mockTaskGroup({ Tasks: [mockTask({ Constraints: [constraint] })] });
  assert.deepEqual(groupConstraints(group), [constraint]);
  assert.equal(refusal(mockNode(), group), '${meta.ssd} is_set ');
});

test('job constraints are checked first', () => {
  const job = mockJob({ Constraints: [{ LTarget: '${node.class}', Operand: '=', RTarget: 'gpu' }] });
  const group = mockTaskGroup({ Tasks: [mockTask({ Driver: 'docker' })] });
  assert.equal(refusal(mockNode(), group, job), '${node.class} = gpu');
});

test('host volumes must exist, and must be writable unless requested read-only', () => {
  const group = mockTaskGroup({ Volumes: { data: request({}) } });
  const volume = (ReadOnly: boolean): Node['HostVolumes'] => ({
    data: { Name: 'data', Path: '/data', ReadOnly },
  });
  assert.equal(refusal(mockNode(), group), 'missing compatible host volumes');
  assert.equal(refusal(mockNode({ HostVolumes: volume(false) }), group), undefined);
  assert.equal(refusal(mockNode({ HostVolumes: volume(true) }), group), 'missing compatible host volumes');
  const reader = mockTaskGroup({ Volumes: { data: request({ ReadOnly: true }) } });
  assert.equal(refusal(mockNode({ HostVolumes: volume(true) }), reader), undefined);
  assert.equal(hasHostVolume(mockNode({ HostVolumes: volume(false) }), 'other', request({})), false);
  assert.equal(hasHostVolume(mockNode({ HostVolumes: {} }), 'constructor', request({})), false);
});

test('a per-allocation volume is not checked until placement', () => {
  const group = mockTaskGroup({ Volumes: { data: request({ PerAlloc: true }) } });
  assert.equal(refusal(mockNode(), group), undefined);
});

test('a node without the requested devices is filtered', () => {
  const resources = make(Resources, {
    CPU: 100,
    MemoryMB: 100,
    Devices: [{ Name: 'nvidia/gpu', Count: 1, Constraints: null, Affinities: null }],
  });
  assert.equal(
    refusal(mockNode(), mockTaskGroup({ Tasks: [mockTask({ Resources: resources })] })),
    'missing devices',
  );
});

test('a network mode must be fingerprinted, except for host and none', () => {
  const bridge = mockNode({
    NodeResources: mockNodeResources({
      NodeNetworks: [{ Mode: 'bridge', Device: 'nomad', MacAddress: '', Speed: 1000, Addresses: null }],
    }),
  });
  for (const mode of ['', 'host', 'none']) {
    assert.equal(refusal(mockNode(), mockTaskGroup({ Networks: network(mode) })), undefined, mode);
  }
  assert.equal(refusal(mockNode(), mockTaskGroup({ Networks: network('bridge') })), 'missing network');
  assert.equal(refusal(bridge, mockTaskGroup({ Networks: network('bridge') })), undefined);
  assert.equal(
    refusal(bridge, mockTaskGroup({ Networks: network('cni/calico') })),
    'missing network cni/calico',
  );
  const bare = mockNode({ Attributes: { ...mockNode().Attributes, 'nomad.bridge.problem': 'install it' } });
  assert.equal(
    refusal(bare, mockTaskGroup({ Networks: network('bridge') })),
    'missing network bridge: install it',
  );
});

test('ports may require a host network', () => {
  const port = (HostNetwork: string): Port => ({ Label: 'http', Value: 0, To: 0, HostNetwork });
  const group = (name: string): TaskGroup => mockTaskGroup({ Networks: network('host', [port(name)]) });
  assert.equal(refusal(mockNode(), group('default')), undefined);
  assert.equal(refusal(mockNode(), group('public')), 'missing host network "public" for port "http"');
  const address = { Family: 'ipv4', Alias: 'public', Address: '1.2.3.4', ReservedPorts: '', Gateway: '' };
  const node = mockNode({
    Meta: { net: 'public' },
    NodeResources: mockNodeResources({
      NodeNetworks: [{ Mode: 'host', Device: 'eth1', MacAddress: '', Speed: 0, Addresses: [address] }],
    }),
  });
  assert.equal(refusal(node, group('public')), undefined);
  assert.equal(refusal(node, group('${meta.net}')), undefined);
  assert.equal(refusal(mockNode(), group('${meta.net}')), 'missing host network "" for port "http"');
});

test("Nomad's client gets no group with a feature that it would ignore", () => {
  const serai = mockNode({ Attributes: { ...mockNode().Attributes, ...seraiAttributes } });
  const VolumeMounts = [make(VolumeMount, { Volume: 'a', Seed: 'local/a' })];
  for (const group of [
    mockTaskGroup({ Update: make(UpdateStrategy, { PinImages: true }) }),
    mockTaskGroup({ Volumes: { a: make(VolumeRequest, { Type: 'host', Source: 'a', Create: true }) } }),
    mockTaskGroup({ Tasks: [mockTask({ VolumeMounts })] }),
  ]) {
    assert.match(refusal(mockNode(), group) ?? '', /the node runs Nomad/);
    assert.equal(refusal(serai, group), undefined);
  }
  const Networks = [make(NetworkResource, { Mode: 'cluster' })];
  assert.equal(refusal(mockNode(), mockTaskGroup({ Networks })), 'missing network cluster: it runs Nomad');
});

test('a node of the previous release runs only one plain pre_stop command', () => {
  const command = { Command: 'x', Args: null, Timeout: 1e9 };
  const old = mockNode();
  const current = { ...old, Attributes: { ...old.Attributes, ...featureAttribute('taskCommands') } };
  assert.equal(refusal(old, mockTaskGroup({ Tasks: [mockTask({ PreStop: command })] })), undefined);
  for (const fields of [{ PostStart: [command] }, { PreStop: { ...command, User: 'www' } }]) {
    const group = mockTaskGroup({ Tasks: [mockTask(fields)] });
    assert.match(refusal(old, group) ?? '', /upgrade the node/);
    assert.equal(refusal(current, group), undefined);
  }
});

test('a task name that older clients reject needs an upgraded node', () => {
  const node = mockNode({ Attributes: { ...mockNode().Attributes, ...featureAttribute('anyTaskName') } });
  for (const Name of ['alloc', 'secrets', '.hidden']) {
    const group = mockTaskGroup({ Tasks: [mockTask({ Name })] });
    assert.match(refusal(mockNode(), group) ?? '', /upgrade the node/);
    assert.equal(refusal(node, group), undefined);
  }
});
