// SPDX-License-Identifier: MPL-2.0
// Applies `extra_hosts` in a group network. The group's tasks share one `/etc/hosts`, so a task with extra hosts gets a
// private copy.

import { writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { allocAddressKeyword } from '@serai/api';
import { SafeDir } from '#base';
import { type DockerTaskConfig, splitExtraHost } from '#model';
import type { TaskStart } from '../../contract.ts';
import type { BindMount } from './mounts.ts';

const hostsPath = '/etc/hosts';

/**
 * Returns a task's bind mounts with a private /etc/hosts that includes its `extra_hosts`, if it shares a group network.
 */
export async function withExtraHosts(
  binds: readonly BindMount[],
  { task, config }: { readonly task: TaskStart; readonly config: DockerTaskConfig },
): Promise<readonly BindMount[]> {
  if (!task.network || config.extra_hosts.length === 0) return binds;
  const shared = binds.find(({ target, inside }) => target === hostsPath && inside === undefined);
  const text = shared ? await readShared(shared.source) : '127.0.0.1 localhost\n';
  const source = join(task.paths.stateDir, 'hosts');
  await writeFile(source, taskHostsFile(text, config.extra_hosts), { mode: 0o644 });
  const own = { options: [], inside: undefined, create: false, ...shared, source, target: hostsPath };
  return [...binds.filter((bind) => bind !== shared), { ...own, isOfAllocation: true }];
}

/** Tasks can write to the shared file, so the read is bounded. */
async function readShared(path: string): Promise<string> {
  return (await new SafeDir(dirname(path)).readFile(basename(path))).toString();
}

/**
 * Returns a task's /etc/hosts: the group's, in which the task's own entries replace those of other tasks for the same
 * names. The group's file has the addresses that keywords stand for, each with its keyword as a comment.
 */
export function taskHostsFile(shared: string, extraHosts: readonly string[]): string {
  const lines = shared.trimEnd().split('\n');
  const own = extraHosts
    .map(splitExtraHost)
    .flatMap(({ name, address }) =>
      ['host-gateway', allocAddressKeyword].includes(address)
        ? lines.filter((line) => line.endsWith(` ${name} # ${address}`)).map((line) => ({ name, line }))
        : [{ name, line: `${address} ${name}` }],
    );
  const names = new Set(own.map(({ name }) => name));
  const kept = lines.filter((line) => {
    const [, address = '', name = ''] = /^(\S+) (\S+)(?: #.*)?$/.exec(line) ?? [];
    return !names.has(name) || `${address} ${name}` === '127.0.0.1 localhost';
  });
  return `${[...new Set([...kept, ...own.map(({ line }) => line)])].join('\n')}\n`;
}
