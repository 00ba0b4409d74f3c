// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AgentSettings } from '#bootstrap';
import type { NetworkInfo } from '#config';
import { parseFlags } from '../flags.ts';
import { settingsFromFlags, setupFlags } from './setup-flags.ts';

const network = (...addresses: string[]): NetworkInfo => ({
  hostName: 'h',
  addresses: addresses.map((address) => ({
    name: 'eth0',
    address,
    family: address.includes(':') ? 'IPv6' : 'IPv4',
    prefix: 24,
    loopback: false,
  })),
  defaultInterface: 'eth0',
});
const placed = (
  argv: readonly string[],
  net = network('10.0.0.7'),
  ...towardsServer: string[]
): AgentSettings =>
  settingsFromFlags(
    parseFlags({ ...setupFlags, 'no-client': { kind: 'bool', help: '' } }, argv).flags,
    net,
    ...towardsServer,
  );

test('an agent listens on a reachable address, and on loopback only as a last resort', () => {
  assert.deepEqual([placed([]).bind, placed([]).advertise], ['0.0.0.0', '']);
  const alone = placed([], network());
  assert.deepEqual([alone.bind, alone.advertise], ['127.0.0.1', '127.0.0.1']);
  const own = placed(['-bind=127.0.0.5']);
  assert.deepEqual([own.bind, own.advertise], ['127.0.0.5', '127.0.0.5']);
  assert.equal(placed(['-bind=0.0.0.0'], network()).advertise, '127.0.0.1');
});

test('-network-interface chooses the addresses of the agent and its tasks, but not where it listens', () => {
  const { bind, advertise, networkInterface } = placed(['-network-interface=eth0']);
  assert.deepEqual([bind, advertise, networkInterface], ['0.0.0.0', '{{ GetInterfaceIP "eth0" }}', 'eth0']);
  assert.equal(placed(['-network-interface=eth0', '-bind=10.0.0.7']).advertise, '');
});

test("tasks get the cluster's private network instead of a public address", () => {
  const names = ['eth0', 'docker0', 'eth1', 'eth2'];
  const machine = (first: string): NetworkInfo => {
    const { addresses, ...rest } = network(first, '172.17.0.1', '10.0.0.7', '10.1.0.7');
    return { ...rest, addresses: addresses.map((each, i) => ({ ...each, name: names[i] ?? '' })) };
  };
  const chosen = (argv: readonly string[], towardsServer = '', first = '93.184.216.34') =>
    placed(argv, machine(first), towardsServer).networkInterface;
  assert.deepEqual(
    [chosen([]), chosen([], '10.1.0.7'), chosen(['-bind=10.1.0.7'])],
    ['eth1', 'eth2', 'eth2'],
  );
  assert.deepEqual(
    [chosen([], '93.184.216.34'), chosen(['-bind=127.0.0.1']), chosen([], '', '192.168.1.2')],
    [undefined, undefined, undefined],
  );
  assert.equal(chosen(['-network-interface=eth0']), 'eth0');
});

test("tasks get the agent's private network although the public interface has an anchor address", () => {
  const droplet = network('93.184.216.34', '10.17.0.5', '10.108.0.2');
  const addresses = droplet.addresses.map((each, i) => ({ ...each, name: i === 2 ? 'eth1' : 'eth0' }));
  assert.equal(placed([], { ...droplet, addresses }).networkInterface, 'eth1');
});

test('bridge networks get IPv6 only on a machine without IPv4', () => {
  assert.equal(placed([], network('fd00::7')).isIpv6Only, true);
  const [own, bridge] = network('fd00::7', '172.17.0.1').addresses;
  const withDocker = {
    hostName: 'h',
    defaultInterface: '',
    addresses: [{ ...bridge, name: 'docker0' }, own],
  };
  assert.equal(placed([], withDocker as NetworkInfo).isIpv6Only, true);
  assert.equal(placed([], network('fd00::7', '10.0.0.7')).isIpv6Only, undefined);
});

test("the bridge gets another subnet if the machine's network overlaps the default", () => {
  assert.equal(placed([]).bridgeSubnet, undefined);
  assert.equal(placed([], network('172.26.70.6')).bridgeSubnet, '10.226.64.0/20');
  assert.equal(placed([], network('172.26.70.6', '10.226.64.9')).bridgeSubnet, '192.168.224.0/20');
});

test('invalid flags are rejected before anything is written', () => {
  const cases: readonly [string[], RegExp][] = [
    [['-bind=eth0'], /-bind takes an IP address/],
    [['-network-interface=eth9'], /an interface that has an address \(eth0\), not "eth9"/],
    [['-http-port=0'], /-http-port must be between 1 and 65535/],
    [['-rpc-port=70000'], /-rpc-port must be between/],
    [['-http-port=4647'], /must differ/],
    [['-region=a b'], /-region must be letters/],
    [['-region='], /-region must be letters/],
    [['-name=../x'], /-name must be letters/],
    [['-node-pool=-x'], /-node-pool must be letters/],
  ];
  for (const [argv, message] of cases) assert.throws(() => placed(argv), message);
});

test('tasks stay private if either the given or the advertised address of the server is private', () => {
  const both = network('240.0.0.2', '10.0.0.7');
  const net = { ...both, addresses: both.addresses.map((each, at) => ({ ...each, name: `eth${at}` })) };
  assert.equal(placed([], net, '10.0.0.7', '240.0.0.2').networkInterface, 'eth1');
  assert.equal(placed([], net, '240.0.0.2', '10.0.0.7').networkInterface, 'eth1');
  assert.equal(placed([], net, '240.0.0.2', '240.0.0.2').networkInterface, undefined);
});

test('-advertise sets the address of the agent, and leaves its tasks in the private network', () => {
  const { addresses, ...rest } = network('93.184.216.34', '10.0.0.7');
  const machine = { ...rest, addresses: addresses.map((each, i) => ({ ...each, name: `eth${i}` })) };
  for (const towardsServer of [[], ['93.184.216.34']]) {
    const settings = placed(['-advertise=93.184.216.34'], machine, ...towardsServer);
    assert.partialDeepStrictEqual(settings, {
      bind: '0.0.0.0',
      advertise: '93.184.216.34',
      networkInterface: 'eth1',
    });
  }

  assert.equal(placed(['-advertise=203.0.113.9', '-bind=10.0.0.7']).advertise, '203.0.113.9');
  assert.equal(placed(['-advertise=2001:DB8:0::1', '-network-interface=eth0']).advertise, '2001:db8::1');

  for (const wrong of ['', '0.0.0.0', '10.0.0.7:4647', 'example.com'])
    assert.throws(() => placed([`-advertise=${wrong}`]), /-advertise takes the IP address/);
  assert.throws(
    () => placed(['-advertise=93.184.216.34', '-bind=10.0.0.7'], machine),
    /bind address is 10.0.0.7/,
  );
});
