// SPDX-License-Identifier: MPL-2.0
// Asks Git about the files of a local directory that is pushed.

import { mustRunProgram } from '#base';

/** Milliseconds that Git has to list a pushed directory. Then it counts as outside of a repository. */
const gitListTimeoutMs = 30_000;
/** Maximum length in characters of that list. With a longer one, the directory counts as outside of a repository. */
const maxGitListLength = 16 * 1024 * 1024;

/** Returns for each file of a directory that Git doesn't ignore whether it is tracked, or undefined if Git can't tell. */
export async function unignoredFiles(
  cwd: string,
  env: Readonly<Record<string, string | undefined>>,
): Promise<Map<string, boolean> | undefined> {
  const args = '-c core.fsmonitor=false ls-files -z -t --cached --others --exclude-standard'.split(' ');
  const options = { cwd, env, timeoutMs: gitListTimeoutMs, keptLength: maxGitListLength };
  const result = await mustRunProgram('git', args, options).catch(() => undefined);
  const lines = result?.stdout.split('\0').slice(0, -1);
  // With -t, a line is a status letter, a space and the path. "?" means untracked.
  return lines && new Map(lines.map((line) => [line.slice(2), !line.startsWith('?')]));
}
