// SPDX-License-Identifier: MPL-2.0
// Reads the Compose project in a Git source's checkout as `compose up` does, but only from files of the repository.

import { existsSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { AppError } from '#base';
import { type ComposeProject, composeNames, findComposeFiles, projectFiles, requireInside } from '#compose';
import { everyCheckout, type GitReleaseRequest } from '#model';
import { composeProjectFlags, readComposeProject } from '../commands/compose/project.ts';
import { parseFlags } from '../flags.ts';

/** Reads the Compose project in a Git checkout. `values` replace the shell's environment. @throws AppError */
export async function readCheckout(
  root: string,
  { path, compose, repository }: GitReleaseRequest,
  values: Readonly<Record<string, string>>,
): Promise<ComposeProject> {
  const cwd = requireInside(root, resolve(join(root, path)));
  // The search also goes up through parent directories, whose files don't count.
  const found = findComposeFiles(cwd, {}).filter((name) => !name.startsWith('..'));
  const given = compose.Files?.length ? compose.Files : found;
  if (given.length === 0 || !existsSync(cwd))
    throw new AppError('invalid', `the repository has no compose.yaml in ${path || 'its root directory'}`);
  const envFiles = (compose.EnvFiles ?? []).map((name) => requireInside(root, resolve(cwd, name)));

  const { flags } = parseFlags(composeProjectFlags, [
    `-project-name=${compose.ProjectName}`,
    ...(compose.EnvFiles ?? []).map((name) => `-env-file=${name}`),
  ]);
  // A committed .env is not read, because it usually has the values for development.
  const env = { ...values, PWD: cwd, COMPOSE_DISABLE_ENV_FILE: '1' };
  const { readFile } = projectFiles(cwd, {}, { root, envFiles });
  const read = await readComposeProject(
    { cwd, env, readInput: async (name) => readFile(name) },
    flags,
    given,
  );

  const directory = read.files?.absolute('.') ?? cwd;
  const source = {
    ...read,
    files: projectFiles(directory, read.variables ?? {}, { root, envFiles }),
    directoryName: directory === root ? repository : basename(directory),
    profiles: compose.Profiles ?? [],
    // Marks all files as tracked by Git, and so the same whichever server has checked them out.
    checkout: everyCheckout,
  };
  return { ...source, names: composeNames(source) };
}
