// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AllocatedResources,
  AllocatedTaskResources,
  type Allocation,
  AllocNetworkStatus,
  make,
  NetworkResource,
} from '@serai/api';
import { mockAlloc } from '#testing';
import { type AddressInput, serviceAddress } from './service-address.ts';

const network = make(NetworkResource, { IP: '10.0.0.1' });
const old = make(NetworkResource, {
  IP: '10.0.0.9',
  DynamicPorts: [{ Label: 'old', Value: 7000, To: 70, HostNetwork: 'default' }],
});
const alloc: Allocation = {
  ...mockAlloc(),
  AllocatedResources: make(AllocatedResources, {
    Tasks: { web: make(AllocatedTaskResources, { Networks: [old] }) },
    Shared: {
      Networks: [network],
      DiskMB: 0,
      Ports: [
        { Label: 'http', Value: 8000, To: 80, HostIP: '10.0.0.2' },
        { Label: 'bare', Value: 8001, To: 0, HostIP: '' },
      ],
    },
  }),
};
const inBridge: Allocation = {
  ...alloc,
  NetworkStatus: make(AllocNetworkStatus, { Address: '172.26.0.5' }),
};

function at(overrides: Partial<AddressInput>): string {
  const { address, port } = serviceAddress({
    mode: 'auto',
    address: '',
    portLabel: 'http',
    alloc,
    task: undefined,
    driverNetwork: null,
    nodeAddress: '192.168.0.1',
    ...overrides,
  });
  return `${address}:${port}`;
}

test('a port label resolves to the host port', () => {
  assert.equal(at({}), '10.0.0.2:8000');
  assert.equal(at({ mode: 'host' }), '10.0.0.2:8000');
  assert.equal(at({ portLabel: 'bare' }), '10.0.0.1:8001');
});

test('a numeric port is used as is, and a missing port is 0', () => {
  assert.equal(at({ portLabel: '9090' }), '10.0.0.1:9090');
  assert.equal(at({ portLabel: '' }), '10.0.0.1:0');
});

test("without a network the node's address is used", () => {
  assert.equal(at({ alloc: { ...alloc, AllocatedResources: null }, portLabel: '9090' }), '192.168.0.1:9090');
});

test("a task's service resolves ports in the task's own network first", () => {
  assert.equal(at({ task: 'web', portLabel: 'old' }), '10.0.0.9:7000');
  assert.equal(at({ task: 'web' }), '10.0.0.2:8000');
  assert.throws(() => at({ portLabel: 'old' }), /invalid port: "old": port label not found/);
});

test('an explicit address is used in mode auto', () => {
  assert.equal(at({ address: 'api.example.com' }), 'api.example.com:8000');
  assert.equal(at({ address: 'api.example.com', mode: 'host' }), '10.0.0.2:8000');
});

test("mode alloc uses the address and port inside the allocation's network", () => {
  assert.equal(at({ mode: 'alloc', alloc: inBridge }), '172.26.0.5:80');
  assert.equal(at({ mode: 'alloc', alloc: inBridge, portLabel: '9090' }), '172.26.0.5:9090');
  assert.equal(at({ mode: 'alloc', alloc: inBridge, portLabel: '' }), '172.26.0.5:0');
  assert.throws(() => at({ mode: 'alloc' }), /no allocation network status reported/);
});

test("mode alloc_ipv6 uses the allocation's IPv6 address, and fails without one", () => {
  const NetworkStatus = make(AllocNetworkStatus, { Address: '172.26.0.5', AddressIPv6: 'fd00::5' });
  assert.equal(at({ mode: 'alloc_ipv6', alloc: { ...alloc, NetworkStatus } }), 'fd00::5:80');
  assert.throws(() => at({ mode: 'alloc_ipv6', alloc: inBridge }), /has no IPv6 address/);
});

test('mode driver is rejected with an alternative', () => {
  assert.throws(() => at({ mode: 'driver' }), /no driver network exists; use "host" or "auto"/);
});

test("mode driver uses the container's address and listening port", () => {
  const driverNetwork = { address: '10.5.0.3', advertised: false, ports: { old: 71 } };
  const driver = (more: Partial<AddressInput>) => at({ mode: 'driver', driverNetwork, ...more });
  assert.equal(driver({}), '10.5.0.3:80');
  assert.equal(driver({ portLabel: 'bare' }), '10.5.0.3:8001');
  assert.equal(driver({ portLabel: 'old', task: 'web' }), '10.5.0.3:71', 'port_map');
  assert.equal(driver({ portLabel: '9090' }), '10.5.0.3:9090');
  assert.equal(driver({ portLabel: '' }), '10.5.0.3:0');
});

test("mode auto uses the container's address when the driver advertises its network", () => {
  const driverNetwork = { address: '10.5.0.3', advertised: true, ports: {} };
  assert.equal(at({ driverNetwork }), '10.5.0.3:80');
  assert.equal(at({ driverNetwork: { ...driverNetwork, advertised: false } }), '10.0.0.2:8000');
  assert.equal(at({ driverNetwork, address: 'api.example.com' }), 'api.example.com:8000');
  assert.equal(at({ driverNetwork, mode: 'host' }), '10.0.0.2:8000');
});

test('an invalid port is rejected', () => {
  for (const portLabel of ['none', '0', '65536', '1e3', '-1', ' 80'])
    assert.throws(() => at({ portLabel }), /port label not found/, portLabel);
});
