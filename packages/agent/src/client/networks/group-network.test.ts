// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkResource, Service } from '@serai/api';
import { FakeDriver, FakeDrivers, fakeAlloc, fakeTask, mockNode } from '#testing';
import { networkRequest, servicePorts } from './group-network.ts';

function driver(name: string, kind: 'joins' | 'makes' | 'none'): FakeDriver {
  const made = new FakeDriver(name);
  const namespaces = { create: () => Promise.reject(new Error('no')), destroy: async () => {} };
  return Object.assign(made, {
    capabilities: { ...made.capabilities, networks: kind !== 'none' },
    ...(kind === 'makes' && { namespaces }),
  });
}

const drivers = new FakeDrivers(
  driver('exec', 'joins'),
  driver('docker', 'makes'),
  driver('podman', 'makes'),
  driver('bare', 'none'),
);

function requestOf(
  network: Partial<NetworkResource>,
  names: readonly string[],
  services: Service[] = [],
  ID = '1495040a-0000-4000-8000-000000000001',
) {
  const tasks = names.map((Driver, index) => fakeTask(`t${index}`, { Driver }));
  const group = { Networks: [make(NetworkResource, network)], Services: services };
  const alloc = { ...fakeAlloc(tasks, { group }), ID };
  const job = alloc.Job;
  const of = job?.TaskGroups?.[0];
  assert.ok(job && of);
  return networkRequest({ alloc, job, group: of, node: mockNode(), region: 'global', drivers });
}

test('a driver that cannot join a network namespace creates it, and the other drivers join it', () => {
  assert.equal(requestOf({ Mode: 'bridge' }, ['exec', 'exec'])?.driver, null);
  assert.equal(requestOf({ Mode: 'bridge' }, ['exec', 'docker', 'docker'])?.driver, 'docker');
  assert.throws(
    () => requestOf({ Mode: 'bridge' }, ['docker', 'podman']),
    /"docker" and "podman" can't share/,
  );
  assert.throws(() => requestOf({ Mode: 'none' }, ['exec', 'bare']), {
    code: 'unsupported',
    message: /task "t1" can't join the network "none" of its group: the driver "bare"/,
  });
});

test('a group on the host network needs no setup, unless it has its own resolvers', () => {
  assert.equal(requestOf({ Mode: 'host' }, ['bare']), undefined);
  assert.equal(requestOf({ Mode: '' }, ['bare']), undefined);
  const dns = { Servers: ['192.0.2.1'], Searches: null, Options: null };
  assert.deepEqual(requestOf({ Mode: '', DNS: dns }, ['bare'])?.dns, dns);
  assert.throws(() => requestOf({ Mode: 'host', Hostname: 'x' }, ['exec']), /needs a network of its own/);
});

test('the hostname can use allocation variables, and is validated after interpolation', () => {
  const request = requestOf({ Mode: 'bridge', Hostname: 'web-${NOMAD_ALLOC_INDEX}' }, ['exec']);
  assert.equal(request?.hostname, 'web-0');
  assert.equal(requestOf({ Mode: 'bridge' }, ['exec'])?.hostname, '1495040a');
  const digits = '14950402-0000-4000-8000-000000000001';
  assert.equal(requestOf({ Mode: 'bridge' }, ['exec'], [], digits)?.hostname, 'alloc-14950402');
  assert.throws(
    () => requestOf({ Mode: 'bridge', Hostname: '${attr.kernel.name} x' }, ['exec']),
    /not a valid DNS/,
  );
});

test('extra hosts of one task apply to the whole group', () => {
  const task = (extra_hosts: string[]) => fakeTask('t', { Driver: 'docker', Config: { extra_hosts } });
  const hostsOf = (...hosts: string[]) => {
    const group = { Networks: [make(NetworkResource, { Mode: 'bridge' })] };
    const alloc = fakeAlloc([task([]), task(hosts)], { group });
    const of = alloc.Job?.TaskGroups?.[0];
    assert.ok(alloc.Job && of);
    const input = { alloc, job: alloc.Job, group: of, node: mockNode(), region: 'global', drivers };
    return networkRequest(input)?.hosts;
  };
  assert.deepEqual(hostsOf('db:192.0.2.5', 'six:2001:db8::5'), ['192.0.2.5 db', '2001:db8::5 six']);
  assert.throws(() => hostsOf('db'), /extra_hosts of task "t": "db" is not <name>:<address>/);
});

test("services on the allocation's address have their ports opened", () => {
  const service = (AddressMode: string, PortLabel: string): Service =>
    make(Service, { AddressMode, PortLabel });
  const services = [service('alloc', '9100'), service('alloc', 'http'), service('auto', '9200')];
  assert.deepEqual(requestOf({ Mode: 'bridge' }, ['exec'], services)?.servicePorts, [9100]);
});

test("only services that advertise the allocation's address open a port, by label or by number", () => {
  const ports = [{ Label: 'db', Value: 25_432, To: 5432, HostIP: '127.0.0.1' }];
  const opened = (AddressMode: string, PortLabel: string) =>
    servicePorts([make(Service, { AddressMode, PortLabel })], ports);
  assert.deepEqual([opened('alloc', 'db'), opened('alloc_ipv6', '80')], [[5432], [80]]);
  assert.deepEqual([opened('host', 'db'), opened('auto', '80'), opened('alloc', 'other')], [[], [], []]);
});
