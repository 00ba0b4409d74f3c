// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DnsSettings } from '#consul';
import { dnsProxySetup } from './resolver-records.ts';

test("a group's names also resolve at Docker's DNS address, unless its tasks disagree about them", () => {
  const record = (id: string, netns: string, hosts: string[] | null) => ({
    id,
    netns,
    hosts,
    namespace: 'shop',
    address: `127.53.0.${id}`,
    source: '',
  });
  const { config, sockets } = dnsProxySetup(
    [
      record('1', '/run/netns/a', ['web:172.26.64.2', 'db:172.26.64.2']),
      record('2', '/run/netns/a', ['web:172.26.64.2', 'db:127.0.1.3']),
      record('3', '/run/netns/b', null),
    ],
    { domains: ['consul'] } as unknown as DnsSettings,
  );
  assert.deepEqual(
    config.tasks.slice(3).map(({ hosts }) => hosts),
    [['web:172.26.64.2']],
  );
  assert.deepEqual(sockets.slice(6), [
    { kind: 'udp', address: '127.0.0.11', port: 53, netns: '/run/netns/a' },
    { kind: 'listen', address: '127.0.0.11', port: 53, netns: '/run/netns/a' },
  ]);
});
