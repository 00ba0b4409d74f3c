// SPDX-License-Identifier: MPL-2.0
// The installed files: one directory with Serai and its Node, and the additional files of system packages.

import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { unitFiles } from '../../packages/agent/src/bootstrap/service/units.ts';
import { bundleGoPrograms } from './go-programs.ts';
import { type Arch, manifest, type Release, root, run } from './release.ts';

const files = join(root, 'scripts/package/files');

export const packageFile = (name: string): string => readFileSync(join(files, name), 'utf8');

/** Returns the directory of the pinned Node for an architecture, from this checkout or else from the registry. */
export function nodeFolder({ work }: Pick<Release, 'work'>, arch: Arch): string {
  const name = `node-linux-${arch}`;
  const installed = join(root, 'node_modules', name);
  if (existsSync(join(installed, 'bin/node'))) return installed;
  const version = manifest().optionalDependencies[name] ?? '';
  const kept = join(dirname(work), `${name}-${version}`);
  if (existsSync(kept)) return kept;
  run('npm', ['pack', `${name}@${version}`, `--pack-destination=${work}`]);
  const filename = `${name}-${version}.tgz`;
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8'));
  const wanted = lock.packages[`node_modules/${name}`].integrity;
  const found = `sha512-${createHash('sha512')
    .update(readFileSync(join(work, filename)))
    .digest('base64')}`;
  if (found !== wanted) throw new Error(`${filename} is not what the lockfile names: ${found}`);
  const fresh = join(work, name);
  mkdirSync(fresh);
  run('tar', ['xzf', join(work, filename), '--strip-components=1', '-C', fresh]);
  renameSync(fresh, kept);
  return kept;
}

/** Writes `<to>/serai`, `dist/` and `node_modules/` in the layout that `base/fs/install-paths.ts` expects. */
export function programTree(release: Release, of: { to: string; arch: Arch; installed: string }): void {
  const { to, arch, installed } = of;
  const node = nodeFolder(release, arch);
  const nodeTo = join(to, 'node_modules', `node-linux-${arch}`);
  mkdirSync(join(nodeTo, 'bin'), { recursive: true });
  linkOrCopy(join(node, 'bin/node'), join(nodeTo, 'bin/node'));
  cpSync(join(node, 'LICENSE'), join(nodeTo, 'LICENSE'));
  for (const name of ['serai', 'LICENSE']) cpSync(join(root, name), join(to, name));
  cpSync(join(release.work, 'bundle'), join(to, 'dist'), { recursive: true });
  if (release.hasGoPrograms) bundleGoPrograms(to, arch);
  const other = arch === 'x64' ? 'arm64' : 'x64';
  const prebuilt = join(to, 'dist/native/prebuilt');
  for (const name of readdirSync(prebuilt))
    if (name.replace(/\.node$/, '').endsWith(`-${other}`)) rmSync(join(prebuilt, name));
  const build = JSON.parse(readFileSync(join(to, 'dist/build.json'), 'utf8'));
  writeFileSync(join(to, 'dist/build.json'), JSON.stringify({ ...build, installed }));
}

/** Copies the manual and the examples into a directory, in the repository's layout so that their links work. */
export function copyManual(to: string): void {
  const paths = globSync('{*.md,examples,docs/*}', { cwd: root, exclude: ['docs/site'] });
  // People deploy the examples from their clone, so untracked files there, such as .env, may hold secrets.
  const isClone = existsSync(join(root, '.git'));
  const shipped = isClone ? run('git', ['ls-files', '-z', '--', ...paths]).split('\0') : paths;
  for (const path of shipped)
    if (path !== '' && existsSync(join(root, path)))
      cpSync(join(root, path), join(to, path), { recursive: true });
}

function linkOrCopy(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch {
    cpSync(from, to);
  }
}

/** Writes all files of a system package under `to`. */
export function systemTree(release: Release, of: { to: string; arch: Arch; installed: string }): void {
  const { to } = of;
  const put = (path: string, text: string | Uint8Array, mode = 0o644): void => {
    mkdirSync(dirname(join(to, path)), { recursive: true });
    writeFileSync(join(to, path), text);
    chmodSync(join(to, path), mode);
  };
  programTree(release, { ...of, to: join(to, 'usr/lib/serai') });
  mkdirSync(join(to, 'usr/bin'), { recursive: true });
  symlinkSync('../lib/serai/serai', join(to, 'usr/bin/serai'));
  for (const [name, text] of Object.entries(unitFiles('/usr/bin/serai')))
    put(`usr/lib/systemd/system/${name}`, text);
  put('etc/needrestart/conf.d/serai.conf', packageFile('needrestart.conf'));
  put('etc/serai/service.env', packageFile('service.env'), 0o640);
  put('etc/serai/agent.hcl', readFileSync(join(root, 'examples/agent/single.hcl'), 'utf8'), 0o640);
  chmodSync(join(to, 'etc/serai'), 0o750);
  mkdirSync(join(to, 'var/lib/serai'), { recursive: true });
  chmodSync(join(to, 'var/lib/serai'), 0o711);
  const says = (...args: string[]): string => run(join(root, 'serai'), args, { env: { NO_COLOR: '1' } });
  put('usr/share/man/man1/serai.1.gz', gzipSync(manPage(release, says('help')), { level: 9 }));
  put('usr/share/bash-completion/completions/serai', says('completion', 'bash'));
  put('usr/share/zsh/site-functions/_serai', `#compdef serai\n${says('completion', 'zsh')}`);
  put('usr/share/fish/vendor_completions.d/serai.fish', says('completion', 'fish'));
  copyManual(join(to, 'usr/share/doc/serai'));
  put(
    'usr/share/doc/serai/copyright',
    `${readFileSync(join(root, 'LICENSE'), 'utf8')}
The program holds parts of others: /usr/lib/serai/dist/THIRD-PARTY.txt,
/usr/lib/serai/etcd/*/THIRD-PARTY.txt, /usr/lib/serai/restic/THIRD-PARTY.txt
and the LICENSE beside the Node in /usr/lib/serai/node_modules.
`,
  );
}

function manPage({ version, epoch }: Release, help: string): string {
  const day = new Date(epoch * 1000).toISOString().slice(0, 10);
  const text = (lines: string): string =>
    lines
      .replaceAll('\\', '\\e')
      .replaceAll('-', '\\-')
      .replace(/^([.'])/gm, '\\&$1');
  return `.TH SERAI 1 ${day} "Serai ${version}" "User commands"
.SH NAME
serai \\- run programs on one machine or many
.SH SYNOPSIS
.B serai
.RI [ options ]\\  command\\  [ arguments ]
.SH DESCRIPTION
Runs the agent, and talks to it. "serai up" makes a secured cluster of this machine; "serai job run" runs a job in it.
"serai command \\-help" explains a command and its options.
.PP
.nf
${text(help.trimEnd())}
.fi
.SH FILES
.TP
.I /var/lib/serai/serai.hcl
configuration of the agent; files in serai.hcl.d override it
.TP
.I /etc/serai/service.env
environment variables of serai.service
.TP
.I /var/lib/serai
state, tasks and logs of the agent
.TP
.I ~/.config/serai
how commands reach the cluster
.SH ENVIRONMENT
NOMAD_ADDR, NOMAD_TOKEN, NOMAD_NAMESPACE, NOMAD_REGION, NOMAD_CACERT, NOMAD_CLIENT_CERT, NOMAD_CLIENT_KEY: as the options of
the same names.
`;
}
