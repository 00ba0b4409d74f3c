// SPDX-License-Identifier: MPL-2.0
// Names a Compose project and its job. Most commands need nothing else of its files, so this must not load the converter.

import { AppError } from '#base';
import { type ComposeText, composeNameIn } from './document.ts';
import { composeJobName, composeProjectName } from './project.ts';

/** A Compose project's files, with all else that decides its name. */
export interface NamedFiles {
  readonly text: string;
  /** Used in errors. */
  readonly filename?: string;
  /** Further files that are merged into it, such as compose.override.yaml. */
  readonly overrides?: readonly ComposeText[];
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** The job's name. Default: the project's. */
  readonly name?: string | undefined;
  /** The result of `composeNames`, if it is known. The files are then not parsed for it again. */
  readonly names?: { readonly project: string; readonly job: string };
  /** The name of the project's directory, which names the project if nothing else does. */
  readonly directoryName?: string;
}

/**
 * Returns the name that Compose gives a project (from COMPOSE_PROJECT_NAME, the file's `name` or its directory), and the
 * name of its job. @throws AppError `invalid` if a file is not YAML
 */
export function composeNames(source: NamedFiles): { readonly project: string; readonly job: string } {
  if (source.names) return source.names;
  const { text, filename = 'compose.yaml', overrides = [], variables = {} } = source;
  const name =
    variables['COMPOSE_PROJECT_NAME'] ||
    composeNameIn([{ text, filename }, ...overrides], variables) ||
    source.directoryName ||
    source.name ||
    'stack';
  const project = composeProjectName(name, '', variables) || composeProjectName(source.name ?? '', '', {});
  if (project === '')
    throw new AppError(
      'invalid',
      `the project name "${name}" has no letter from a to z or digit: set "name" in ${filename}`,
    );
  return { project, job: composeJobName(source.name || name) };
}
