// SPDX-License-Identifier: MPL-2.0
// Finds the directory in which Nomad started a raw_exec task.

import { readlink } from 'node:fs/promises';
import type { Task } from '@serai/api';

/**
 * Returns the resolved `work_dir` of a raw_exec task that Nomad started, or undefined if it has none. Script checks,
 * change scripts and `alloc exec` run there. Nomad stores the task's environment but not its resolved configuration, so
 * for other references, such as node attributes, this falls back to the current directory of the process.
 */
export async function adoptedWorkDir(
  task: Pick<Task, 'Driver' | 'Config'> | undefined,
  { env, pid }: { readonly env: Readonly<Record<string, string>>; readonly pid: number },
): Promise<string | undefined> {
  const configured = task?.Config?.['work_dir'];
  if (task?.Driver !== 'raw_exec' || typeof configured !== 'string' || configured === '') return undefined;
  const resolved = configured.replace(/\$\{([^{}]*)\}/g, (reference, name: string) =>
    Object.hasOwn(env, name) ? (env[name] ?? '') : reference,
  );
  if (!resolved.includes('${')) return resolved || undefined;
  return await readlink(`/proc/${pid}/cwd`).catch(() => undefined);
}
