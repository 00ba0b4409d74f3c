// SPDX-License-Identifier: MPL-2.0
// The tutorial's shop on bare Debian 13 machines: set up from a clone, and upgraded behind HAProxy under load.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { manifest } from '../../../../scripts/package/release.ts';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { guideHaproxyConfig, startLoad, startOn } from '../e2e/machines/stage/ingress.ts';
import { holds } from '../e2e/machines/stage/mesh.ts';
import {
  appTutorial,
  skipWithoutTutorialMachines,
  TutorialMachines,
} from '../e2e/machines/stage/tutorial.ts';
import { startDocker } from '../e2e/machines/stage/tutorial-docker.ts';
import { root } from '../e2e/stage/program.ts';
import { lastRelease, oldProgram } from '../released/old-program.ts';
import type { Container } from './container.ts';
import { buildReleasedPackage } from './images.ts';
import { SshSite } from './ssh-site.ts';

const options = {
  skip: skipUnlessNightly() || skipWithoutTutorialMachines('dockerd', 'redis-server', 'haproxy'),
  timeout: 1_800_000,
};
const sections = (...headings: string[]) =>
  appTutorial.steps.filter(({ section }) => headings.includes(section));

/** The laptop has no way out, so its build uses the host's caches. */
const goCaches = (): string =>
  ['GOPATH', 'GOCACHE']
    .map((name) => `${name}=${execFileSync('go', ['env', name]).toString().trim()}`)
    .join(' ');

async function boot(
  t: TestContext,
): Promise<{ machines: TutorialMachines; site: SshSite; servers: Container[] }> {
  const machines = await TutorialMachines.boot(t, { nodes: 0 });
  const site = new SshSite(machines.network, machines.visitor);
  t.after(() => site.close());
  cpSync(join(root, 'examples/shop'), join(site.laptop.home, 'shop'), { recursive: true });
  await startDocker(t, machines);

  const servers = await Promise.all([1, 2, 3].map((number) => site.addServer(number)));
  // The host's kernel may lack WireGuard.
  for (const server of servers)
    await server.ok(`echo 10.0.0.50 ca.test >>/etc/hosts; echo nameserver 10.0.0.50 >/etc/resolv.conf
      apt-get update; apt-get install -y wireguard-go`);
  return { machines, site, servers };
}

/** Follows the tutorial until the shop serves. A failure shows the agents' logs. */
async function deployShop(
  machines: TutorialMachines,
  servers: Container[],
  adapt = (command: string) => command,
) {
  try {
    for (const step of sections('Deploy the app', 'Set up backups'))
      await machines.follow({ ...step, command: adapt(step.command) });
  } catch (error) {
    const logs = await Promise.all(
      servers.map((server) => server.ok('tail -n 50 /var/lib/serai/log/serai.log')),
    );
    assert.fail([error, ...logs].join('\n'));
  }
}

test(
  'five commands lead from a clone and bare machines to the shop, with HTTPS and backups',
  options,
  async (t) => {
    const { machines, site, servers } = await boot(t);
    const [build, add] = sections('Create the cluster');
    assert.equal(build?.command, 'npm ci');
    await site.run(`${goCaches()} ${add?.command}`);
    await deployShop(machines, servers);
    assert.match(await site.run('serai backup list'), /shop--data/);
  },
);

test('an upgrade that is killed half way fails no request behind HAProxy', options, async (t) => {
  const { machines, site, servers } = await boot(t);
  const { laptop } = site;
  const deb = await buildReleasedPackage(join(site.directory, 'release'));
  const old = oldProgram(lastRelease);
  for (const server of servers) await server.copy(deb, 'serai.deb');
  await Promise.all(servers.map((server) => server.ok('apt-get install -y ./serai.deb docker.io')));
  await site.run(`ssh m1 serai up -ingress
    for name in m2 m3; do ssh $name serai join -server -ingress $(ssh m1 serai join-token create -role=server)@10.0.0.1; done
    ${old} $(ssh m1 serai context invite -management laptop | cut -d' ' -f2-)`);
  await deployShop(machines, servers, (command) =>
    command.replace('serai ', `${old} `).replace(/ -rehearse\S*/, ''),
  );

  const config = join(laptop.home, 'haproxy.cfg');
  writeFileSync(config, `${guideHaproxyConfig()}  server m3 10.0.0.3\n`);
  startOn(laptop, ['/usr/sbin/haproxy', '-db', '-f', config]);
  machines.pointSiteAt(laptop);
  await holds('every machine serves through HAProxy', () =>
    machines.shell('for each in 1 2 3; do curl -f https://shop.example.com; done', 'laptop'),
  );

  const containers = (): Promise<string[]> => Promise.all(servers.map((server) => server.ok('docker ps -q')));
  const before = await containers();
  const upgrade = `${goCaches()} serai machine upgrade`;
  await site.run(`${upgrade} -dry-run m1 m2 m3`);
  const results = startLoad(laptop, {
    host: 'shop.example.com',
    root: machines.pebble.root,
    nodes: [laptop, laptop],
    path: '/',
    pauseMs: 200,
  });
  await site.killAt('installing Serai', `${upgrade} m1 m2 m3`);
  t.diagnostic(await site.run(upgrade));
  await results.stop();

  t.diagnostic(`${results().length} requests`);
  assert.deepEqual(
    results().filter((page) => !page.startsWith('Hello from the shop')),
    [],
  );
  assert.deepEqual(await containers(), before);
  for (const server of servers)
    assert.match(await server.ok('serai version'), new RegExp(`^Serai v${manifest().version}\n`));
});
