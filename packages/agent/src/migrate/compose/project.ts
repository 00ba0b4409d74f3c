// SPDX-License-Identifier: MPL-2.0
// The name of a Compose project and the files that it refers to.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, resolve } from 'node:path';
import { parseEnvFile } from './env-file.ts';
import type { ComposeFileAccess } from './service-context.ts';

/** Maximum size in bytes of a file that a Compose import embeds in the job. Larger files are mounted instead. */
const maxEmbeddedBytes = 64 * 1024;

/** Converts a Compose project name to a job name that is also valid in variable paths. */
export function composeJobName(text: string): string {
  return (
    text
      .toLowerCase()
      .replace(/[^a-z0-9_-]+/g, '-')
      .replace(/^-+|(?<!-)-+$/g, '') || 'stack'
  );
}

/** Returns the name that Compose gives a project: from COMPOSE_PROJECT_NAME, the file's `name`, or its directory. */
export function composeProjectName(
  nameInFile: string,
  directory: string,
  values: Readonly<Record<string, string | undefined>>,
): string {
  const name = values['COMPOSE_PROJECT_NAME'] || nameInFile || basename(directory);
  return name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, '')
    .replace(/^[_-]+/, '');
}

/** Reads the variables of a Compose project from `envFile` or, if that is undefined, from its optional `.env`. */
export function readProjectEnv(directory: string, envFile: string | undefined): Record<string, string> {
  const path = envFile ?? resolve(directory, '.env');
  if (envFile === undefined && !existsSync(path)) return {};
  return parseEnvFile(readFileSync(path, 'utf8'), path);
}

/** Returns access to the files that a Compose file in `directory` names. `values` are interpolated in env files. */
export function projectFiles(
  directory: string,
  values: Readonly<Record<string, string | undefined>>,
): ComposeFileAccess {
  const absolute = (path: string): string => resolve(directory, path.replace(/^~(?=\/|$)/, homedir()));
  return {
    absolute,
    envFile: (path) =>
      existsSync(absolute(path))
        ? parseEnvFile(readFileSync(absolute(path), 'utf8'), path, values)
        : undefined,
    variable: (name) => (Object.hasOwn(values, name) ? values[name] : undefined),
    localFile: (path) => {
      if (!existsSync(absolute(path))) return undefined;
      const found = statSync(absolute(path));
      // Files in /proc have size 0.
      const isSmall = found.isFile() && found.size > 0 && found.size <= maxEmbeddedBytes;
      return { mode: found.mode & 0o777, text: isSmall ? readableText(absolute(path)) : undefined };
    },
  };
}

function readableText(path: string): string | undefined {
  try {
    const bytes = readFileSync(path);
    const text = bytes.toString('utf8');
    return Buffer.from(text).equals(bytes) && !text.includes('\0') ? text : undefined;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return undefined;
    throw error;
  }
}
