// SPDX-License-Identifier: MPL-2.0
// A plain `apt install` upgrades a machine of the last release, whose published ports bypassed the host's firewall.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MachinePorts } from '@serai/api';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { skipWithoutMachines } from '../e2e/machines/stage/machine.ts';
import { eventually } from '../e2e/stage/program.ts';
import type { Container } from './container.ts';
import { buildPackages, buildReleasedPackage } from './images.ts';
import { SshSite } from './ssh-site.ts';

const serverAddress = '10.0.0.1';
/** The visitor's address, which stands in for the internet. */
const visitorAddress = '240.0.0.50';
/** Milliseconds between two visits during the upgrade. */
const visitPauseMs = 200;

/** A group whose page shows a random ID, which changes when the task restarts. */
const group = (name: string, mode: 'host' | 'bridge', port: string, more = ''): string => `
  group "${name}" {
    update { min_healthy_time = "1s" }
    network {
      mode = "${mode}"
      port "${name}" {
        ${port}
        to = 8080
      }
    }
    ${more}
    task "${name}" {
      driver = "docker"
      config {
        image   = "busybox:1"
        command = "/bin/sh"
        args    = ["-c", "cat /proc/sys/kernel/random/uuid >/local/index.html; exec httpd -f -p 8080 -h /local"]
        ${mode === 'host' ? `ports = ["${name}"]` : ''}
      }
      resources {
        cpu    = 20
        memory = 32
      }
    }
  }`;

const route = 'service {\n name = "site"\n port = "site"\n tags = ["ingress.host=shop.example.com"]\n }';
const shop = `job "shop" {
  ${group('container', 'host', 'static = 8081')}
  ${group('bridged', 'bridge', 'static = 8082')}
  ${group('site', 'bridge', '', route)}
}`;
const origins = [`http://${serverAddress}:8081`, `http://${serverAddress}:8082`, 'https://shop.example.com'];

/** Installs the last release behind a firewall that denies by default, and runs a tenant's job. */
async function setUp(server: Container): Promise<void> {
  await server.ok('apt-get update; apt-get install -y ./old.deb docker.io');
  await server.ok(`mkdir -p image/bin; cp /bin/busybox image/bin; chroot image /bin/busybox --install -s /bin
    tar -C image -c . | docker import - busybox:1
    iptables -A INPUT -i lo -j ACCEPT
    iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
    iptables -A INPUT -p tcp --dport 443 -j ACCEPT
    iptables -P INPUT DROP
    serai up -ingress`);
  await server.ok(
    'serai namespace apply red; serai acl policy apply red -',
    'namespace "red" { policy = "write" }',
  );
  const tenant = (await server.ok("serai acl token create -policy=red -t '{{.SecretID}}'")).trim();
  await server.ok(`NOMAD_TOKEN=${tenant} serai job run -namespace=red -`, shop);
}

/** Returns each origin's page, or `closed` if the connection times out. */
function visit(site: SshSite): Promise<string[]> {
  const curl = `curl -fsSk --noproxy '*' -m 5 --interface ${visitorAddress} --resolve shop.example.com:443:${serverAddress}`;
  return Promise.all(
    origins.map(async (origin) => {
      const { code, stdout, stderr } = await site.shell(`${curl} ${origin}/`);
      return code === 28 ? 'closed' : (stdout + stderr).trim();
    }),
  );
}

async function listedPorts(server: Container): Promise<string[]> {
  const { Machines }: MachinePorts = JSON.parse(await server.ok('serai network ports -json'));
  return (Machines?.[0]?.Ports ?? [])
    .filter(({ Port, Protocol }) => Protocol === 'tcp' && [8081, 8082].includes(Port))
    .map(({ Port, IsPublic, Reason }) => `${Port} ${IsPublic ? 'open' : 'closed'}: ${Reason}`);
}

/** Installs the new package, and waits until the node has received the grants. */
async function upgrade(server: Container): Promise<void> {
  await server.ok('apt install -y ./new.deb');
  const granted = 'open: opened with "serai network open", or by an upgrade';
  await eventually('the node has the grants', server.timeoutMs, async () => {
    assert.deepEqual(await listedPorts(server), [`8081 ${granted}`, `8082 ${granted}`]);
    return true;
  });
}

test('"apt install" keeps ports and host names open as visible grants, and restarts no task', {
  skip: skipUnlessNightly() || skipWithoutMachines(),
  timeout: 1_800_000,
}, async (t) => {
  const site = await SshSite.start();
  t.after(() => site.close());
  site.laptop.machine.ip(`addr add ${visitorAddress}/32 dev eth0`);
  const server = await site.addServer(1);
  await server.copy(await buildReleasedPackage(join(site.directory, 'old')), 'old.deb');
  await server.copy((await buildPackages(join(site.directory, 'new'), { only: 'deb' })).deb, 'new.deb');
  const until = (what: string, check: () => Promise<void>): Promise<boolean> =>
    eventually(what, server.timeoutMs, () => check().then(() => true));

  await setUp(server);
  const pages = await eventually('the last release serves every page', server.timeoutMs, async () => {
    const found = await visit(site);
    for (const page of found) assert.match(page, /^[0-9a-f-]{36}$/);
    return found;
  });

  let isUpgraded = false;
  const upgrading = upgrade(server).finally(() => {
    isUpgraded = true;
  });
  // The ingress restarts with the agent, but the published ports must never close.
  const watchPorts = async (): Promise<void> => {
    while (!isUpgraded) {
      assert.deepEqual((await visit(site)).slice(0, 2), pages.slice(0, 2));
      await sleep(visitPauseMs);
    }
  };
  await Promise.all([upgrading, watchPorts()]);
  await until('the same tasks serve every page', async () => assert.deepEqual(await visit(site), pages));

  const { stdout: posture } = await server.shell('serai audit posture');
  assert.match(posture, /job red\/shop.*open to everyone: (?=.*container)(?=.*bridged)/);
  assert.match(posture, /namespace red.*publishes shop\.example\.com without a reservation/);
  assert.match(posture, /namespace red.*granted "private" and "nodes"/);

  // Without its grant, a port obeys the firewall.
  await server.ok('serai network close -namespace=red shop container');
  await until('one port is closed', async () => assert.deepEqual(await visit(site), pages.with(0, 'closed')));
  await server.ok('serai network close -namespace=red shop');
  await until('only the ingress is open', async () =>
    assert.deepEqual(await visit(site), ['closed', 'closed', pages[2]]),
  );
});
