// SPDX-License-Identifier: MPL-2.0
// Clones Git repositories with the host's git binary.

import { AppError, type Clock, runProgram } from '#base';
import type { ArtifactSource } from '../source/artifact-source.ts';
import { redactedSource } from '../source/detect.ts';
import { walkTree } from '../tree.ts';
import type { DownloadBudget } from './budget.ts';
import type { AddressCheck } from './denied-addresses.ts';
import { gitEnvironment } from './git-environment.ts';
import { startGitProxy } from './git-proxy.ts';

/** Interval in milliseconds between checks of the repository's size during a clone. */
const sizeCheckIntervalMs = 2_000;
/** Maximum number of files and directories in a cloned repository, including its submodules. More fail the download. */
const maxRepositoryEntries = 1_000_000;
/** Maximum number of characters of Git's error output shown to users. The rest is cut off. */
const maxErrorOutputLength = 500;
/** The temporary ref that holds the requested branch or tag until it is checked out. */
const fetchedRef = 'refs/serai/fetched';

/** The source, destination and limits for cloning a Git repository as a task's artifact. */
export interface CloneRequest {
  readonly source: ArtifactSource;
  readonly into: string;
  /** A private directory for keys, which is removed after the download. */
  readonly privateDir: string;
  readonly knownHosts: string;
  readonly insecure: boolean;
  /** Checks every address that git connects to. Undefined for direct connections. */
  readonly denied: AddressCheck | undefined;
  readonly budget: DownloadBudget;
  readonly onSize: (bytes: number) => void;
}

/** Clones a Git repository with its submodules. @throws AppError with git's output, or advice for common causes */
export async function cloneRepository(request: CloneRequest, clock: Clock): Promise<void> {
  const { source, into, budget, onSize } = request;
  const ref = source.options.get('ref') ?? '';
  const depth = source.options.get('depth') ?? '';
  if (ref.startsWith('-'))
    throw new AppError('invalid', `${JSON.stringify(ref)} is not a valid branch, tag or commit`);
  if (depth !== '' && !/^\d{1,9}$/.test(depth))
    throw new AppError('invalid', `depth = ${JSON.stringify(depth)} is not a number`);
  checkGitAuthority(source.url);
  const direct = await gitEnvironment({ ...request, sshKey: source.options.get('sshkey') ?? '' });
  const { denied, privateDir } = request;
  using proxy = denied && (await startGitProxy(direct, { denied, privateDir, host: source.url.hostname }));
  const env = proxy?.env ?? direct;
  const ended = new AbortController();
  const tooLarge = watchRepositorySize({ path: into, budget, onSize, clock, signal: ended.signal });
  const run = (...args: string[]): Promise<string> => runGit(args, { source, env, signal: ended.signal });
  const shallow = Number(depth) > 0 ? ['--depth', depth] : [];
  // Not every server allows fetching a commit by ID, and none accepts an abbreviated one.
  const isCommit = shallow.length === 0 && /^[0-9a-f]{7,40}$/.test(ref);
  const inside = ['-C', into, '-c', 'advice.detachedHead=false'];
  const work = async (): Promise<void> => {
    await run('init', '--quiet', into);
    await run(...inside, 'remote', 'add', 'origin', source.url.href);
    // With a destination, a shallow fetch includes the tags that point into its history, as a shallow clone does.
    const refspec = isCommit ? [] : [`${ref === '' ? 'HEAD' : ref}:${fetchedRef}`];
    const wanted = [...(shallow.length > 0 ? shallow : ['--tags']), 'origin', ...refspec];
    await run(...inside, 'fetch', '--quiet', ...wanted);
    await run(...inside, 'checkout', '--quiet', isCommit ? ref : fetchedRef);
    await run(...inside, 'update-ref', '-d', fetchedRef);
    await run(...inside, 'submodule', '--quiet', 'update', '--init', '--recursive', ...shallow);
  };
  try {
    await Promise.race([work(), tooLarge]);
    await checkRepositorySize(into, budget);
  } catch (error) {
    throw proxy?.denial() ?? error;
  } finally {
    ended.abort();
  }
}

/** Rejects a Git URL with an unusual user or host: git passes those to ssh, whose configuration may pass them to a shell. */
export function checkGitAuthority({ protocol, username, hostname, href }: URL): void {
  const isPlain =
    /^(\w[\w.-]*|\[[\da-f:.]+\])$/i.test(hostname) && /^([\w~]([\w.+~-]|%40)*)?$/.test(username);
  if (!/^https?:$/.test(protocol) && !isPlain)
    throw new AppError(
      'invalid',
      `the user or host name of ${redactedSource(href)} has characters that are not allowed`,
    );
}

/** Runs git for a repository and returns the beginning of its output. @throws AppError with advice for common causes */
export async function runGit(
  args: readonly string[],
  { source, env, signal }: { source: ArtifactSource; env: NodeJS.ProcessEnv; signal: AbortSignal },
): Promise<string> {
  const run = runProgram('git', args, { env, signal, keptLength: maxErrorOutputLength * 4 });
  const { exitCode, stdout, stderr } = await run.catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new AppError(
      'unavailable',
      'git is not installed on this node: apt install git, or publish an archive',
    );
  });
  if (exitCode !== 0) throw gitError(source, stderr);
  return stdout;
}

function gitError(source: ArtifactSource, errorOutput: string): AppError {
  const { hostname: host, port } = source.url;
  const address = redactedSource(source.url.href);
  if (/identification has changed/i.test(errorOutput))
    return new AppError(
      'unavailable',
      `${host} has a different SSH host key than this node knows: if it was replaced, correct its line in /etc/ssh/ssh_known_hosts; otherwise the connection is being intercepted`,
    );
  if (/host key verification failed/i.test(errorOutput))
    return new AppError(
      'unavailable',
      `the SSH key of ${host} is not known on this node: check it and add it to /etc/ssh/ssh_known_hosts (ssh-keyscan ${port === '' ? '' : `-p ${port} `}${host})`,
    );
  if (/permission denied \(publickey/i.test(errorOutput))
    return new AppError(
      'unavailable',
      `${host} rejected the SSH key: provide one that can read ${address} as options { sshkey = … }`,
    );
  const gitMessage = errorOutput
    .trim()
    .split('\n')
    .map((line) => redactedSource(line))
    .join('; ')
    .slice(0, maxErrorOutputLength);
  return new AppError(
    'unavailable',
    `git failed to clone ${address}: ${gitMessage === '' ? 'no error output' : gitMessage}`,
  );
}

/** Rejects when a Git repository that is being fetched exceeds a limit, and never resolves. */
export async function watchRepositorySize({
  path,
  budget,
  onSize,
  clock,
  signal,
}: {
  readonly path: string;
  readonly budget: DownloadBudget;
  readonly onSize: (bytes: number) => void;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}): Promise<never> {
  for (;;) {
    await clock.sleep(sizeCheckIntervalMs, signal).catch(() => new Promise<never>(() => {}));
    onSize(await checkRepositorySize(path, budget));
  }
}

/**
 * Checks a Git repository cloned as an artifact against the download limits, and returns the bytes of its working tree
 * and history.
 * @throws AppError `invalid` if it exceeds a limit.
 */
export async function checkRepositorySize(
  path: string,
  budget: DownloadBudget,
  maxEntries = maxRepositoryEntries,
): Promise<number> {
  let bytes = 0;
  let entries = 0;
  for await (const { stats } of walkTree(path)) {
    if (stats.isFile()) bytes += stats.size;
    budget.check('downloadBytes', bytes);
    if (++entries > maxEntries)
      throw new AppError('invalid', `the repository has more than ${maxEntries} files and directories`);
  }
  return bytes;
}
