// SPDX-License-Identifier: MPL-2.0
// Applies `extra_hosts` in a group network. The group's tasks share one `/etc/hosts`, so a task with extra hosts gets a
// private copy.

import { writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { AppError, SafeDir } from '#base';
import type { TaskStart } from '../../contract.ts';
import type { DockerTaskConfig } from '../config/task-config.ts';
import type { BindMount } from './mounts.ts';

const hostsPath = '/etc/hosts';

/**
 * Returns a task's bind mounts with a private /etc/hosts that includes its `extra_hosts`, if it shares a group network.
 * @throws AppError `invalid` for an entry that is not a name and an address
 */
export async function withExtraHosts(
  binds: readonly BindMount[],
  { task, config }: { readonly task: TaskStart; readonly config: DockerTaskConfig },
): Promise<readonly BindMount[]> {
  if (!task.network || config.extra_hosts.length === 0) return binds;
  const lines = config.extra_hosts.map(lineOf);
  const shared = binds.find(({ target, inside }) => target === hostsPath && inside === undefined);
  const text = shared ? await readShared(shared.source) : '127.0.0.1 localhost\n';
  const source = join(task.paths.stateDir, 'hosts');
  await writeFile(source, `${text.replace(/\n?$/, '\n')}${lines.join('')}`, { mode: 0o644 });
  const own = { options: [], inside: undefined, create: false, ...shared, source, target: hostsPath };
  return [...binds.filter((bind) => bind !== shared), own];
}

/** Tasks can write to the shared file, so the read is bounded. */
async function readShared(path: string): Promise<string> {
  return (await new SafeDir(dirname(path)).readFile(basename(path))).toString();
}

/** Converts Docker's `name:address` to a hosts line. An IPv6 address contains colons too. */
function lineOf(entry: string): string {
  const [, name = '', address = ''] = /^([^\s:=]+)[:=](\S+)$/.exec(entry.trim()) ?? [];
  if (name === '')
    throw new AppError(
      'invalid',
      `"extra_hosts" must be like "db.example.com:10.0.0.7", not ${JSON.stringify(entry)}`,
    );
  return `${address.replace(/^\[|\]$/g, '')} ${name}\n`;
}
