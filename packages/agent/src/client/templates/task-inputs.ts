// SPDX-License-Identifier: MPL-2.0
// Derives the text, the data sources and the output files of templates from their task.

import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join, posix } from 'node:path';
import type { Template } from '@serai/api';
import { writeFileAtomic } from '#base';
import type { TaskSetup } from '#drivers';
import { taskDirName } from '#model';
import { bytesOfText, type TemplateSource } from '#template';
import { taskEnv } from '../task/env-builder.ts';
import { isMountedAlone } from '../task/mounted-file.ts';
import type { TaskContext } from '../task/task-hook.ts';
import type { FileTarget, TaskFiles } from './files/task-files.ts';
import type { TaskSources } from './task-sources.ts';

interface TaskInputs {
  readonly context: TaskContext;
  readonly setup: TaskSetup;
  readonly files: TaskFiles;
}

/** Returns the data sources of a task's templates, by name. */
export function sourcesOf(
  factories: TaskSources,
  { context, setup, files }: TaskInputs,
): Readonly<Record<string, TemplateSource>> {
  const made = Object.entries(factories).map(([name, make]) => [name, make(context, setup)] as const);
  return { ...Object.fromEntries(made), local: files };
}

/** Returns the path, mode and owner of a template's file, or undefined if it has no destination. */
export function targetOf(of: Template, { context, setup, files }: TaskInputs): FileTarget | undefined {
  if (of.DestPath === '') return undefined;
  const path = files.destination(of.DestPath);
  const mode = Number.parseInt(of.Perms, 8);
  const uid = of.Uid ?? -1;
  const gid = of.Gid ?? -1;
  const isOwned = uid >= 0 || gid >= 0;
  const agent = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  // The task could not read an owner-only file unless it owns it.
  const owner = isOwned
    ? { uid: uid >= 0 ? uid : agent.uid, gid: gid >= 0 ? gid : agent.gid }
    : (mode & 0o004) === 0 && setup.user
      ? { uid: setup.user.uid, gid: setup.user.gid }
      : undefined;
  const inTask = posix.relative(taskDirName(context.task.Name), path);
  return {
    path,
    mode,
    owner,
    isOwnerRequired: isOwned,
    directoryOwner: setup.user ?? undefined,
    inPlace: isMountedAlone(context, inTask, taskEnv(setup.env, context).replace),
  };
}

// Reads the text of a task's templates. A source file that is also a destination is copied to the task's state
// directory first, so that a later read does not mistake the output for the template.

/** Returns a function that reads a template's text. `replace` interpolates the paths of the task's templates. */
export function sourceReader(
  { task, paths, signal }: TaskContext,
  files: TaskFiles,
  replace: (path: string) => string,
): (template: Template) => Promise<Buffer> {
  const destinations = new Set(
    (task.Templates ?? [])
      .map(({ DestPath }) => replace(DestPath))
      .filter((path) => path !== '')
      .map((path) => files.destination(path)),
  );
  return async ({ EmbeddedTmpl, SourcePath }) => {
    if (EmbeddedTmpl !== '') return bytesOfText(EmbeddedTmpl);
    const path = replace(SourcePath);
    const inside = files.inside(path);
    if (inside === undefined || !destinations.has(inside)) return await files.read(path, signal);
    const copy = join(paths.stateDir, `template-${createHash('sha256').update(inside).digest('hex')}`);
    return await readFile(copy).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      const source = await files.read(path, signal);
      await writeFileAtomic(copy, source);
      return source;
    });
  };
}
