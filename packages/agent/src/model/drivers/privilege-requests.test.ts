// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deniedPrivilegeRequest, privilegeRequests } from './privilege-requests.ts';

type Config = Readonly<Record<string, unknown>>;
const denied = (Driver: string, Config: Config, Attributes: Readonly<Record<string, string>> = {}) => {
  const request = deniedPrivilegeRequest(privilegeRequests({ Driver, Config }), { Attributes });
  return request && `${request.description} | ${request.setting}`;
};
/** The attributes of a Serai client with default driver settings. */
const usual = { 'driver.docker.caps': 'CHOWN,KILL', 'driver.exec.caps': 'chown,kill' };

test('settings that are allowed by default request no privileges', () => {
  const config = {
    image: 'busybox:1',
    privileged: false,
    ports: ['http'],
    volumes: ['local/site.conf:/etc/site.conf', 'secrets/x:/x:ro'],
    mount: [
      { type: 'bind', source: 'local/y', target: '/y' },
      { type: 'tmpfs', target: '/tmp' },
    ],
    network_mode: 'bridge',
    cap_drop: ['all'],
  };
  assert.deepEqual(privilegeRequests({ Driver: 'docker', Config: config }), []);
  assert.deepEqual(privilegeRequests({ Driver: 'docker', Config: null }), []);
  assert.deepEqual(privilegeRequests({ Driver: 'raw_exec', Config: { privileged: true } }), []);
});

test('each setting that breaks container isolation is detected, with the client option that allows it', () => {
  const volumes = 'volumes { enabled = true }';
  const rows: [Config, string][] = [
    [{ privileged: true }, 'privileged = true | allow_privileged = true'],
    [{ privileged: 'TRUE' }, 'privileged = true | allow_privileged = true'],
    [{ pid_mode: 'host' }, 'pid_mode = "host" | allow_privileged = true'],
    [{ userns_mode: 'host' }, 'userns_mode = "host" | allow_privileged = true'],
    [{ network_mode: 'host' }, 'network_mode = "host" | allow_host_network = true'],
    [
      { cap_add: ['chown', 'cap_net_admin'] },
      'cap_add = ["cap_net_admin"] | allow_caps = [..., "cap_net_admin"]',
    ],
    [{ volumes: ['/var/run:/x'] }, `the host path "/var/run" | ${volumes}`],
    [{ mount: [{ type: 'bind', source: '/etc' }] }, `the host path "/etc" | ${volumes}`],
    [{ mounts: [{ type: 'bind', source: '/etc' }] }, `the host path "/etc" | ${volumes}`],
    [{ devices: [{ host_path: '/dev/sda' }] }, `the device "/dev/sda" | ${volumes}`],
  ];
  for (const [config, expected] of rows) assert.equal(denied('docker', config, usual), expected);
  assert.equal(
    denied('exec', { pid_mode: 'host' }, usual),
    'pid_mode = "host" | allow_host_namespaces = true',
  );
  assert.equal(
    denied('exec', { cap_add: ['SYS_ADMIN'] }, usual),
    'cap_add = ["SYS_ADMIN"] | allow_caps = [..., "SYS_ADMIN"]',
  );
});

test('Docker networks and log drivers are checked against the lists that a client publishes', () => {
  const closed = { 'driver.docker.networks': 'bridge,none', 'driver.docker.log_drivers': 'json-file' };
  const open = { 'driver.docker.networks': 'bridge,shop', 'driver.docker.log_drivers': '*' };
  for (const [config, expected] of [
    [{ network_mode: 'shop' }, 'network_mode = "shop" | allow_networks = ["shop"]'],
    [{ logging: [{ type: 'gelf' }] }, 'the log driver "gelf" | allow_log_drivers = ["gelf"]'],
  ] as const) {
    assert.equal(denied('docker', config, closed), expected);
    assert.equal(denied('docker', config, open), undefined);
    assert.equal(denied('docker', config, usual), undefined);
  }
});

test('clients advertise the privileges that they allow, and Nomad clients allow some implicitly', () => {
  const open = {
    ...usual,
    'driver.docker.privileged.enabled': 'true',
    'driver.docker.volumes.enabled': '1',
    'driver.docker.host_network.enabled': 'true',
    'driver.docker.caps': 'ALL',
    'driver.exec.host_namespaces.enabled': 'true',
  };
  const all = {
    privileged: true,
    volumes: ['/a:/b'],
    network_mode: 'host',
    cap_add: ['net_admin'],
    pid_mode: 'host',
  };
  assert.equal(denied('docker', all, open), undefined);
  assert.equal(denied('exec', { ipc_mode: 'host' }, open), undefined);
  const original = { 'driver.docker': '1' };
  assert.equal(denied('docker', { network_mode: 'host', cap_add: ['net_admin'] }, original), undefined);
  assert.match(denied('docker', { privileged: true }, original) ?? '', /^privileged/);
});

test('interpolated values are left for the client to check, and malformed values do not throw', () => {
  assert.equal(denied('docker', { privileged: '${meta.p}', volumes: ['${meta.dir}:/x'] }, usual), undefined);
  for (const value of [null, 7, 'x', {}, [[]], [null]])
    privilegeRequests({
      Driver: 'docker',
      Config: { volumes: value, mount: value, devices: value, cap_add: value },
    });
  const long = denied('docker', { volumes: [`/${'a'.repeat(5000)}:/b`] }, usual);
  assert.ok((long ?? '').length < 200);
});

// maxDockerLogBytes, maxDockerLogFiles
test('a Docker log of more than 100 MiB per file, or more than 10 files, needs permission', () => {
  const requestsOf = (config: Config): number =>
    privilegeRequests({ Driver: 'docker', Config: { logging: [{ config }] } }).length;
  assert.equal(requestsOf({ 'max-size': '100m', 'max-file': '10' }), 0);
  assert.equal(requestsOf({ 'max-size': '101m' }), 1);
  assert.equal(requestsOf({ 'max-file': '11' }), 1);
});

// maxUserNamespaceSize
test('a Podman user namespace of more than 65,536 IDs needs allow_privileged', () => {
  const needsPrivileged = (userns: string): boolean =>
    privilegeRequests({ Driver: 'podman', Config: { image: 'busybox:1', userns } }).some(
      ({ setting }) => setting === 'allow_privileged = true',
    );
  assert.equal(needsPrivileged('auto:size=65536'), false);
  assert.equal(needsPrivileged('auto:size=65537'), true);
});

test('a request for allow_caps names its capability', () => {
  const Config = { image: 'app', cap_add: ['NET_ADMIN'], ulimit: [{ rtprio: '10' }] };
  const requests = privilegeRequests({ Driver: 'docker', Config });
  assert.deepEqual(
    requests.flatMap(({ capability }) => capability ?? []),
    ['NET_ADMIN', 'sys_nice'],
  );
});
