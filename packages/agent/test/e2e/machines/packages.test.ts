// SPDX-License-Identifier: MPL-2.0
// Installs the packages from `npm run package` on clean machines without this checkout, and checks that they work. With
// SERAI_ALL_PACKAGES=1 (`npm run nightly`), tests all package types on a fresh Debian.

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import { run } from '../../../../../scripts/package/release.ts';
import { nodeFolder } from '../../../../../scripts/package/tree.ts';
import { skipUnlessNightly } from '../../../src/testing/repetitions.ts';
import { root } from '../stage/program.ts';
import { CleanRoot } from './stage/clean-root.ts';
import { skipWithoutMachines } from './stage/machine.ts';

const all = process.env['SERAI_ALL_PACKAGES'] === '1';
// In CI, hosts/systemd.test.ts installs the Debian package and the archive.
const skip =
  (!all && skipUnlessNightly()) ||
  skipWithoutMachines() ||
  (spawnSync('dpkg-deb', ['--version']).error ? 'needs dpkg-deb' : false);
const skipUnlessAll = skip || (!all && 'needs all package formats: set SERAI_ALL_PACKAGES=1');
const directory = mkdtempSync(join(tmpdir(), 'serai-packages-'));
const made = join(directory, 'made');
const debian = join(directory, 'debian');

/** A larger archive would take too long to download over a slow connection. etcd and restic add 30 MB. */
const maxArchiveBytes = all ? 90e6 : 60e6;

function makePackages(only: string, out: string, env = process.env): void {
  const args = [
    join(root, 'scripts/package.mjs'),
    `--arch=${process.arch}`,
    `--only=${only}`,
    `--out=${out}`,
  ];
  if (!all) args.push('--fast', '--no-go');
  execFileSync(process.execPath, args, { cwd: root, env, stdio: ['ignore', 'ignore', 'pipe'] });
}

const file = (pattern: RegExp): string => {
  const name = readdirSync(made).find((each) => pattern.test(each));
  assert.ok(name, `there is no ${pattern} in ${readdirSync(made).join(' ')}`);
  return join(made, name);
};

before(() => {
  if (skip !== false) return;
  if (all) execFileSync('apt-get', ['install', '-y', 'debootstrap', 'rpm'], { stdio: 'ignore' });
  makePackages(all ? 'archive,deb,rpm,image' : 'archive,deb', made);
  if (!all) return;
  // The mirror that this machine uses.
  const sources = execFileSync('apt-get', ['indextargets', '--format', '$(REPO_URI)'], { encoding: 'utf8' });
  const mirror = sources.split('\n').find((uri) => !uri.includes('security')) ?? '';
  execFileSync('debootstrap', ['--variant=minbase', 'bookworm', debian, mirror], { stdio: 'ignore' });
});
after(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));

async function machine(t: TestContext, lower: string): Promise<CleanRoot> {
  const clean = await CleanRoot.boot(lower);
  t.after(() => clean.off());
  // Otherwise every installation rebuilds the index of all manual pages, parses the lists of all available packages, and
  // scans all processes. The removals affect only the overlay.
  if (lower === '/')
    clean.ok('rm -rf /var/lib/man-db/auto-update /var/lib/apt/lists/*_* /etc/apt/apt.conf.d/99needrestart');
  // The packaged configuration needs an address to advertise.
  for (const line of ['link add eth0 type bridge', 'addr add 10.77.0.1/24 dev eth0', 'link set eth0 up'])
    clean.outside(['ip', ...line.split(' ')]);
  return clean;
}

const job = `cat > job.hcl <<'END'
job "proof" {
  group "g" {
    task "live" {
      driver = "raw_exec"
      config {
        command = "/bin/sleep"
        args    = ["86397"]
      }
      env {
        FROM_YAML = yamldecode("a: 1").a
      }
    }
  }
}
END
`;
const pidOfTask = `for p in /proc/[0-9]*; do
  tr '\\0' ' ' < $p/cmdline 2>/dev/null | grep -q '^/bin/sleep 86397 ' && echo "\${p#/proc/}"
done; true`;

/** Starts a secured cluster with one command, and runs a job. @returns the process of its task */
function runsJob(clean: CleanRoot, serai: string): string {
  clean.ok(`${serai} up -bind=127.0.0.1`);
  clean.ok(`${job}${serai} job run job.hcl`);
  const pid = clean.ok(pidOfTask).trim();
  assert.match(pid, /^\d+$/);
  return pid;
}

test('the Debian package installs, runs a job, upgrades without restarting its task, and uninstalls', {
  skip,
}, async (t) => {
  const clean = await machine(t, all ? debian : '/');
  clean.copy(file(/\.deb$/));
  // The installation must not affect the host's services.
  clean.ok(
    'rm -rf /run/systemd /etc/serai /var/lib/serai; apt-get install -y --no-install-recommends ./serai_*.deb',
  );
  assert.match(clean.ok('serai version'), /^Serai v[\d.]+\nSpeaks Nomad v1\.11\.3\n[\s\S]*Debian package/);
  assert.equal(
    clean.ok('stat -c "%a %U:%G %n" /etc/serai /etc/serai/agent.hcl /var/lib/serai'),
    '750 root:serai /etc/serai\n640 root:serai /etc/serai/agent.hcl\n711 root:root /var/lib/serai\n',
  );
  clean.ok('serai config validate /etc/serai/agent.hcl && id serai');
  const task = runsJob(clean, 'serai');
  const agent = clean.ok('head -n 1 /var/lib/serai/serai.pid');
  clean.ok('apt-get install -y --no-install-recommends --reinstall ./serai_*.deb');
  assert.equal(clean.ok(pidOfTask).trim(), task);
  assert.notEqual(clean.ok('head -n 1 /var/lib/serai/serai.pid'), agent, 'the new program runs');
  assert.match(clean.ok('serai job status proof'), /running/);
  clean.ok('apt-get remove -y serai');
  assert.equal(clean.ok(`${pidOfTask}; ls /usr/lib/serai /usr/bin/serai 2>/dev/null || true`), '');
});

test('the build names everything that it lacks, before it does anything', () => {
  const bin = join(directory, 'bin');
  const out = join(directory, 'unused');
  mkdirSync(bin);
  // Debian 12's version.
  writeFileSync(join(bin, 'go'), '#!/bin/sh\necho go version go1.19.8 linux/amd64\n', { mode: 0o755 });
  const args = [join(root, 'scripts/package.mjs'), '--only=deb,rpm', `--out=${out}`];
  const { status, stderr } = spawnSync(process.execPath, args, { env: { PATH: bin }, encoding: 'utf8' });
  assert.equal(status, 1);
  assert.match(stderr, /go 1\.19\.8 is too old: see https:/);
  assert.deepEqual(stderr.match(/\S+(?= is not installed: install)/g), ['git', 'tar', 'rpmbuild']);
  assert.ok(!readdirSync(directory).includes('unused'));
  const withoutGo = spawnSync(process.execPath, [...args, '--no-go'], {
    env: { PATH: bin },
    encoding: 'utf8',
  });
  assert.match(withoutGo.stderr, /git is not installed/);
  assert.doesNotMatch(withoutGo.stderr, /too old/);
});

const npm12 = join(root, '.cache/peers/npm/node_modules/.bin');
const withNpm12 = { ...process.env, PATH: `${npm12}:${dirname(process.execPath)}:${process.env['PATH']}` };
const skipWithoutNpm12 = skipUnlessNightly() || (!existsSync(npm12) && 'needs npm 12');

test('npm 12 fetches the Node of another architecture', { skip: skipWithoutNpm12 }, (t) => {
  t.mock.property(process, 'env', withNpm12);
  assert.match(run('npm', ['--version']), /^12\./);

  const work = mkdtempSync(join(directory, 'work-'));
  const node = nodeFolder({ work }, process.arch === 'x64' ? 'arm64' : 'x64');
  assert.ok(existsSync(join(node, 'bin/node')));
});

for (const npm of ['npm', 'npm 12'])
  for (const source of ['a Git URL', 'the npm package'])
    test(`${npm} installs ${source} without warnings, and with the pinned Node`, {
      skip: npm === 'npm' ? skipUnlessNightly() : skipWithoutNpm12,
    }, () => {
      const withNpm = npm === 'npm' ? process.env : withNpm12;
      const prefix = mkdtempSync(join(directory, 'npm-'));
      const out = join(prefix, 'release');
      if (source === 'the npm package') makePackages('npm', out, withNpm);
      const [from = `git+file://${root}`] = globSync(join(out, '*.tgz'));
      const args = ['install', '--global', '--loglevel=warn', `--prefix=${prefix}`, from];
      if (npm === 'npm 12' && source === 'a Git URL') args.push('--allow-git=root');
      const { status, stderr } = spawnSync('npm', args, { cwd: prefix, env: withNpm, encoding: 'utf8' });
      assert.equal(status, 0, stderr);
      // Recent versions of npm mention that the package is built by a script, and the user's own unknown settings.
      assert.doesNotMatch(stderr, /npm warn (?!install-scripts|Unknown \w+ config)/i);
      const launcher = join(prefix, 'lib/node_modules/serai/serai');
      const env = { PATH: '/nonexistent' };
      assert.match(
        execFileSync(launcher, ['version'], { env, encoding: 'utf8' }),
        /Installed as npm package/,
      );
    });

test('--out never empties a directory with other files', () => {
  const out = join(directory, 'foreign');
  mkdirSync(out);
  for (const name of ['notes.txt', 'SHA256SUMS']) writeFileSync(join(out, name), '');
  assert.throws(() => makePackages('archive', out), /contains notes\.txt/);
  assert.deepEqual(readdirSync(out).sort(), ['SHA256SUMS', 'notes.txt']);
});

test('the archive runs from any directory, and so does a package that dpkg has only unpacked', {
  skip,
}, async (t) => {
  assert.ok(statSync(file(/\.tar\.gz$/)).size < maxArchiveBytes);
  const clean = await machine(t, all ? debian : '/');
  clean.copy(file(/\.tar\.gz$/));
  clean.copy(file(/\.deb$/));
  clean.ok('rm -rf /run/systemd /etc/serai /var/lib/serai; tar xzf serai-*.tar.gz && mv serai-*/ /opt/serai');
  runsJob(clean, '/opt/serai/serai');
  assert.match(clean.ok('/opt/serai/serai version'), /Installed as archive in \/opt\/serai/);
  clean.ok('/opt/serai/serai down -stop-tasks');
  // Simulates an interrupted upgrade.
  clean.ok('dpkg --unpack ./serai_*.deb && serai up && serai down');
  clean.ok('dpkg-deb -c ./serai_*.deb | grep usr/share/doc/serai/docs/guides/getting-started.md');
});

test('a machine that cannot run the bundled Node reports why and how to fix it', {
  skip,
}, async (t) => {
  const busybox = ['/bin/busybox', '/usr/bin/busybox'].find(
    (path) => spawnSync('sh', ['-c', `ldd ${path} 2>&1 | grep -q 'not a dynamic'`]).status === 0,
  );
  if (busybox === undefined) return t.skip('needs busybox-static');
  // No glibc, as on Alpine.
  const other = join(directory, 'other');
  mkdirSync(join(other, 'bin'), { recursive: true });
  execFileSync('cp', [busybox, join(other, 'bin/busybox')]);
  for (const tool of execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n'))
    if (tool !== 'busybox') symlinkSync('busybox', join(other, 'bin', tool));
  const clean = await machine(t, other);
  clean.copy(file(/\.tar\.gz$/));
  const { code, stderr } = clean.shell('tar xzf serai-*.tar.gz && serai-*/serai version');
  assert.equal(code, 1);
  assert.match(stderr, /needs glibc 2\.28[\s\S]*no Node found: install Node 22\.18 or later/);
  return undefined;
});

test('builds are reproducible and include checksums and an SBOM', { skip: skipUnlessAll }, () => {
  const again = join(directory, 'again');
  makePackages('archive,deb,rpm,image', again);
  assert.equal(
    readFileSync(join(again, 'SHA256SUMS'), 'utf8'),
    readFileSync(join(made, 'SHA256SUMS'), 'utf8'),
  );
  execFileSync('sha256sum', ['--check', '--quiet', 'SHA256SUMS'], { cwd: made });
  const { packages } = JSON.parse(readFileSync(file(/spdx\.json$/), 'utf8'));
  assert.ok(packages.length > 30 && packages.every((part: object) => 'licenseDeclared' in part));
});

test('the rpm package installs and runs', { skip: skipUnlessAll }, async (t) => {
  const clean = await machine(t, debian);
  clean.outside(['rpm', '--root=/mnt/root', '--nodeps', '--install', file(/\.rpm$/)]);
  assert.match(clean.ok('serai version && id serai'), /rpm package/);
  runsJob(clean, 'serai');
});

test('the image contains a root file system that runs a server and backs it up', {
  skip: skipUnlessAll,
}, async (t) => {
  const image = join(directory, 'image');
  const lower = join(directory, 'image-root');
  for (const folder of [image, lower]) mkdirSync(folder);
  execFileSync('tar', ['xf', file(/-image-.*\.tar$/), '-C', image]);
  const [{ Layers: layers, RepoTags: tags }] = JSON.parse(readFileSync(join(image, 'manifest.json'), 'utf8'));
  for (const layer of layers) execFileSync('tar', ['xzf', join(image, layer), '-C', lower]);
  const clean = await machine(t, lower);
  clean.ok('/usr/bin/serai up -no-client -bind=127.0.0.1 && /usr/bin/serai server members');
  clean.ok('mkdir /tmp/backups && serai backup setup /tmp/backups && serai backup verify && ssh -V');
  assert.ok(Number(clean.ok('grep -c BEGIN /etc/ssl/certs/ca-certificates.crt')) > 100);

  const [{ annotations }] = JSON.parse(readFileSync(join(image, 'index.json'), 'utf8')).manifests;
  assert.equal(annotations['io.containerd.image.name'], `docker.io/library/${tags[0]}`);
});
