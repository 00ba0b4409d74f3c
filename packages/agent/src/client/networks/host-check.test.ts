// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeConditions } from '@serai/api';
import type { HostAccess } from '#host';
import { FakeHost, VirtualClock } from '#testing';
import { clientDefaults } from '../options.ts';
import { ChangeGate } from './host-changes.ts';
import { hostCheckFingerprinter } from './host-check.ts';

test('the host check follows changes of the firewall, and runs no program at rest', async () => {
  const host = { policy: 'ACCEPT', runs: 0 };
  const machine: HostAccess = {
    isRoot: true,
    read: async (path) => (path === '/etc/ufw/ufw.conf' ? host.policy : undefined),
    list: async () => [],
    hasCommand: async () => true,
    run: async () => {
      host.runs++;
      return { exitCode: 0, stdout: `*filter\n:INPUT ${host.policy} [0:0]\nCOMMIT\n`, stderr: '' };
    },
  };
  const ingress = { address: '0.0.0.0', httpPort: 80, httpsPort: 443, trustedProxies: [], accessLog: false };
  const options = { ...clientDefaults, version: '1', stateDir: '/s', allocDir: '/a', ingress };
  const status = { listing: undefined, published: [], rulesError: undefined, admissionError: undefined };
  const { detect } = hostCheckFingerprinter(options, {
    machine,
    firewall: { status, repairForwarding: async () => undefined, repair: async () => {} },
    gate: new ChangeGate({ count: undefined }, new VirtualClock()),
    dockerGateway: () => undefined,
  });
  const isBlocked = async (): Promise<boolean> => {
    const { attributes = {} } = await detect({ host: new FakeHost(), options });
    return nodeConditions(attributes).some(({ id }) => id === 'ingress-blocked');
  };
  assert.deepEqual([await isBlocked(), await isBlocked()], [false, false]);
  host.runs = 0;
  await isBlocked();
  assert.equal(host.runs, 0);
  host.policy = 'DROP';
  assert.equal(await isBlocked(), true);
  host.policy = 'ACCEPT';
  assert.equal(await isBlocked(), false);
});

test('rules are repaired after a change, and at every check while they fail or are in legacy iptables', async () => {
  const host = { count: 1, repairs: 0, legacyTables: '', gateway: '' };
  const machine: HostAccess = {
    isRoot: true,
    read: async (path) => (path === '/proc/net/ip_tables_names' ? host.legacyTables : undefined),
    list: async () => [],
    hasCommand: async () => false,
    run: async () => ({ exitCode: 0, stdout: '', stderr: '' }),
  };
  const options = { ...clientDefaults, version: '1', stateDir: '/s', allocDir: '/a' };
  const status = {
    listing: { iptables: '', nft: '' },
    published: [],
    rulesError: undefined as string | undefined,
    admissionError: undefined,
  };
  const repair = async (): Promise<void> => {
    host.repairs++;
  };
  const { detect } = hostCheckFingerprinter(options, {
    machine,
    firewall: { status, repair, repairForwarding: async () => undefined },
    gate: new ChangeGate(host, new VirtualClock()),
    dockerGateway: () => host.gateway,
  });
  const repairsOfThree = async (): Promise<number> => {
    host.repairs = 0;
    for (let i = 0; i < 3; i++) await detect({ host: new FakeHost(), options });
    return host.repairs;
  };
  assert.deepEqual([await repairsOfThree(), await repairsOfThree()], [1, 0]);
  host.count++;
  assert.equal(await repairsOfThree(), 1);
  host.gateway = '172.17.0.1';
  assert.equal(await repairsOfThree(), 1);
  status.rulesError = 'failed';
  assert.equal(await repairsOfThree(), 3);
  status.rulesError = undefined;
  host.legacyTables = 'filter\n';
  assert.equal(await repairsOfThree(), 3);
});
