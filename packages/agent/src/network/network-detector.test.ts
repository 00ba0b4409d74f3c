// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { FakeNetworkMachine } from '#testing';
import { NetworkDetector, pluginVersion } from './network-detector.ts';

test('missing prerequisites for bridge networks are reported with what to install', async (t) => {
  const machine = await FakeNetworkMachine.create(t);
  const detector = new NetworkDetector({ cniPath: machine.cniPath, cniConfigDir: machine.cniPath }, machine);
  assert.equal((await detector.detect()).bridgeProblem, '');
  machine.missingPrograms.add('iptables-restore').add('nft');
  assert.match((await detector.detect()).bridgeProblem, /install the package iptables or nftables/);
  machine.missingPrograms.add('ip');
  assert.match((await detector.detect()).bridgeProblem, /install the package iproute2/);
  machine.isRoot = false;
  assert.equal((await detector.detect()).bridgeProblem, 'the agent does not run as root');
});

test('custom CNI networks are detected, and an invalid file is reported without affecting the others', async (t) => {
  const machine = await FakeNetworkMachine.create(t);
  const dir = machine.cniPath;
  await writeFile(join(dir, '1.conf'), '\uFEFF{"name": "lan",\r\n "type": "macvlan"}\r\n');
  await writeFile(join(dir, '2.json'), '{"name": "lan", "type": "ipvlan"}');
  await writeFile(join(dir, '3.conflist'), '{"name": "wan", "plugins": [{}]}');
  await writeFile(join(dir, '4.conflist'), '{');
  await writeFile(join(dir, 'notes.txt'), 'x');
  const { cniNetworks, problems } = await new NetworkDetector(
    { cniPath: '', cniConfigDir: dir },
    machine,
  ).detect();
  assert.deepEqual(cniNetworks, ['lan']);
  assert.match(
    problems.join('\n'),
    /2\.json: an earlier file .*\n.*3\.conflist: plugin 1 has no "type".*\n.*4\.conflist/,
  );
});

test('the plugin version is reported, or the protocol version if the distribution omits it', async (t) => {
  const machine = await FakeNetworkMachine.create(t);
  const detector = new NetworkDetector({ cniPath: machine.cniPath, cniConfigDir: '' }, machine);
  assert.equal((await detector.versions())['bridge'], 'v1.1.1');
  assert.equal(
    pluginVersion('CNI bridge plugin v1.6.2-rc1\nCNI protocol versions supported: 0.4.0'),
    'v1.6.2-rc1',
  );
  assert.equal(
    pluginVersion('CNI bridge plugin version unknown\nCNI protocol versions supported: 0.4.0, 1.0.0\n'),
    '1.0.0',
  );
  assert.equal(pluginVersion('usage: something else'), '');
});
