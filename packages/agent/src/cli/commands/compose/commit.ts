// SPDX-License-Identifier: MPL-2.0
// The Git commit that a release comes from.

import { runProgram } from '#base';

/** Milliseconds that Git has to answer a question about a project's directory. Then the answer is unknown. */
const gitTimeoutMs = 5_000;
const dirtySuffix = '-dirty';

interface Checkout {
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Runs Git without the repository's file system monitor, and returns its output, or undefined on any failure. */
async function git({ cwd, env }: Checkout, ...args: string[]): Promise<string | undefined> {
  const options = { cwd, env, timeoutMs: gitTimeoutMs };
  const running = runProgram('git', ['-c', 'core.fsmonitor=false', ...args], options);
  const result = await running.catch(() => undefined);
  return result?.exitCode === 0 ? result.stdout.trim() : undefined;
}

/** Returns the commit of a directory, or ''. It ends in `-dirty` if a file is changed, or untracked and not ignored. */
export async function gitCommitOf(checkout: Checkout): Promise<string> {
  const [commit, changes] = await Promise.all([
    git(checkout, 'rev-parse', 'HEAD'),
    git(checkout, '--no-optional-locks', 'status', '--porcelain', '--untracked-files=normal'),
  ]);
  return commit === undefined ? '' : commit + (changes === '' ? '' : dirtySuffix);
}

/** Returns the path of a directory in its repository, `.` for the root, or undefined outside of one. */
export async function gitDirectoryOf(checkout: Checkout): Promise<string | undefined> {
  const prefix = await git(checkout, 'rev-parse', '--show-prefix');
  return prefix === '' ? '.' : prefix;
}

/** Returns a warning if a release's commit does not contain the one that runs, so that it undoes changes. */
export async function olderCommitWarnings(
  checkout: Checkout,
  commit: string,
  running = '',
): Promise<string[]> {
  // Takes the hashes without a "-dirty" suffix. An unknown commit gives '', and can't be compared.
  const [own = '', other = ''] = [commit, running].map((each) => /^[0-9a-f]{40,64}/.exec(each)?.[0]);
  const contains = async (a: string, b: string): Promise<boolean> =>
    (await git(checkout, 'merge-base', '--is-ancestor', b, a)) !== undefined;
  if (own === '' || other === '' || own === other || (await contains(own, other))) return [];

  const mine = own.slice(0, 8);
  const theirs = other.slice(0, 8);
  if (await contains(other, own)) return [`commit ${mine} is older than the running ${theirs}`];
  // A pipeline's shallow clone lacks the running commit even if it is an ancestor.
  const isShallow = (await git(checkout, 'rev-parse', '--is-shallow-repository')) === 'true';
  return isShallow ? [] : [`commit ${mine} does not contain the running ${theirs}`];
}
