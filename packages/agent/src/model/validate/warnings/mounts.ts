// SPDX-License-Identifier: MPL-2.0
// Warnings about volume mounts that hide another mount or a rendered template from the task.

import { posix } from 'node:path';
import type { Task } from '@serai/api';
import { quote } from '../error-list.ts';

/** Returns warnings about what a task's volume mounts hide. */
export function mountWarnings(task: Task): string[] {
  const byTarget = Map.groupBy(task.VolumeMounts ?? [], ({ Destination }) => pathInTask(Destination));
  const repeated = [...byTarget]
    .filter(([, mounts]) => mounts.length > 1)
    .map(
      ([target]) =>
        `several volumes are mounted at ${quote(target)}, and only one can be used. Give each its own destination`,
    );
  return [...repeated, ...hiddenTemplates(task, [...byTarget.keys()])].map(
    (warning) => `Task ${quote(task.Name)}: ${warning}`,
  );
}

function hiddenTemplates({ Driver, Templates }: Task, targets: readonly string[]): string[] {
  const isContainer = Driver === 'docker' || Driver === 'podman';
  return (Templates ?? []).flatMap(({ DestPath, Envvars }) => {
    const path = pathInTask(DestPath);
    // A container has only these directories of the task. It gets other files through a bind mount at any path.
    if (Envvars || (isContainer && !/^\/(local|secrets)\//.test(path))) return [];
    const target = targets.find((each) => path.startsWith(`${each}/`));
    return target === undefined
      ? []
      : `template ${quote(DestPath)} is hidden by the volume that is mounted at ${quote(target)}. Render it to another directory`;
  });
}

/** Returns the absolute path at which a task sees a destination. */
function pathInTask(destination: string): string {
  const path = destination
    .replace(/^\$\{NOMAD_TASK_DIR\}/, 'local')
    .replace(/^\$\{NOMAD_SECRETS_DIR\}/, 'secrets');
  return posix.resolve('/', path);
}
