// SPDX-License-Identifier: MPL-2.0
// Builds the bundled etcd and restic. Each has a Go module here that pins its version, its dependencies and the Go toolchain.
// The newest etcd is for new clusters, and older ones are the steps of an upgrade.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Part } from './parts-list.ts';
import { type Arch, run } from './release.ts';

interface Program {
  readonly name: string;
  /** The directory of its module here, and of its binary in an installation. */
  readonly directory: string;
  /** Its build tags and main package. */
  readonly target: readonly string[];
  /** The Go module whose version is the program's. */
  readonly module: string;
  /** The argument that makes it print its version. */
  readonly versionArgument: string;
}

const etcdOf = (minor: string): Program => ({
  name: 'etcd',
  directory: `etcd/${minor}`,
  target: ['.'],
  module: 'go.etcd.io/etcd/server/v3',
  versionArgument: '--version',
});
const restic: Program = {
  name: 'restic',
  directory: 'restic',
  // As in restic's own releases, but without "self-update".
  target: ['-tags=disable_grpc_modules', 'github.com/restic/restic/cmd/restic'],
  module: 'github.com/restic/restic',
  versionArgument: 'version',
};
const etcdMinors = readdirSync(join(import.meta.dirname, 'etcd')).sort((a, b) =>
  a.localeCompare(b, 'en', { numeric: true }),
);
const programs: readonly Program[] = [...etcdMinors.map(etcdOf), restic];

/** The programs that a new cluster runs. */
export const newestPrograms = { etcd: etcdOf(etcdMinors.at(-1) ?? ''), restic } as const;

const moduleFile = (directory: string): string =>
  readFileSync(join(import.meta.dirname, directory, 'go.mod'), 'utf8');

/** Returns the version of a program that the packages contain. */
export function pinnedVersion({ directory, module }: Program): string {
  const version = new RegExp(`${module} v(\\S+)`).exec(moduleFile(directory))?.[1];
  if (version === undefined) throw new Error(`${directory}/go.mod does not require ${module}`);
  return version;
}

/** Returns a text that changes with any program's version, dependencies, toolchain or build tags. */
export const goPins = (): string =>
  programs.map(({ directory, target }) => `${target}\n${moduleFile(directory)}`).join('');

const licenses = { 'go.etcd.io/etcd/': 'Apache-2.0', 'github.com/restic/restic': 'BSD-2-Clause' };
const goArch = { x64: 'amd64', arm64: 'arm64' } as const;

function go({ directory }: Program, args: readonly string[], arch: Arch = 'x64'): string {
  const cwd = join(import.meta.dirname, directory);
  const toolchain = /^go (\S+)$/m.exec(moduleFile(directory))?.[1];
  const env = { CGO_ENABLED: '0', GOOS: 'linux', GOARCH: goArch[arch], GOTOOLCHAIN: `go${toolchain}` };
  return run('go', args, { cwd, env });
}

/** Lists the Go modules that a binary contains, as path, version and directory, separated by tabs. */
function contents(program: Program): string[] {
  const format = '{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Version}}\t{{.Dir}}{{end}}{{end}}';
  const lines = go(program, ['list', '-deps', '-f', format, ...program.target]).split('\n');
  return [...new Set(lines)].filter(Boolean).sort();
}

function noticeOf(line: string): string {
  const [path, version, directory = ''] = line.split('\t');
  const texts = readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isFile() && /^(licen[cs]e|copying|notice)/i.test(entry.name))
    .map(({ name }) => readFileSync(join(directory, name), 'utf8'));
  return [`${path} ${version}`, ...texts].join('\n\n');
}

/** Writes the programs into the installation `to`, each with the licenses of what it contains. */
export function bundleGoPrograms(to: string, arch: Arch): void {
  for (const program of programs) {
    const { name, directory, target } = program;
    const flags = ['-trimpath', '-buildvcs=false', '-ldflags=-s -w -buildid='];
    go(program, ['build', ...flags, '-o', join(to, directory, name), ...target], arch);
    const notices = contents(program).map(noticeOf);
    writeFileSync(join(to, directory, 'THIRD-PARTY.txt'), notices.join(`\n${'-'.repeat(80)}\n\n`));
  }
}

/** Returns the Go modules of all bundled programs. */
export function goParts(): readonly Part[] {
  return [...new Set(programs.flatMap(contents))].map((line) => {
    const [name = '', version = ''] = line.split('\t');
    const license = Object.entries(licenses).find(([prefix]) => name.startsWith(prefix))?.[1];
    return { name, version, license: license ?? 'NOASSERTION', from: 'Go' };
  });
}
