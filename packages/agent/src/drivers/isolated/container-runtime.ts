// SPDX-License-Identifier: MPL-2.0
// Finds and invokes the host's OCI runtime. All of the runtime's files for a task are in the task's state directory, and
// are removed with it.

import { existsSync, readFileSync } from 'node:fs';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { decode, list, str, struct } from '@serai/api';
import { AppError } from '#base';
import type { ContainerRuntime } from '#supervisor';
import { findInPath } from '../supervised/command-path.ts';

/** In order of preference. runc supports every cgroup layout, but crun does not support the hybrid one. */
const names = ['runc', 'crun'] as const;
/** Every container has its own runtime root, so all can share one ID. */
const containerId = 'task';
const files = {
  root: 'runtime',
  log: 'runtime.log',
  config: 'config.json',
  process: 'process.json',
  seccompFilter: 'call-rules',
  pid: 'init.pid',
};
/** Maximum length in characters of a container runtime's error message that is shown to users. The rest is cut off. */
const maxReasonLength = 500;

/** Finds runc or crun in `path`, the agent's PATH. @throws AppError `not-found` that says what to install */
export async function findRuntime(path: string | undefined): Promise<string> {
  for (const name of names) {
    const found = await findInPath(name, path);
    if (found !== undefined) return found;
  }
  throw new AppError(
    'not-found',
    `neither runc nor crun is in PATH: install runc (apt install runc, dnf install runc)`,
  );
}

/**
 * Writes a new container's OCI bundle files, replacing earlier ones, and returns the runtime command that starts it.
 */
export async function prepareContainer(
  stateDir: string,
  {
    runtime,
    config,
    seccompFilter = '',
    noPivotRoot,
  }: {
    readonly runtime: string;
    readonly config: unknown;
    /** The seccomp filter, encoded as in `ProcessSpec`. */
    readonly seccompFilter: string | undefined;
    readonly noPivotRoot: boolean;
  },
): Promise<ContainerRuntime> {
  await removeContainer(stateDir);
  const { process } = config as { readonly process: unknown };
  await Promise.all([
    writeFile(join(stateDir, files.config), JSON.stringify(config), { mode: 0o600 }),
    writeFile(join(stateDir, files.process), JSON.stringify(process), { mode: 0o600 }),
    writeFile(join(stateDir, files.seccompFilter), seccompFilter, { mode: 0o600 }),
  ]);
  return [
    ...commonArguments(stateDir, runtime),
    'run',
    '--detach',
    ...(noPivotRoot ? ['--no-pivot'] : []),
    '--bundle',
    stateDir,
    '--pid-file',
    join(stateDir, files.pid),
    containerId,
  ];
}

/**
 * Returns the runtime command that starts another process in a container, with the caller's file descriptors 0 to 3
 * like the first process.
 */
export function containerExecCommand(stateDir: string, runtime: string): ContainerRuntime {
  return [
    ...commonArguments(stateDir, runtime),
    'exec',
    '--detach',
    '--preserve-fds',
    '1',
    '--process',
    join(stateDir, files.process),
    containerId,
  ];
}

/**
 * Reads the seccomp filter that was stored when a task's OCI container was prepared, so that exec sessions get the
 * task's restrictions.
 */
export async function readSeccompFilter(stateDir: string): Promise<string | undefined> {
  return (await readFile(join(stateDir, files.seccompFilter), 'latin1')) || undefined;
}

const StoredConfig = struct('OciConfig', {
  linux: struct('OciLinux', { namespaces: list(struct('OciNamespace', { type: str })) }),
});

/** Returns the types of the namespaces that a task's container was created with, or undefined if it has no container. */
export function containerNamespaces(stateDir: string): string[] | undefined {
  const path = join(stateDir, files.config);
  if (!existsSync(path)) return undefined;
  const { linux } = decode(StoredConfig, JSON.parse(readFileSync(path, 'utf8')));
  return (linux.namespaces ?? []).map(({ type }) => type);
}

/** Removes the OCI runtime's files for a sandboxed task's container, in which nothing may be running anymore. */
export async function removeContainer(stateDir: string): Promise<void> {
  const names: readonly string[] = Object.values(files);
  const there = await readdir(stateDir).catch(() => []);
  const ours = there.filter((name) => names.includes(name));
  await Promise.all(ours.map((name) => rm(join(stateDir, name), { recursive: true, force: true })));
}

/** Returns the OCI runtime's last logged error on one line, or '' if there is none. */
export async function lastRuntimeError(stateDir: string): Promise<string> {
  const text = await readFile(join(stateDir, files.log), 'utf8').catch(() => '');
  const errors = [...text.matchAll(/^.*level=(?:error|fatal)\b.*?msg="((?:[^"\\]|\\.)*)"/gm)];
  const last = errors.at(-1)?.[1] ?? text.trim().split('\n').at(-1) ?? '';
  return last.replaceAll('\\"', '"').slice(0, maxReasonLength);
}

function commonArguments(stateDir: string, runtime: string): ContainerRuntime {
  return [runtime, '--root', join(stateDir, files.root), '--log', join(stateDir, files.log)];
}
