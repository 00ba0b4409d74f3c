// SPDX-License-Identifier: MPL-2.0
// `machine add`, `upgrade` and `remove` with Debian 13's sshd, sudo, apt and systemd. The tests are steps on one cluster, in order.

import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { skipWithoutMachines } from '../e2e/machines/stage/machine.ts';
import { withoutShipped } from '../e2e/stage/shipped.ts';
import type { Container } from './container.ts';
import { buildPackages, sshImage } from './images.ts';
import { SshSite } from './ssh-site.ts';

/** Stands for Docker's own package, which excludes Debian's. */
const installDockerCe = `mkdir -p ce/DEBIAN; install -D /bin/true ce/usr/bin/dockerd
printf '%s\\n' 'Package: docker-ce' 'Version: 1' 'Architecture: all' 'Conflicts: docker.io' >ce/DEBIAN/control
dpkg-deb -b ce; dpkg -i ce.deb
echo 'APT::Install-Recommends "0";' >/etc/apt/apt.conf.d/small`;

/** Makes every later installation with apt exit with an error. */
const installBrokenPackage = `mkdir -p bad/DEBIAN; printf '#!/bin/sh\\nexit 1' | install /dev/stdin bad/DEBIAN/postinst
printf '%s\\n' 'Package: bad' 'Version: 1' 'Architecture: all' >bad/DEBIAN/control
dpkg-deb -b bad; ! dpkg -i bad.deb`;

describe('machines over SSH', { skip: skipWithoutMachines() || withoutShipped }, () => {
  let site: SshSite;
  let m1: Container;
  let m2: Container;
  let m3: Container;
  let options = '';
  const add = (): string => `serai machine add -server -ingress ${options} m1 admin@m2 m3`;
  const agentOf = (server: Container): Promise<string> => server.ok('systemctl show -P MainPID serai');

  before(async () => {
    site = await SshSite.start();
    const [{ deb }] = await Promise.all([
      buildPackages(join(site.directory, 'release'), { only: 'deb' }),
      sshImage(),
    ]);
    options = `-package=${deb} -sudo-password-file=password`;
    [m1, m2, m3] = await Promise.all([
      site.addServer(1),
      site.addServer(2),
      site.addServer(3, 'ProxyJump m1'),
    ]);
    await Promise.all([m2.ok(installDockerCe), m3.ok(`${installDockerCe}; echo 'echo Welcome' >.bashrc`)]);
  });
  after(() => site?.close());

  test('no host is changed if one has a problem, or by a dry run', async () => {
    appendFileSync(
      join(site.laptop.home, 'config'),
      'Host stranger\nHostName 10.0.0.3\nHostKeyAlias unknown\n',
    );
    const logins = await site.run(
      'echo wrong | serai machine add -sudo-password-file=- m1 admin@m2 stranger',
      1,
    );
    assert.match(logins, /admin@m2: .*incorrect password.*stranger: Host key verification failed/s);
    assert.match(await site.run("serai machine add 'm1;touch x'", 1), /not an SSH destination/);

    await m3.ok('hostname m1; systemd-run --unit=squatter busybox httpd -f');
    assert.match(
      await site.run(add(), 1),
      /m3: m1 is also named m1.*\nm3: another program listens on port 80/,
    );
    await m3.ok(
      'hostname m3; systemctl stop squatter; iptables -A OUTPUT -d 10.0.0.2 -p tcp --dport 4650 -j REJECT',
    );
    assert.match(await site.run(add(), 1), /10.0.0.2 is unreachable from m3 \(TCP 4650\)/);
    await m3.ok('iptables -F');

    assert.match(
      await site.run(`${add()} -dry-run`),
      /m1: install Serai and Docker, .*\n.*m2: install Serai, /,
    );
    for (const server of [m1, m2, m3])
      assert.equal((await server.shell('ls -d /var/*/serai*; pgrep perl')).stdout, '');
  });

  test('a command that is killed twice ends in one cluster of three servers, and connects the CLI', async () => {
    await site.killAt('m2: installing Serai', add());
    await site.killAt('m2: joining', add());
    assert.match(await site.run(`serai machine add -server ${options} m3`, 1), /created a cluster on m1/);
    assert.match(await site.run(add(), 2), /m3: it cannot run containers/);

    assert.match(await site.run('serai operator autopilot health'), /FailureTolerance\W+1/);
    assert.equal((await site.run('serai node status')).match(/ ready/g)?.length, 3);
    await m1.ok('docker version; systemctl is-enabled serai');
    await m2.ok('dpkg -s docker-ce');
  });

  test('no command line had a token or the password', async () => {
    const commands = await m2.ok('journalctl -a -t sudo');
    assert.match(commands, /serai join/);
    // A command line would have the password with other quotes.
    assert.doesNotMatch(commands, /\$secret|serai-1-/);
    assert.equal((await m2.shell('grep -rl serai-1- /run/serai-machine')).stdout, '');
  });

  test('a deployer can neither add nor upgrade machines', async () => {
    const as = 'SERAI_CONTEXT=$HOME/deployer';
    await site.run(`${as} $(serai context invite -deployer=default ci)`);
    for (const command of [add(), `serai machine upgrade ${options} m1`])
      assert.match(await site.run(`${as} ${command}`, 1), /denied/i);
  });

  test('an upgrade stops at an agent that does not start, and goes on after the fix', async () => {
    // As if they had been installed by hand. The package's script may not restart the second.
    for (const server of [m1, m2]) await server.ok('rm -r /var/cache/serai-packages');
    // Ubuntu's sudo since 25.10.
    await m2.ok('install -m 4755 /usr/bin/sudo-rs /usr/local/bin/sudo');
    const leader = await site.run('serai operator api /v1/status/leader </dev/null');
    const [first, second] = leader.includes('10.0.0.1:') ? [m2, m1] : [m1, m2];
    await first.ok(
      'mkdir -p /var/lib/serai/serai.hcl.d; echo "colour = 1" >/var/lib/serai/serai.hcl.d/typo.hcl',
    );
    await second.ok("printf '#!/bin/sh\\nexit 101' | install /dev/stdin /usr/sbin/policy-rc.d");
    await second.ok(installBrokenPackage);
    const agents = { second: await agentOf(second), m3: await agentOf(m3) };

    const failed = await site.run(`serai machine upgrade ${options}`, 1);
    assert.match(failed, /keeps crashing.*colour.*has stopped before .*--allow-downgrades/s);
    assert.equal(await agentOf(second), agents.second);
    await site.run(`serai operator snapshot inspect ${/snapshot to (\S+)/.exec(failed)?.[1]}`);

    await first.ok('rm /var/lib/serai/serai.hcl.d/typo.hcl');
    const upgraded = await site.run(`serai machine upgrade ${options} &
      while kill -0 $!; do ss -Htn state established dport 4646 | wc -l >>connections; sleep 1; done; wait $!`);
    assert.match(upgraded, /Up to date: m1, admin@m2, m3/);
    // A server accepts only 100 from one address.
    assert.ok(Number(await site.run('sort -n connections | tail -n 1')) < 10);
    assert.notEqual(await agentOf(second), agents.second);
    assert.equal(await agentOf(m3), agents.m3);
    assert.doesNotMatch(await site.run('serai var list'), /machine-upgrade/);
  });

  test('an upgrade whose new agent does not start goes back by itself', {
    skip: skipUnlessNightly(),
  }, async () => {
    // The package counts as another one, and the agent fails for as long as the previous one is kept.
    await m1.ok(`cd /var/cache/serai-packages; echo other >installed.sha256; rm -f previous.deb
      mkdir -p /etc/systemd/system/serai.service.d
      printf '[Service]\\nExecStartPre=/usr/bin/test ! -e %s/previous.deb\\n' $PWD >/etc/systemd/system/serai.service.d/fail.conf
      systemctl daemon-reload`);
    assert.match(
      await site.run(`serai machine upgrade ${options} m1`, 1),
      /m1 went back to Serai \S+, and is healthy/,
    );
    await m1.ok(
      'rm /etc/systemd/system/serai.service.d/fail.conf; systemctl daemon-reload; systemctl is-active serai',
    );
  });

  test('a removed server that returns is not ready, and can be reset and added again', {
    skip: skipUnlessNightly(),
  }, async () => {
    await m3.ok('ip link set eth0 down');
    await m1.until('serai node remove m3 || true', /is removed/);
    await m3.ok('ip link set eth0 up');
    await m1.until('busybox wget -O- http://10.0.0.3/.well-known/serai/ready 2>&1 || true', /503/);

    await m3.until('journalctl -u serai', /restarting and rejoining/);
    await m3.ok('serai reset -yes');
    assert.match(await site.run(add(), 2), /m3: joining/);
  });

  const asBob = 'export SERAI_CONTEXT=$HOME/bob;';

  test("a second administrator knows the machines, and changes a member's settings", async () => {
    await site.run(`invitation=$(serai context invite -management bob); ${asBob} $invitation`);
    const plan = await site.run(`${asBob} serai machine upgrade -dry-run ${options}`);
    assert.match(plan, /Inspecting m1, admin@m2, m3/);

    const change = `${asBob} serai machine add -ingress=false -raw-exec=false m1`;
    assert.match(await site.run(change, 1), /changes the settings of m1.*pass -yes/s);
    assert.match(await site.run(`${change} -yes`), /m1: restarting with -ingress=false -raw-exec=false/);
    assert.match(await site.run(`${asBob} serai machine list`), /m1 +server,client(,leader)? +ready/);
  });

  test('a removal that is killed goes on, moves the volume, and leaves neither data nor credentials', async () => {
    const nodeId = await m1.ok('cat /var/lib/serai/client/client-id');
    await m1.ok(
      'serai volume create -',
      `type = "host"\nname = "data"\nplugin_id = "mkdir"\nnode_id = "${nodeId.trim()}"`,
    );
    await m1.ok('cd /var/lib/serai/host_volumes/*-*/; echo volume-canary >rows');
    const token = (await m1.ok('cat ~/.config/serai/token')).trim();
    assert.match((await m1.shell('serai machine remove m1')).stderr, /would lose its access/);
    assert.match(await site.run(`${asBob} serai machine remove -ssh=m3 m1`, 1), /m3 is another machine/);

    // The node may be reset before it has set its copy of the moved volume aside.
    await site.killAt('Resetting m1', 'SERAI_CONTEXT=$HOME/bob serai machine remove m1');
    assert.match(
      await site.run(`${asBob} serai machine remove m1`),
      /Kept (old copies|host volume).*m1 is removed/s,
    );
    assert.match(
      await site.run(`${asBob} serai machine remove -delete-data m1`),
      /Deleted (old copies|host volume)/,
    );

    assert.equal(
      (
        await m1.shell(
          'find /var/lib/serai ~/.config/serai /run/serai-token-* ! -type d ! -name owner.json -size +0',
        )
      ).stdout,
      '',
    );
    assert.match(await site.run(`${asBob} serai var list -token=${token}`, 1), /403/);
    assert.doesNotMatch(await site.run('serai machine list'), /m1/);
    const moved = await Promise.all(
      [m2, m3].map((each) => each.shell('cat /var/lib/serai/host_volumes/*/rows')),
    );
    assert.equal(moved.map(({ stdout }) => stdout).join(''), 'volume-canary\n');
  });

  test('a dead server is replaced, and loses its keys when it comes back', {
    skip: skipUnlessNightly(),
  }, async () => {
    const m4 = await site.addServer(4);
    await m4.ok(installDockerCe);
    assert.match(await site.run(`${asBob} serai machine add -server ${options} m4`, 2), /m4: ready/);

    await m2.cutPower();
    const remove = `${asBob} serai machine remove -yes -sudo-password-file=password m2`;
    assert.match(await site.run(remove), /m2 is removed.*which is down.*keeps its keys/s);
    assert.doesNotMatch(await site.run(`${asBob} serai machine list`), /m2/);

    await site.boot(m2, 2);
    await m2.until('systemctl is-active ssh || true', /^active/);
    assert.match(await site.run(remove), /no longer a member/);
    // The audit log stays, with the key pair that has signed it.
    const keys = "find /var/lib/serai -name '*.pem' -o -name '*.key' | grep -v /serai/audit/";
    assert.equal((await m2.shell(keys)).stdout, '');
  });
});
