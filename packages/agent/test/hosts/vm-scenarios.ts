// SPDX-License-Identifier: MPL-2.0
// `npm run scenario vm`: the package on Debian 13 with its own kernel, Docker and ufw. The tests are steps on one machine.
// `-- --test-name-pattern=WireGuard` selects steps. With SERAI_VM_KEEP=1, the machine then stays up until Ctrl-C.

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { eventually } from '../e2e/stage/program.ts';
import { buildShippedPackage, debianImage } from './images.ts';
import { Vm, vmAddress } from './vm.ts';
import { checkOutboundRules, checkPublishedPorts } from './vm-firewall.ts';
import { VmProject } from './vm-project.ts';
import { checkMemoryLimit, checkReboot, checkRelease, checkRestore } from './vm-project-checks.ts';
import { checkTunnel, enforceWgProfile } from './vm-tunnel.ts';

const volume = `type = "host"
name = "shop-db"
plugin_id = "mkdir"
parameters = { uid = "65534" }
capability {
  access_mode = "single-node-single-writer"
  attachment_mode = "file-system"
}`;

/** A group with one task that runs a shell script. */
const group = (name: string, driver: 'docker' | 'exec', script: string, more = ''): string => `
  group "${name}" {
    # Under emulation, Docker can miss the timeout of a start.
    restart { attempts = 3 }
    reschedule { attempts = 0 }
    task "${name}" {
      driver = "${driver}"
      config {
        ${driver === 'docker' ? 'image = "busybox:1"' : ''}
        command = "/bin/sh"
        args    = ["-c", "${script}"]
      }
      ${more}
    }
  }`;
const batch = (name: string, ...groups: string[]): string =>
  `job "${name}" {\n type = "batch"\n${groups.join('')}\n}`;

/** Returns a function that does `work` for the first step that needs it. */
function shared(work: () => Promise<void>): () => Promise<void> {
  let done: Promise<void> | undefined;
  return () => {
    done ??= work();
    return done;
  };
}

describe('Debian 13 in a virtual machine', () => {
  const directory = mkdtempSync(join(tmpdir(), 'serai-vm-'));
  const password = randomBytes(16).toString('hex');
  let vm: Vm;
  let deployer = '';
  let summary = '';
  let visits = 0;

  before(async () => {
    const [image, deb] = await Promise.all([
      debianImage('vm'),
      buildShippedPackage(join(directory, 'release')),
    ]);
    vm = await Vm.create(image, directory);
    await vm.boot();
    await vm.copy(deb, 'serai.deb');
    await vm.ok(`dpkg -i serai.deb; ufw allow 22/tcp; ufw allow 443,8080/tcp; ufw --force enable
      mkdir -p image/bin; cp /bin/busybox image/bin; chroot image /bin/busybox --install -s /bin
      tar -C image -c . | docker import - busybox:1`);
    await enforceWgProfile(vm);
    summary = await vm.ok('serai up -ingress');
    const policy = 'namespace "default" { policy = "write" }\nhost_volume "shop-db" { policy = "write" }';
    await vm.ok('serai acl policy apply deployer -', policy);
    deployer = (await vm.ok("serai acl token create -policy=deployer -t '{{.SecretID}}'")).trim();
  });
  after(async () => {
    if (vm && process.env['SERAI_VM_KEEP'] === '1') {
      console.log(`The machine stays up until Ctrl-C: ${vm.shellCommand('').join(' ')}`);
      await once(process, 'SIGINT');
    }
    await vm?.remove();
    rmSync(directory, { recursive: true, force: true });
  });

  const deploy = (job: string): Promise<string> =>
    vm.ok(`NOMAD_TOKEN=${deployer} serai job run -detach -`, job);
  const allocs = (job: string, fields: string): string => `serai job allocs -json ${job} | jq -r '${fields}'`;

  /** Waits for a visit from outside, and checks that no earlier one is lost. */
  async function visit(): Promise<void> {
    const site = ['--insecure', '--max-time', '100', '--resolve', `shop.example.com:443:${vmAddress}`];
    const count = await eventually('the site responds', vm.timeoutMs, async () => {
      const { stdout, stderr } = await vm.fromOutside('curl', '-sS', ...site, 'https://shop.example.com/');
      return Number(/^visit (\d+)\n$/.exec(stdout)?.[1] ?? assert.fail(stdout + stderr));
    });
    assert.ok(count > visits, `${count} rows after ${visits}`);
    visits = count;
  }

  test("tasks reach a second machine through the kernel's WireGuard, under AppArmor and ufw", async () => {
    assert.doesNotMatch(summary, /^Tunnel/m);
    await checkTunnel(vm, { directory, summary, deploy });
  });

  test('published ports obey ufw, also after a reload', () => checkPublishedPorts(vm, deploy));

  test("a tenant's tasks reach a private address only once it is granted", () =>
    checkOutboundRules(vm, directory));

  const setUpBackups = shared(async () => {
    await vm.ok('mkdir /srv/backups; serai backup setup /srv/backups');
  });

  test("backups use the package's restic, not an older one on the PATH", async () => {
    assert.doesNotMatch(summary, /restic/);
    await vm.ok(`printf '#!/bin/sh\\necho restic 0.12.1\\n' >/usr/local/bin/restic
      chmod +x /usr/local/bin/restic`);
    await setUpBackups();
    await vm.until("find /srv/backups -path '*/snapshots/*'", /[0-9a-f]{64}/);
    assert.match(
      await vm.ok('cat /usr/lib/serai/restic/THIRD-PARTY.txt'),
      /restic\/restic v[\d.]+\s+BSD 2-Clause/,
    );
  });

  const startShop = shared(async () => {
    await vm.ok('serai var put nomad/jobs/shop password=-', password);
    await vm.ok('serai volume create -', volume);
    await deploy(readFileSync(join(import.meta.dirname, 'shop.nomad.hcl'), 'utf8'));
    await visit();
  });

  test('"serai up -ingress" serves an app with PostgreSQL behind ufw', async (t) => {
    t.diagnostic(summary);
    assert.match(summary, /Starts at boot += yes/);
    await startShop();
    const direct = await vm.fromOutside('curl', '--max-time', '5', `http://${vmAddress}:5432/`);
    assert.equal(direct.code, 28, 'ufw drops what the operator has not allowed');
  });

  const log = 'cat /var/lib/serai/alloc/*/alloc/data/log';
  const startShopAndExport = shared(async () => {
    await startShop();
    const script =
      "exec >>/alloc/data/log; trap 'sleep 12; echo saved; exit 0' INT; [ $PASSWORD ] && echo started; sleep 9999 & wait";
    const more = `kill_signal = "SIGINT"
      kill_timeout = "30s"
      template {
        destination = "secrets/env"
        env         = true
        data        = "PASSWORD={{ with nomadVar \\"nomad/jobs/export\\" }}{{ .password }}{{ end }}"
      }`;
    await vm.ok('serai var put nomad/jobs/export password=-', password);
    await deploy(batch('export', group('export', 'docker', script, more)));
    await vm.until(log, /^started\n$/);
  });

  test('a reboot shuts PostgreSQL and a container down cleanly, and everything returns', async () => {
    await startShopAndExport();
    await visit();
    await vm.reboot();
    await visit();
    const postgres = await vm.ok('cat /var/lib/serai/alloc/*/alloc/logs/postgres.stderr.*');
    assert.match(
      postgres,
      /received fast shutdown request[\s\S]*database system is shut down[\s\S]*was shut down at/,
    );
    await vm.until(log, /^started\nsaved\nstarted\n$/);
  });

  test('after a power cut, the site returns with every committed row', async () => {
    await startShopAndExport();
    await visit();
    await vm.cutPower();
    await vm.boot();
    await visit();
    await vm.until(log, /started\n$/);
    await vm.until(allocs('export', '.[].ClientStatus'), /^running\n$/);
  });

  test('the password is nowhere on the disk', async () => {
    await startShopAndExport();
    await vm.ok('echo canary-of-the-search > canary; sync');
    const disk = readFileSync(vm.disk);
    assert.ok(disk.includes('canary-of-the-search'));
    assert.ok(!disk.includes(password));
  });

  test('the site works after ufw is reloaded', async () => {
    await startShop();
    await vm.ok('ufw reload');
    await visit();
  });

  describe('a Compose project', () => {
    let project: VmProject;

    before(async () => {
      await setUpBackups();
      project = new VmProject(vm);
      await project.prepare();
      await project.release('one');
      await project.write();
    });
    after(() => project.serai('compose down'));

    test('a release replaces only the changed service, and no write fails', () => checkRelease(project));
    test('the kernel enforces mem_limit, also after a reload of systemd', () =>
      checkMemoryLimit(vm, project));
    test('a backup freezes PostgreSQL, and a restore returns its rows', () => checkRestore(vm, project));
    test('after a reboot, it returns with its version, limit and rows', () => checkReboot(vm, project));
  });

  const makeRoom = shared(async () => {
    // The emulated CPU has little time to spare, so tasks get only what the agent and Docker leave.
    await vm.ok(
      'serai job stop -detach shop || true; systemctl set-property --runtime serai.slice CPUWeight=5',
    );
  });

  test('both drivers enforce memory limits', async () => {
    await makeRoom();
    const hungry = 'exec /bin/busybox dd if=/dev/zero of=/dev/null bs=200M count=1';
    const limit = 'resources { memory = 32 }';
    await deploy(batch('hungry', group('a', 'docker', hungry, limit), group('b', 'exec', hungry, limit)));
    const killed = '[.[].TaskStates[]? | select(any(.Events[]; .Details.oom_killed == "true"))] | length';
    await vm.until(allocs('hungry', killed), /^2\n/);
    await vm.ok('serai job stop -detach -purge hungry');
  });

  test('CPU shares hold across drivers and a reload of systemd, and statistics show them', async () => {
    await makeRoom();
    const busy = 'while :; do :; done';
    const shares = (cpu: number): string => `resources {\n cpu = ${cpu}\n memory = 32\n }`;
    await deploy(
      batch('busy', group('large', 'docker', busy, shares(700)), group('small', 'exec', busy, shares(100))),
    );
    await vm.until(allocs('busy', '[.[].ClientStatus] | join(" ")'), /^running running\n/);
    const measure = `systemctl daemon-reload; pids=$(pgrep -f '^/bin/sh -c while :; do :; done$')
      ticks() { for p in $pids; do echo $(grep -c docker /proc/$p/cgroup) $(cut -d' ' -f14 /proc/$p/stat); done | sort -n | cut -d' ' -f2; }
      ticks; sleep 30; ticks`;
    const [small0 = 0, large0 = 0, small = 0, large = 0] = (await vm.ok(measure))
      .trim()
      .split('\n')
      .map(Number);
    const ratio = (large - large0) / (small - small0);
    assert.ok(ratio > 4 && ratio < 10, `the tasks got CPU time in a ratio of ${ratio} to 1`);
    for (const id of (await vm.ok(allocs('busy', '.[].ID'))).trim().split('\n')) {
      const used = '.ResourceUsage | .MemoryStats.Usage > 0 and .CpuStats.Percent > 0';
      await vm.until(`serai operator api /v1/client/allocation/${id}/stats | jq '${used}'`, /true/);
    }
    await vm.ok('serai job stop -detach -purge busy');
  });
});
