// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { convertCompose } from '../convert/convert.ts';
import { composeJobOf } from './converted-job.ts';
import { checkBindAddress, checkDockerFirewall, hostSettingNotes as notesOf } from './host-settings.ts';

function groupsOf(service: object, networks: object = {}) {
  const text = JSON.stringify({ services: { web: { image: 'web:1', ...service } }, networks });
  return composeJobOf(convertCompose({ text, directoryName: 'shop' }), '/').job.TaskGroups ?? [];
}

const hostSettingNotes = (
  groups: Parameters<typeof notesOf>[0],
  settings: Parameters<typeof notesOf>[1],
): string[] => notesOf(groups, settings, new Map());

const open = groupsOf({ ports: ['8080:80'] });
const stock = ['SERAI-CLUSTER-0463a06a', 'SERAI-FORWARD-0463a06a', 'RETURN']
  .map((target) => `-A DOCKER-USER -j ${target}\n`)
  .join('');
const closed = `-A DOCKER-USER -i eth0 -p tcp -m tcp --dport 80 -j DROP\n${stock}`;
const none = { proxyFile: undefined, dns: {}, firewall: stock };

test('a port is not published past the rules of DOCKER-USER without an allow list or rules in NOMAD-ADMIN', async () => {
  const check = (firewall: string, groups = open, hasAllowList = false): Promise<void> =>
    checkDockerFirewall(groups, firewall, async () => hasAllowList);
  await assert.rejects(check(closed), /--dport 80 -j DROP\n.*published_ports_allow_from/);
  await assert.rejects(check('-A DOCKER-USER -j ufw-user-forward\n'), /ufw-user-forward/);
  await check(stock);
  await check(closed, open, true);
  await check(`${closed}-A NOMAD-ADMIN -j RETURN\n`);
  await check(closed, groupsOf({ ports: ['127.0.0.1:8080:80'] }));
  for (const firewall of [closed, undefined])
    assert.match(hostSettingNotes(open, { ...none, firewall }).join('\n'), /DOCKER-USER/);
});

test("a network's host_binding_ipv4 is the address of ports that have none", () => {
  const networks = {
    default: { driver_opts: { 'com.docker.network.bridge.host_binding_ipv4': '127.0.0.1' } },
  };
  const [group] = groupsOf({ ports: ['8080:80', '10.0.0.1:8081:81'] }, networks);
  assert.deepEqual(
    group?.Networks?.[0]?.ReservedPorts?.map(({ HostNetwork }) => HostNetwork),
    ['loopback', 'ip-10-0-0-1'],
  );
});

test("Docker's proxies and DNS settings are reported unless the service sets its own", () => {
  const settings = { ...none, proxyFile: '.docker/config.json', dns: { dns: ['10.0.0.9'] } };
  assert.match(
    hostSettingNotes(groupsOf({}), settings).join('\n'),
    /^web: .*"proxies".*\n.*dns: \[10\.0\.0\.9\]/,
  );
  const own = groupsOf({ dns: '10.0.0.9', environment: { https_proxy: 'http://proxy:3128' } });
  assert.deepEqual(notesOf(own, settings, new Map([['web', new Map([['https_proxy', 'x']])]])), []);
});

test("Docker's default address for published ports is reported", () => {
  const settings = { ...none, bindAddress: '127.0.0.1' };
  assert.throws(
    () => checkBindAddress(['db'], settings.bindAddress),
    /db: .* not be limited to 127\.0\.0\.1/,
  );
  checkBindAddress([], settings.bindAddress);
  checkBindAddress(['db'], undefined);
  assert.deepEqual(hostSettingNotes(groupsOf({ ports: ['127.0.0.1:8080:80'] }), settings), []);
});
