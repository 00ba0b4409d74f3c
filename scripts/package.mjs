// SPDX-License-Identifier: MPL-2.0
// `npm run package`: chooses the packages, reports everything that their build lacks, and starts it.
// It must get as far as that report in a fresh clone and on Node 12, so it uses no dependency and no newer syntax.

import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import util from 'node:util';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const isLinux = process.platform === 'linux';
/** The Node that runs the build. npm installs the pinned one only on Linux. */
const node = isLinux ? join(root, `node_modules/node-linux-${process.arch}/bin/node`) : process.execPath;
const kinds = ['npm', 'cli', 'archive', 'deb', 'rpm', 'image'];
const archs = ['x64', 'arm64'];

const usage = `Usage: npm run package [-- options]

Builds the package for this machine and the CLI's in release/. The same sources give the same bytes.

  --all            every kind for every architecture
  --only KINDS     any of ${kinds.join()}
  --arch ARCHS     any of ${archs.join()}
  --out DIRECTORY  new, empty, or containing only an earlier release
  --fast           compress less, for tests
  --no-go          leave out etcd and restic, for tests
  --use-dist       take dist/ as it is instead of bundling again, for tests`;

function stop(message) {
  console.error(`package: ${message}`);
  process.exit(1);
}

function readOptions() {
  // A Node without it is reported as too old.
  if (!util.parseArgs) return {};
  const flag = { type: 'boolean' };
  const text = { type: 'string' };
  const forTests = { fast: flag, 'no-go': flag, 'use-dist': flag };
  const options = { all: flag, only: text, arch: text, out: text, help: flag, ...forTests };
  try {
    return util.parseArgs({ options }).values;
  } catch (error) {
    return stop(`${error.message}\n\n${usage}`);
  }
}

function chosen(text, known) {
  const wrong = text.split(',').filter((word) => !known.includes(word));
  if (wrong.length > 0) stop(`unknown: ${wrong.join(', ')}; there are ${known.join(', ')}`);
  return known.filter((word) => text.split(',').includes(word));
}

function ownKind() {
  if (!isLinux) return 'deb';
  const release = existsSync('/etc/os-release') ? readFileSync('/etc/os-release', 'utf8') : '';
  if (/^ID(_LIKE)?=.*(debian|ubuntu)/m.test(release)) return 'deb';
  return /^ID(_LIKE)?=.*(fedora|rhel|suse)/m.test(release) ? 'rpm' : 'archive';
}

function planOf(options) {
  const wanted = chosen(options.only || (options.all ? kinds.join() : `cli,${ownKind()}`), kinds);
  return {
    kinds: wanted,
    archs: chosen(options.arch || (options.all ? archs.join() : process.arch), archs),
    out: resolve(options.out || join(root, 'release')),
    hasGoPrograms: !options['no-go'] && wanted.some((kind) => kind !== 'npm' && kind !== 'cli'),
    gzipLevel: options.fast ? 1 : 6,
    usesDist: Boolean(options['use-dist']),
  };
}

/** Returns the programs that a plan needs. Go downloads the pinned toolchain itself since 1.21. */
function needsOf(plan) {
  const has = (kind) => plan.kinds.includes(kind);
  return [
    { name: 'node', oldest: isLinux ? '18.19' : '22.18', fix: 'see https://nodejs.org/en/download' },
    plan.hasGoPrograms && { name: 'go', oldest: '1.21', fix: 'see https://go.dev/doc/install' },
    ...['git', 'tar'].map((name) => ({ name, fix: `install the package ${name}` })),
    has('image') && { name: 'dpkg-deb', fix: 'install the package dpkg' },
    has('rpm') && { name: 'rpmbuild', fix: 'install the package rpm-build (on Debian and Ubuntu: rpm)' },
    has('image') && { name: 'apt-get', fix: 'build the image on Debian 12' },
  ].filter(Boolean);
}

const titleOf = ({ name, oldest }) => (oldest ? `${name} ${oldest} or later` : name);

function problemsOf({ name, oldest, fix }) {
  const program = name === 'node' ? process.execPath : name;
  const { error, stdout } = spawnSync(program, [name === 'go' ? 'version' : '--version'], {
    encoding: 'utf8',
  });
  if (error) return [`${name} is not installed: ${fix}`];
  const [version] = /\d+(\.\d+)+/.exec(stdout) || ['0'];
  const isOld = oldest && version.localeCompare(oldest, 'en', { numeric: true }) < 0;
  return isOld ? [`${name} ${version} is too old: ${fix}`] : [];
}

/** Whether node_modules has the versions of the lockfile, which a `git pull` may have changed. */
function hasDependencies() {
  const read = (path) => JSON.parse(readFileSync(join(root, path), 'utf8'));
  return Object.entries(read('package-lock.json').packages).every(([path, { version, optional, link }]) => {
    if (link || !path.includes('node_modules/')) return true;
    const file = join(path, 'package.json');
    return existsSync(join(root, file)) ? read(file).version === version : optional;
  });
}

function run(program, args) {
  const { status, error } = spawnSync(program, args, { cwd: root, stdio: 'inherit' });
  if (error) stop(error.message);
  if (status !== 0) process.exit(1);
}

/** Without a registry, `npm ci` retries in silence for many minutes. An HTTP error shows that there is one. */
function installDependencies() {
  console.log('Installing the dependencies with "npm ci".');
  const options = { cwd: root, encoding: 'utf8' };
  const ping = spawnSync(
    'npm',
    ['ping', '--fetch-retries=0', '--fetch-timeout=15000', '--loglevel=notice'],
    options,
  );
  const isOffline = ping.status !== 0 && !/code E\d{3}\b/.test(ping.stderr);
  const [, registry = 'of npm'] = /PING (\S+)/.exec(ping.stderr) || [];
  if (isOffline)
    console.error(`package: the registry ${registry} is unreachable: trying with npm's cache only`);
  const args = ['ci', '--include=dev', '--include=optional', '--no-audit', '--no-fund', '--loglevel=error'];
  run('npm', isOffline ? [...args, '--offline'] : args);
}

function main(options) {
  if (!isLinux && process.platform !== 'darwin') stop('packages are built on Linux or macOS');
  const plan = planOf(options);
  if (!isLinux && plan.kinds.some((kind) => kind === 'rpm' || kind === 'image'))
    stop('the rpm package and the image are built on Linux: choose other kinds with --only');
  const needs = needsOf(plan);
  console.log(`Building ${plan.kinds.join(', ')} for ${plan.archs.join(', ')}.`);
  console.log(`This needs ${needs.map(titleOf).join(', ')}, and internet access.`);
  const problems = needs.flatMap(problemsOf);
  if (problems.length > 0) stop(['nothing was built, because', ...problems].join('\n  '));
  if (!hasDependencies() || !existsSync(node)) installDependencies();
  if (plan.hasGoPrograms)
    console.log('The first build compiles etcd and restic, which takes several minutes.');
  run(node, ['scripts/package/build.ts', JSON.stringify(plan)]);
}

const options = readOptions();
if (options.help) console.log(usage);
else main(options);
