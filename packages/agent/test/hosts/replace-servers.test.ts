// SPDX-License-Identifier: MPL-2.0
// A second administrator, outside the private network, replaces all three servers under load. The tests are steps on one cluster, in order.

import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { curlOn } from '../e2e/machines/stage/ingress.ts';
import { Machine, skipWithoutMachines } from '../e2e/machines/stage/machine.ts';
import { MachineUser } from '../e2e/machines/stage/machine-user.ts';
import { holds } from '../e2e/machines/stage/mesh.ts';
import { withoutShipped } from '../e2e/stage/shipped.ts';
import type { Container } from './container.ts';
import { buildPackages, sshImage } from './images.ts';
import { SshSite } from './ssh-site.ts';
import { Visitors } from './visitors.ts';

const variableCanary = 'canary-in-a-variable';
const rowCanary = 'canary-in-a-row';

const published = (name: string): string => `
  update { min_healthy_time = "1s" }
  migrate { min_healthy_time = "1s" }
  network {
    port "http" { to = 8080 }
  }
  service {
    name = "${name}"
    port = "http"
    tags = ["ingress.host=${name}.test", "ingress.tls=off"]
    check {
      type     = "tcp"
      interval = "1s"
      timeout  = "30s"
    }
  }`;

/** There is no registry. */
const importImage = `mkdir -p image/bin; cp /bin/busybox image/bin; tar -cC image . | docker import - httpd:1`;

const httpd = (files: string): string => `
  task "httpd" {
    driver       = "docker"
    kill_timeout = "1s"
    config {
      image   = "httpd:1"
      command = "/bin/busybox"
      args    = ["httpd", "-f", "-p", "8080", "-h", "/local"]
      ports   = ["http"]
    }
    ${files}
  }`;

const webFiles = `
  template {
    destination = "local/index.html"
    data        = "web"
  }
  template {
    destination = "secrets/env"
    env         = true
    data        = "PASSWORD={{ with nomadVar \\"nomad/jobs/shop\\" }}{{ .password }}{{ end }}"
  }`;

const rowsFiles = `
  volume_mount {
    volume      = "rows"
    destination = "/data"
  }
  template {
    destination = "local/cgi-bin/add"
    perms       = "755"
    data        = <<-EOT
      #!/bin/busybox sh
      printf '%s-in-a-row %s\\n' canary $QUERY_STRING >>/data/rows && printf '\\r\\nstored'
    EOT
  }`;

const job = `job "shop" {
  group "web" {
    count = 3
    ${published('web')}
    ${httpd(webFiles)}
  }
  group "rows" {
    volume "rows" {
      type   = "host"
      source = "rows"
      create = true
    }
    ${published('rows')}
    ${httpd(rowsFiles)}
  }
}`;

const publicAddress = (number: number): string => `203.0.113.${number}`;

/** Prints the files that contain a line of the standard input, outside the system's own directories. */
const search = 'grep -rlaF -D skip -f - /etc /home /root /run /tmp /var --exclude-dir=netns';

const skip = skipUnlessNightly() || skipWithoutMachines() || withoutShipped;

describe('replacing all servers', { skip, timeout: 3_600_000 }, () => {
  let alice: SshSite;
  let bob: SshSite;
  let visitors: Visitors;
  let add = '';
  const servers = new Map<number, Container>();
  const server = (number: number): Container => servers.get(number) ?? assert.fail(`no m${number}`);
  const secrets = [variableCanary, rowCanary];

  /** Boots a server that also has a public address, at which Bob logs in. */
  async function addServer(number: number): Promise<void> {
    const added = await alice.addServer(number);
    servers.set(number, added);
    const { home } = bob.laptop;
    const address = publicAddress(number);
    await added.ok(`ip addr add ${address}/24 dev eth0`);
    await added.ok('cat >>.ssh/authorized_keys', readFileSync(join(home, 'key.pub')));
    const hostKey = await added.ok('cat /etc/ssh/ssh_host_ed25519_key.pub');
    appendFileSync(join(home, 'known_hosts'), `${address} ${hostKey}`);
    appendFileSync(join(home, 'config'), `Host m${number}\nHostName ${address}\n`);
  }

  const untilServing = (number: number): Promise<true> =>
    holds(`m${number} serves both sites`, async () => {
      const url = `http://${publicAddress(number)}`;
      const web = await curlOn(bob.laptop, ['-H', 'Host: web.test', url]);
      const rows = await curlOn(bob.laptop, ['-H', 'Host: rows.test', `${url}/cgi-bin/add?probe`]);
      assert.deepEqual([web, rows], ['web', 'stored']);
    });

  before(async () => {
    alice = await SshSite.start();
    const { network, directory } = alice;
    const machine = await Machine.boot('bob');
    const laptop = new MachineUser({ name: 'bob', address: publicAddress(60), machine, directory });
    bob = new SshSite(network, laptop, directory);
    network.connect(machine, laptop.address);
    machine.ip('route del default');

    const [{ deb }] = await Promise.all([
      buildPackages(join(directory, 'release'), { only: 'deb' }),
      sshImage(),
    ]);
    add = `serai machine add -server -ingress -package=${deb}`;
    await Promise.all([1, 2, 3].map(addServer));
  });
  after(async () => {
    await bob?.laptop.machine.off();
    await alice?.close();
  });

  test('the first administrator sets up the cluster, and invites the second', async () => {
    await alice.run(`${add} m1 m2 m3`);
    for (const each of servers.values()) await each.ok(importImage);
    writeFileSync(join(alice.laptop.home, 'shop.hcl'), job);
    await alice.run(`serai var put nomad/jobs/shop password=${variableCanary}; serai job run shop.hcl`);
    for (const number of [1, 2, 3]) await untilServing(number);
    visitors = new Visitors(bob.laptop, [1, 2, 3].map(publicAddress));

    const invitation = await alice.shell('serai context invite -management bob');
    await bob.run(invitation.stdout.replace('@10.0.0.', '@203.0.113.'));

    const keyring = await bob.run('serai operator gossip keyring list');
    secrets.push(/\S{43}=/.exec(keyring)?.[0] ?? assert.fail(keyring));
    for (const admin of [alice, bob]) secrets.push((await admin.run('cat .config/serai/token')).trim());
    for (const each of servers.values()) secrets.push((await each.ok('cat .config/serai/token')).trim());
  });

  const replacements = [
    { old: 1, killAddAt: 'installing Serai', killRemoveAt: 'marked for migration\\|Drain complete' },
    { old: 2, killAddAt: 'joining', killRemoveAt: 'Waiting for load balancers' },
    { old: 3, killAddAt: 'joining', killRemoveAt: 'Resetting' },
  ];
  for (const { old, killAddAt, killRemoveAt } of replacements) {
    const added = old + 3;
    test(`m${added} replaces m${old}, although both commands are killed half way`, async () => {
      await addServer(added);
      await bob.killAt(killAddAt, `${add} m${added}`);
      await bob.run(`${add} m${added}`);
      await server(added).ok(importImage);
      await untilServing(added);
      await visitors.setDns([old + 1, old + 2, added].map(publicAddress));

      const remove = `serai machine remove -yes -delete-data m${old}`;
      await bob.killAt(killRemoveAt, remove);
      assert.match(await bob.run(remove), /is removed/);
      assert.doesNotMatch(await alice.run('serai machine list'), new RegExp(`^m${old} `, 'm'));
    });
  }

  test('the new servers have the variable, and tolerate a failure', async () => {
    assert.match(await bob.run('serai operator autopilot health'), /FailureTolerance\W+1/);
    assert.match(await bob.run('serai var get nomad/jobs/shop'), new RegExp(variableCanary));
  });

  test('no request to the stateless service has failed', (t) => {
    const visits = visitors.visits('web');
    t.diagnostic(`${visits.length} requests`);
    assert.equal(new Set(visits.map(({ address }) => address)).size, 6);
    assert.deepEqual(
      visits.filter(({ result }) => result !== '200 web'),
      [],
    );
  });

  test('no acknowledged row is lost', async (t) => {
    await untilServing(6);
    const visits = visitors.visits('rows');
    const acknowledged = visits.filter(({ result }) => result === '200 stored');
    t.diagnostic(`${acknowledged.length} of ${visits.length} rows were acknowledged`);
    assert.ok(acknowledged.length > 0);

    const copies = await Promise.all(
      [4, 5, 6].map((number) => server(number).shell('cat /var/lib/serai/host_volumes/*/rows')),
    );
    const stored = new Set(copies.flatMap(({ stdout }) => stdout.split('\n')));
    assert.deepEqual(
      acknowledged.filter(({ number }) => !stored.has(`${rowCanary} ${number}`)),
      [],
    );
  });

  test('the old disks have no secret, row or private key', async () => {
    const patterns = [...secrets, 'PRIVATE KEY-----'].join('\n');
    assert.match((await server(4).shell(search, patterns)).stdout, /\/var\/lib\/serai\//);
    for (const number of [1, 2, 3]) {
      const found = (await server(number).shell(search, patterns)).stdout.split('\n');
      assert.deepEqual(
        found.filter((path) => path !== '' && !path.startsWith('/etc/ssh/')),
        [],
      );
    }
  });
});
