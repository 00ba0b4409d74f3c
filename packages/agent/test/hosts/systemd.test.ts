// SPDX-License-Identifier: MPL-2.0
// Boot and shutdown under Debian 13's systemd, in a container. The tests are steps on one machine, in order.

import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { skipUnlessNightly } from '../../src/testing/repetitions.ts';
import { codeBlocks, pages } from '../arch/pages.ts';
import { skipWithoutMachines } from '../e2e/machines/stage/machine.ts';
import { Container } from './container.ts';
import { buildPackages, debianImage } from './images.ts';

/** A task that logs its start and how it is stopped. It needs a second to stop, and then exits with 0. */
const task = (name: string, more = ''): string => `
    task "${name}" {
      driver       = "raw_exec"
      kill_signal  = "SIGUSR1"
      kill_timeout = "20s"
      config {
        command = "/bin/sh"
        args    = ["-c", "exec >>/srv/events; trap 'sleep 1; echo ${name} saved; exit 0' USR1; trap 'echo ${name} got TERM' TERM; echo ${name} started; while :; do sleep 9999 & wait; done"]
      }
      ${more}
    }`;

const secret = `template {
        destination = "secrets/password"
        data        = "{{ with nomadVar \\"nomad/jobs/db\\" }}{{ .password }}{{ end }}"
      }`;
const sidecar = 'lifecycle {\n hook = "prestart"\n sidecar = true\n }';
const poststop = 'lifecycle { hook = "poststop" }';
const once = 'restart { attempts = 0 }\n reschedule { attempts = 0 }';
const group = (body: string): string => `group "g" {\n update { min_healthy_time = "1s" }\n ${body}\n }`;
const jobs = [
  `job "db" {\n ${group(task('db', secret) + task('shipper', sidecar) + task('cleanup', poststop))}\n }`,
  `job "app" {\n depends_on = ["db"]\n ${group(task('app'))}\n }`,
  `job "export" {\n type = "batch"\n group "g" {\n ${once}\n ${task('export')}\n }\n }`,
];

describe('Debian 13 with systemd', { skip: skipWithoutMachines() }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-systemd-'));
  let host: Container;
  let packages: Awaited<ReturnType<typeof buildPackages>>;

  before(async () => {
    const state = join(directory, 'state');
    mkdirSync(state);
    const [image, built] = await Promise.all([
      debianImage('container'),
      buildPackages(join(directory, 'release')),
    ]);
    packages = built;
    host = new Container(image, state);
    await host.boot();
    await host.copy(packages.deb, 'serai.deb');
    await host.ok('dpkg --force-unsafe-io -i serai.deb');
  });
  after(async () => {
    await host?.cutPower();
    rmSync(directory, { recursive: true, force: true });
  });

  const untilStarted = (): Promise<string> => host.until('grep -c started /srv/events', /^4\n/);
  /** Reboots, and returns the events of the shutdown and of the start, without those of the batch job. */
  async function reboot(): Promise<{ stops: string[]; starts: string[] }> {
    await host.ok(': > /srv/events');
    await host.reboot();
    await untilStarted();
    const events = (await host.ok('cat /srv/events')).trim().split('\n');
    assert.ok(events.includes('export saved') && events.includes('export started'), events.join());
    const others = events.filter((line) => !line.startsWith('export'));
    return {
      stops: others.filter((line) => !line.endsWith('started')),
      starts: others.filter((line) => line.endsWith('started')),
    };
  }

  test('a first start that fails reports why and leaves no service', async () => {
    await host.ok('systemd-run --unit=squatter busybox httpd -f -p 4646');
    const { code, stderr } = await host.shell('serai up');
    assert.equal(code, 1);
    assert.match(stderr, /another process uses this address/);
    assert.equal(
      (await host.shell('systemctl is-enabled serai; systemctl is-active serai')).stdout,
      'disabled\ninactive\n',
    );
    await host.ok('systemctl stop squatter');
  });

  test('"serai up" runs the agent as a service, with the variables of its shell but no secret on disk', async () => {
    await host.ok('mkdir /var/lib/serai/serai.hcl.d');
    await host.ok('cat > /var/lib/serai/serai.hcl.d/meta.hcl', 'client {\n meta { rack = "r7" }\n }');
    const summary = await host.ok("NO_PROXY='a\"b' CONSUL_HTTP_TOKEN=hush UNRELATED=x serai up");
    assert.match(summary, /Starts at boot += yes, as serai\.service, but WITHOUT CONSUL_HTTP_TOKEN/);
    const environment = await host.ok('tr "\\0" "\\n" < /proc/$(systemctl show -P MainPID serai)/environ');
    assert.match(environment, /^NO_PROXY=a"b$/m);
    assert.match(environment, /^CONSUL_HTTP_TOKEN=hush$/m);
    assert.doesNotMatch(environment, /UNRELATED/);
    assert.equal((await host.shell('grep -rl hush /etc/serai /etc/systemd /var/lib/serai')).stdout, '');
    assert.match(await host.ok('serai node meta read'), /rack += r7/);
    assert.match(await host.ok('serai up'), /already running/);
    const withoutSudo = await host.shell('cd /; HOME=/tmp setpriv --reuid=nobody serai down');
    assert.equal(withoutSudo.code, 1);
    assert.match(withoutSudo.stderr, /run this command with sudo/);
  });

  test("a deployer's secrets are in memory, and its tasks outside the agent's unit", async () => {
    await host.ok('serai acl policy apply deployer -', 'namespace "default" { policy = "write" }');
    await host.ok("serai namespace apply -enabled-task-drivers='*,raw_exec' default");
    // The deployer's tasks run as an unprivileged account.
    await host.ok('install -m 666 /dev/null /srv/events');
    const token = await host.ok("serai acl token create -policy=deployer -t '{{.SecretID}}'");
    await host.ok('serai var put nomad/jobs/db password=correct-horse');
    for (const job of jobs) await host.ok(`NOMAD_TOKEN=${token.trim()} serai job run -detach -`, job);
    await untilStarted();
    assert.equal(await host.ok('stat -f -c %T /var/lib/serai/alloc/*/db/secrets/password'), 'tmpfs\n');
    const units = await host.ok(
      'for pid in $(pgrep -f ^serai-supervisor); do grep ^0:: /proc/$pid/cgroup; done | sort -u',
    );
    assert.equal(units, '0::/serai.slice/serai-tasks.service\n');
  });

  test('reinstalling the package restarts only the agent, and leaves nothing in its unit', async () => {
    const agent = await host.ok('systemctl show -P MainPID serai');
    await host.ok('dpkg --force-unsafe-io -i serai.deb; pkill -TERM -f ^serai-supervisor.[0-9a-f]{8}-');
    assert.notEqual(await host.ok('systemctl show -P MainPID serai'), agent);
    await host.until('serai job status db', /Status += running/);
    assert.doesNotMatch(await host.ok('journalctl -u serai'), /left-over|remains running/);
    assert.doesNotMatch(await host.ok('cat /srv/events'), /saved|TERM/);
    assert.notEqual((await host.shell('systemctl restart serai-tasks')).code, 0);
  });

  test("the hardening page's steps move the sealing key into a credential, which the boots below depend on", async () => {
    await host.ok('touch /run/reboot-required');
    const before = await host.ok('serai audit posture -fail=high');
    assert.match(before, /server-disk: .*KV values and the server's own keys.*opens all variables/);
    assert.match(before, /reboot-pending: .*updated packages/);

    const key = (await host.ok('cat /var/lib/serai/server/pki/sealing.key')).trim();
    const page = pages().find(({ path }) => path === 'docs/security/hardening.md');
    const steps = (page ? codeBlocks(page) : []).find(({ text }) => text.includes('systemd-creds'));
    // The container has no TPM.
    await host.ok(steps?.text.replace('host+tpm2', 'host') ?? 'false');

    await host.until('serai var get -item password nomad/jobs/db', /^correct-horse/);
    assert.match(await host.ok('serai audit posture -fail=high'), /server-disk: .*stay encrypted/);
    const places = '/etc /var/lib/serai /proc/$(systemctl show -P MainPID serai)/environ';
    assert.equal((await host.shell(`grep -rlF '${key}' ${places}`)).stdout, '');
  });

  test('a reboot stops tasks in order with their own signal, and starts them again without a command', async () => {
    const { stops, starts } = await reboot();
    assert.deepEqual(stops, ['app saved', 'db saved', 'shipper saved']);
    assert.deepEqual(starts, ['shipper started', 'db started', 'app started']);
    assert.equal(await host.ok('cat /var/lib/serai/alloc/*/db/secrets/password'), 'correct-horse');
    assert.doesNotMatch(await host.ok('serai audit posture -fail=high'), /reboot-pending/);
  });

  test('without an agent, tasks still get their own signal and time, and a batch task is not complete', async () => {
    await host.ok('serai down');
    const { stops } = await reboot();
    assert.deepEqual(stops.sort(), ['app saved', 'db saved', 'shipper saved']);
  });

  // In CI, the reboots above and power-cut.test.ts cover this.
  test('after a power cut, the tasks start again', { skip: skipUnlessNightly() }, async () => {
    await host.ok(': > /srv/events');
    await host.cutPower();
    await host.boot();
    await untilStarted();
  });

  test("the guide's unprivileged user and the packaged agent.hcl keep the same secured cluster", async () => {
    await host.ok('rm /etc/systemd/system/serai.service.d/sealing-key.conf; systemctl daemon-reload');
    await host.ok(`serai down -stop-tasks; rm -r /var/lib/serai/*; serai up -no-client; serai var put app/db password=hush
      sed -i '/^client {/,/^}/s/enabled\\( *\\)= true/enabled\\1= false/' /etc/serai/agent.hcl`);
    const page = pages().find(({ path }) => path === 'docs/guides/installing.md');
    const [serviceUser = 'false'] = (page ? codeBlocks(page) : []).flatMap(({ info, text }) =>
      info === 'sh' ? [text] : [],
    );
    const steps = [
      'serai down; systemctl enable --now serai',
      "sed -i 's/^#SERAI_ARGS/SERAI_ARGS/' /etc/serai/service.env; systemctl restart serai",
      serviceUser,
      "sed -i 's/^SERAI_ARGS/#&/' /etc/serai/service.env; systemctl stop serai; serai up",
    ];
    for (const step of steps) {
      await host.ok(step);
      await host.until('serai var get -item password app/db', /^hush/);
      const anonymous = await host.shell('NOMAD_TOKEN=anonymous serai var get -item password app/db');
      assert.match(anonymous.stderr, /403|denied|not found/i, step);
    }
    assert.equal(await host.ok('stat -c %U /proc/$(systemctl show -P MainPID serai)'), 'serai\n');
    await host.ok('rm /etc/systemd/system/serai.service.d/user.conf; serai down');
  });

  test('the service creates no new cluster in a deleted data directory', async () => {
    await host.ok('rm -r /var/lib/serai/*; systemctl daemon-reload; systemctl start serai');
    assert.equal((await host.shell('systemctl is-active serai; ls /var/lib/serai')).stdout, 'inactive\n');
  });

  test('an archive installs its own units, and a joined machine starts at boot too', async () => {
    await host.copy(packages.archive, 'serai.tar.gz');
    await host.ok(
      'dpkg --purge serai; tar xzf serai.tar.gz; mv serai-*/ /opt/serai; ln -s /opt/serai/serai /usr/local/bin',
    );
    const server = await host.ok(
      'serai up -data-dir=/tmp/server -no-client -http-port=5646 -rpc-port=5647 -serf-port=5648',
    );
    assert.match(server, /Starts at boot += NO: the data directory is temporary/);
    const token = /serai-1-\S+?(?=[@\s])/.exec(await host.ok('serai join-token create -role client'))?.[0];
    assert.match(
      await host.ok(`serai join -data-dir=/srv/node ${token}@10.77.0.1:5647`),
      /Starts at boot += yes/,
    );
    await host.ok('serai down -data-dir=/tmp/server');
    await host.reboot();
    await host.until(
      'cat /srv/node/serai.pid; systemctl is-active serai serai-tasks',
      /^\d+\n.*\nactive\nactive\n$/,
    );
  });

  test('a reset also ends the restarts of an agent that has crashed', async () => {
    await host.ok(`printf '[Service]\\nRestartSec=1h' >/etc/systemd/system/serai.service.d/late.conf
      systemctl daemon-reload; systemctl kill -s KILL --kill-whom=main serai`);
    await host.until('systemctl show -P SubState serai', /auto-restart/);
    await host.ok('serai reset -yes -data-dir=/srv/node');
    assert.match(await host.ok('systemctl show -P ActiveState serai'), /^(inactive|failed)/);
  });
});
