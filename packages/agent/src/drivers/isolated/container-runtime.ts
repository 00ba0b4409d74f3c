// SPDX-License-Identifier: MPL-2.0
// The OCI runtime of this machine: which one, and how it is called. Everything it keeps of a task is in the task's state
// directory: nothing of it lasts longer than that.

import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { AppError } from '#base';
import type { ContainerRuntime } from '#supervisor';
import { findInPath } from '../supervised/command-path.ts';

/** The first that is there. runc works with every set-up of cgroups, crun not with both versions side by side. */
const names = ['runc', 'crun'] as const;
/** A runtime knows a container by its own directory and this. */
const containerId = 'task';
const files = {
  root: 'runtime',
  log: 'runtime.log',
  config: 'config.json',
  process: 'process.json',
  callRules: 'call-rules',
  pid: 'init.pid',
};
/** Maximum length in characters of a container runtime's error message that is shown to users. The rest is cut off. */
const maxReasonLength = 500;

/** Path of the runtime. `path`: the agent's PATH. @throws AppError `not-found` that says what to install. */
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

/** Writes what the runtime reads of a new container, in place of a former one's, and gives the call that makes it. */
export async function prepareContainer(
  stateDir: string,
  {
    runtime,
    config,
    callRules = '',
    noPivotRoot,
  }: {
    readonly runtime: string;
    readonly config: unknown;
    /** as `ProcessSpec.callRules` */
    readonly callRules: string | undefined;
    readonly noPivotRoot: boolean;
  },
): Promise<ContainerRuntime> {
  await removeContainer(stateDir);
  const { process } = config as { readonly process: unknown };
  await Promise.all([
    writeFile(join(stateDir, files.config), JSON.stringify(config), { mode: 0o600 }),
    writeFile(join(stateDir, files.process), JSON.stringify(process), { mode: 0o600 }),
    writeFile(join(stateDir, files.callRules), callRules, { mode: 0o600 }),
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

/** The call that starts one more process in a container: with files 0 to 3 of the caller, as the first process began. */
export function besideContainer(stateDir: string, runtime: string): ContainerRuntime {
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

/** What `prepareContainer` was given: programs beside a task have its limits. */
export async function callRulesOf(stateDir: string): Promise<string | undefined> {
  return (await readFile(join(stateDir, files.callRules), 'latin1')) || undefined;
}

/** Forgets a container of which nothing runs any more. */
export async function removeContainer(stateDir: string): Promise<void> {
  const names: readonly string[] = Object.values(files);
  const there = await readdir(stateDir).catch(() => []);
  const ours = there.filter((name) => names.includes(name));
  await Promise.all(ours.map((name) => rm(join(stateDir, name), { recursive: true, force: true })));
}

/** What the runtime complained of last, in one line; empty when it said nothing. */
export async function runtimeComplaint(stateDir: string): Promise<string> {
  const text = await readFile(join(stateDir, files.log), 'utf8').catch(() => '');
  const errors = [...text.matchAll(/^.*level=(?:error|fatal)\b.*?msg="((?:[^"\\]|\\.)*)"/gm)];
  const last = errors.at(-1)?.[1] ?? text.trim().split('\n').at(-1) ?? '';
  return last.replaceAll('\\"', '"').slice(0, maxReasonLength);
}

function commonArguments(stateDir: string, runtime: string): ContainerRuntime {
  return [runtime, '--root', join(stateDir, files.root), '--log', join(stateDir, files.log)];
}
