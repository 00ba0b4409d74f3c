// SPDX-License-Identifier: MPL-2.0
// Loads the seccomp profiles that `security_opt` names. Docker's API takes a profile's JSON, not its path.

import { realpath } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { AppError, SafeDir } from '#base';

/**
 * Replaces each `seccomp=<path>` with the profile in that file. The file may be anywhere on the host, so call this only
 * for a task that may be privileged.
 */
export function withSeccompProfiles(options: readonly string[]): Promise<string[]> {
  return Promise.all(
    options.map(async (option) => {
      const path = /^seccomp[=:](?!unconfined$|builtin$|\s*\{)(.+)$/.exec(option)?.[1];
      return path === undefined ? option : `seccomp=${await readProfile(path)}`;
    }),
  );
}

async function readProfile(path: string): Promise<string> {
  const invalid = (reason: string): AppError =>
    new AppError('invalid', `can't use the seccomp profile ${path} of "security_opt": ${reason}`);
  const text = await realpath(path)
    .then((real) => new SafeDir(dirname(real)).readFile(basename(real)))
    .then(String, (error: unknown) => Promise.reject(invalid(AppError.from(error).message)));
  try {
    JSON.parse(text);
  } catch {
    // The parser's message would quote the file.
    throw invalid('it is not JSON');
  }
  // Serializing it again would round 64-bit argument values.
  return text.trim();
}
