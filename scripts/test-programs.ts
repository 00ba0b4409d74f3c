// SPDX-License-Identifier: MPL-2.0
// Installs the external programs that tests need, where possible. Otherwise those tests are skipped.
// `npm run test:system` runs this script first. An argument selects one source, so that CI can use them side by side.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { bundleGoPrograms, goPins } from './package/go-programs.ts';
import { run } from './package/release.ts';

/** Programs that tests call, and the Debian package that has them. */
const programs: Readonly<Record<string, string>> = {
  cfssl: 'golang-cfssl',
  openssl: 'openssl',
  ip: 'iproute2',
  curl: 'curl',
  jq: 'jq',
  dig: 'bind9-dnsutils',
  etcd: 'etcd-server',
  etcdctl: 'etcd-client',
  prometheus: 'prometheus',
  serf: 'serf',
  socat: 'socat',
  bzip2: 'bzip2',
  xz: 'xz-utils',
  zstd: 'zstd',
  busybox: 'busybox-static',
  'qemu-aarch64-static': 'qemu-user-static',
  'x86_64-linux-gnu-gcc': process.arch === 'x64' ? 'gcc' : 'gcc-x86-64-linux-gnu',
  'aarch64-linux-gnu-gcc': 'gcc-aarch64-linux-gnu',
  dockerd: 'docker.io',
  'docker-registry': 'docker-registry',
  podman: 'podman',
  buildah: 'buildah',
  runc: 'runc',
  crun: 'crun',
  nft: 'nftables',
  iptables: 'iptables',
  'qemu-system-x86_64': 'qemu-system-x86',
  java: 'default-jre-headless',
  '/usr/bin/chromium-headless-shell': 'chromium-headless-shell',
  '/usr/lib/cni/bridge': 'containernetworking-plugins',
  conntrack: 'conntrack',
  ufw: 'ufw',
  debootstrap: 'debootstrap',
  'mkfs.ext4': 'e2fsprogs',
  ...(process.arch === 'x64' && { 'linux.uml': 'user-mode-linux' }),
  pebble: 'pebble',
  fish: 'fish',
  tcsh: 'tcsh',
  wg: 'wireguard-tools',
  'wireguard-go': 'wireguard-go',
  nginx: 'nginx',
  '/usr/sbin/haproxy': 'haproxy',
  '/usr/bin/gunicorn': 'gunicorn',
  pg_ctlcluster: 'postgresql',
  '/usr/share/postgresql/*/extension/pg_cron.control': 'postgresql-*-cron',
  '/usr/sbin/mariadbd': 'mariadb-server-core',
  'mariadb-dump': 'mariadb-client',
  aiosmtpd: 'python3-aiosmtpd',
  lego: 'lego',
  knotd: 'knot',
  '/usr/sbin/sshd': 'openssh-server',
  ssh: 'openssh-client',
  '/usr/bin/restic': 'restic',
  rclone: 'rclone',
  sqlite3: 'sqlite3',
  'redis-server': 'redis-server',
  '/usr/bin/pip3': 'python3-pip',
  // Only `npm run nightly` uses these.
  ...(process.env['SERAI_TEST_FULL'] === '1' && {
    strace: 'strace',
    faketime: 'faketime',
    '/usr/share/postgresql/*/extension/postgis.control': 'postgresql-postgis',
  }),
  ...(process.arch === 'x64' && process.env['SERAI_TEST_FULL'] === '1' && { wine: 'wine' }),
};

/**
 * The recommended packages that tests need, by the package that recommends them. The others are not installed: they would
 * triple the number of packages, with a desktop and media codecs.
 */
const recommended: Readonly<Record<string, readonly string[]>> = {
  'docker.io': ['apparmor', 'kmod'],
  podman: ['aardvark-dns', 'netavark', 'fuse-overlayfs', 'slirp4netns', 'uidmap'],
  gcc: ['libc6-dev'],
  'gcc-x86-64-linux-gnu': ['libc6-dev-amd64-cross'],
  'gcc-aarch64-linux-gnu': ['libc6-dev-arm64-cross'],
  'qemu-system-x86': ['qemu-utils'],
  'chromium-headless-shell': ['fonts-liberation'],
};

/** Real peers from conda-forge, in their last open-source versions. Tests find them with `peerProgram`. */
const peers: Readonly<Record<string, string>> = {
  vault: 'vault=v1.1.3',
  consul: 'consul=1.7.3',
  nomad: 'nomad=1.6.3',
  weed: 'seaweedfs=4.18',
  traefik: 'traefik=3.7.1',
  'docker-compose': 'docker-compose=5.5.1',
  'docker-buildx': 'docker-buildx=0.34.1',
  'oauth2-proxy': 'oauth2-proxy=7.15.1',
  actionlint: 'actionlint=1.7.12',
  // The nightly suite also needs the secrets engines of a current Vault, which it runs as a black box, and MySQL.
  ...(process.env['SERAI_TEST_FULL'] === '1' && {
    'current/vault': 'vault=2.0.1',
    mysqld: 'mysql-server=9.6.0 mysql-client=9.6.0',
  }),
};

/** Timeout of one apt-get command, in milliseconds. Generous: an interrupted dpkg blocks every later installation. */
const aptTimeoutMs = 1_800_000;

/** Debian starts the daemon of a package unless this file forbids it. */
const daemonRule = '/usr/sbin/policy-rc.d';

function withoutDaemons(): Disposable {
  try {
    writeFileSync(daemonRule, '#!/bin/sh\nexit 101\n', { mode: 0o755, flag: 'wx' });
    return { [Symbol.dispose]: () => rmSync(daemonRule, { force: true }) };
  } catch {
    // The machine already has its own policy file.
    return { [Symbol.dispose]: () => {} };
  }
}

const found = (name: string): boolean => spawnSync('sh', ['-c', `command -v ${name}`]).status === 0;

/** Asks on a terminal. Elsewhere, running the command is the consent. */
async function mayInstall(what: string): Promise<boolean> {
  if (!process.stdin.isTTY) return true;
  using terminal = createInterface({ input: process.stdin, output: process.stdout });
  const answer = await terminal.question(
    `The tests need ${what}\nInstall? Otherwise those tests are skipped. [y/N] `,
  );
  return /^y/i.test(answer.trim());
}

async function installPeers(directory: string): Promise<void> {
  const missing = Object.entries(peers).filter(
    ([name]) => !existsSync(join(directory, name, 'bin', basename(name))),
  );
  if (missing.length === 0 || !found('micromamba')) return;
  if (!(await mayInstall(`${missing.map(([name]) => name).join(', ')} from conda-forge, in ${directory}`)))
    return;
  for (const [name, version] of missing) {
    console.log(`\n# installing ${version}`);
    const channel = ['--override-channels', '-c', 'conda-forge'];
    const to = ['create', '-y', '-q', '-p', join(directory, name), ...channel, ...version.split(' ')];
    const { status } = spawnSync('micromamba', to, { stdio: 'ignore', timeout: 300_000 });
    if (status !== 0) console.log(`not installed: ${version}; the tests that need it are skipped`);
  }
}

/** Installs the Patroni of examples/postgres from PyPI. */
async function installPatroni(directory: string): Promise<void> {
  const requirements = join(import.meta.dirname, '../examples/postgres/requirements.txt');
  const version = readFileSync(requirements, 'utf8').trim().split('==')[1];
  if (existsSync(join(directory, `patroni-${version}.dist-info`)) || !found('/usr/bin/pip3')) return;
  if (!(await mayInstall(`Patroni ${version} from PyPI, in ${directory}`))) return;
  console.log(`\n# installing Patroni ${version}`);
  rmSync(directory, { recursive: true, force: true });
  const args = ['install', '--target', directory, '-r', requirements];
  const { status } = spawnSync('/usr/bin/pip3', args, { stdio: 'ignore', timeout: 300_000 });
  if (status !== 0) console.log('not installed: Patroni; the tests that need it are skipped');
}

/** Runs an installation whose failure only skips tests. */
function attempt(what: string, install: () => void): void {
  console.log(`\n# installing ${what}`);
  try {
    install();
  } catch (error) {
    console.log(`${(error as Error).message}\nnot installed: ${what}; the tests that need it are skipped`);
  }
}

/** Builds the etcd and restic of the packages, which takes two minutes on two cores if Go has nothing cached. */
async function buildShipped(directory: string): Promise<void> {
  const stamp = join(directory, 'pins');
  if ((existsSync(stamp) && readFileSync(stamp, 'utf8') === goPins()) || !found('go')) return;
  if (!(await mayInstall(`etcd and restic, built with Go, in ${directory}`))) return;
  rmSync(directory, { recursive: true, force: true });
  attempt("the packages' etcd and restic", () => {
    bundleGoPrograms(directory, process.arch === 'arm64' ? 'arm64' : 'x64');
    writeFileSync(stamp, goPins());
  });
}

async function fetchDocker(directory: string): Promise<void> {
  if (existsSync(join(directory, 'bin')) || process.getuid?.() !== 0 || !found('apt-get')) return;
  if (!(await mayInstall(`Debian 14's Docker, in ${directory}`))) return;
  attempt("Debian 14's Docker", () => run('bash', ['scripts/test/fetch-docker.sh', directory]));
}

/** Installs a package from npm's registry into a directory of its own. */
async function installFromNpm(directory: string, name: string, version: string): Promise<void> {
  const manifest = join(directory, 'node_modules', name, 'package.json');
  if (existsSync(manifest) && JSON.parse(readFileSync(manifest, 'utf8')).version === version) return;
  if (!(await mayInstall(`${name} ${version} from npm, in ${directory}`))) return;
  attempt(`${name} ${version}`, () =>
    run('npm', ['install', `--prefix=${directory}`, '--no-audit', `${name}@${version}`]),
  );
}

/**
 * Installs missing packages when run as root on Debian or Ubuntu. Elsewhere, the tests that need them are skipped with
 * a message.
 */
async function installPackages(): Promise<void> {
  const missing = Object.entries(programs).flatMap(([name, of]) =>
    found(name) ? [] : [of, ...(recommended[of] ?? [])],
  );
  if (missing.length === 0) return;
  if (process.getuid?.() !== 0 || !found('apt-get')) {
    console.log(`Some tests are skipped without root and these Debian packages: ${missing.join(' ')}`);
    return;
  }
  if (!(await mayInstall(`these system packages: ${missing.join(' ')}`))) return;
  console.log(`\n# installing ${missing.join(' ')}`);
  using _rule = withoutDaemons();
  const apt = (...args: readonly string[]): boolean =>
    spawnSync('apt-get', ['-q', '-o', 'Acquire::Retries=5', '--no-install-recommends', ...args], {
      stdio: 'ignore',
      timeout: aptTimeoutMs,
    }).status === 0;
  if (apt('install', '-y', ...missing)) return;
  apt('update');
  if (apt('install', '-y', ...missing)) return;
  // One unavailable package blocks the others, so they are installed one by one.
  const without = missing.filter((name) => !apt('install', '-y', name));
  if (without.length > 0)
    console.log(`not installed: ${without.join(' ')}; the tests that need it are skipped`);
}

const peersDirectory = join(import.meta.dirname, '../.cache/peers');
const uses = (source: 'apt' | 'conda' | 'go'): boolean => (process.argv[2] ?? source) === source;

if (uses('apt')) {
  await installPackages();
  await installPatroni(join(peersDirectory, 'patroni'));
  await fetchDocker(join(peersDirectory, 'docker'));
}
if (uses('conda')) {
  await installPeers(peersDirectory);
  await installFromNpm(join(peersDirectory, 'oldest-node'), `node-linux-${process.arch}`, '22.18.0');
  if (process.env['SERAI_TEST_FULL'] === '1')
    await installFromNpm(join(peersDirectory, 'npm'), 'npm', '12.2.3');
}
if (uses('go')) await buildShipped(join(peersDirectory, 'shipped'));
