// SPDX-License-Identifier: MPL-2.0
// Finds the files that Compose's containers hold outside their volumes. `compose up -migrate` does not move them.

import type { Task } from '@serai/api';
import { AppError } from '#base';
import { mountTargets } from '#model';
import type { LocalComposeProject } from '../docker/local-docker.ts';

/** Temporary files, and what Docker itself adds. */
const disposable =
  /^\/(tmp|run|dev|var\/(tmp|run|cache|log|lock))(\/|$)|\/(__pycache__|\.cache)(\/|$)|\/docker-init$|\.pid$/;
const databaseFile = /\.sqlite3?$|\/(PG_VERSION|ibdata1|WiredTiger)$/;
/** Maximum number of paths in a note; further ones are omitted. */
const maxListedPaths = 3;

/**
 * Returns a note for each container with files that stay behind.
 * @throws AppError `conflict` if a running one has a database among them, or they cannot be listed
 */
export async function checkWritableLayers<
  Container extends { readonly id: string; readonly service: string; readonly isRunning: boolean },
>(
  containers: readonly Container[],
  tasks: readonly Pick<Task, 'Name' | 'Config' | 'VolumeMounts'>[],
  writtenPaths: (container: Container) => Promise<readonly string[]>,
): Promise<string[]> {
  const notes: string[] = [];
  for (const container of containers) {
    const { service, id } = container;
    const task = tasks.find(({ Name }) => Name === service);
    if (!task) continue;
    const written = await writtenPaths(container).catch((cause: unknown) => {
      const text = `files outside its volumes are not migrated, and could not be listed (${AppError.from(cause).message})`;
      if (container.isRunning)
        throw new AppError(
          'conflict',
          `${service}: ${text}. If it has no data there, run "docker compose stop ${service}" first`,
          { cause },
        );
      notes.push(`${service}: ${text}`);
      return [];
    });

    const files = dataFiles(written, mountTargets(task));
    const database = container.isRunning ? files.find((path) => databaseFile.test(path)) : undefined;
    if (database !== undefined)
      throw new AppError(
        'conflict',
        `${service} has the database ${database} outside its volumes, so nothing was changed. Stop the service, copy the data with "docker compose cp", and mount it. To leave it behind, run "docker compose stop ${service}" first`,
      );
    if (files.length === 0) continue;
    const listed = files.slice(0, maxListedPaths).join(', ') + (files.length > maxListedPaths ? ', …' : '');
    notes.push(
      `${service}: files outside its volumes are not migrated, and "docker compose down" deletes them: ${listed} (see "docker diff ${id.slice(0, 12)}")`,
    );
  }
  return notes;
}

/** Returns what to do with Docker Compose's stopped containers after `-migrate`. They may write files as they stop. */
export async function adviceAfterMigration(
  local: Pick<LocalComposeProject, 'containers' | 'writtenPaths'>,
  tasks: Parameters<typeof checkWritableLayers>[1],
): Promise<string> {
  const stopped = local.containers.map((each) => ({ ...each, isRunning: false }));
  const notes = await checkWritableLayers(stopped, tasks, (each) => local.writtenPaths(each));
  if (notes.length === 0) return 'Remove the stopped containers with "docker compose down", without -v.';
  return ['Keep the stopped containers until you have saved what you need with "docker cp":', ...notes].join(
    '\n    ',
  );
}

/** Returns the paths from `docker diff` that may hold data: no parent directories, mount points or temporary files. */
function dataFiles(paths: readonly string[], mounted: readonly string[]): string[] {
  const parents = new Set(paths.map((path) => path.slice(0, path.lastIndexOf('/'))));
  return paths.filter((path) => !parents.has(path) && !mounted.includes(path) && !disposable.test(path));
}
