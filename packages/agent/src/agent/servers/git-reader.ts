// SPDX-License-Identifier: MPL-2.0
// Reads Git sources for a server: git runs in the sandbox of artifact downloads, and the files are parsed in a worker thread.

import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { ArtifactDownloader, fetchCommitName, fetchResultName, fetchSubjectName } from '#artifact';
import { AppError, type Clock, type Logger, type Random, Semaphore } from '#base';
import { composeFileNames } from '#compose';
import { readRepositoryAsync } from '#jobspec';
import type { ReadGitSource } from '#server';
import { Supervisor } from '#supervisor';
import type { AgentOptions } from '../options.ts';
import { checkoutReleaser } from './git-release-process.ts';

/** Maximum size in bytes of a Git source's newest commit, packed and checked out together. */
const maxGitSourceBytes = 256 * 1024 * 1024;
/** Time in milliseconds that fetching a Git source may take. */
const gitSourceTimeoutMs = 120_000;

interface GitReaderDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  /** Serves the HTTP API on a connection, to callers with an ACL token. */
  readonly serveApi: (socket: Socket) => void;
}

/** Returns the function with which a server fetches and parses a Git source. It starts nothing until it is called. */
export function gitSourceReader(
  { dataDir, artifacts }: Pick<AgentOptions, 'dataDir' | 'artifacts'>,
  { clock, random, log, serveApi }: GitReaderDependencies,
): ReadGitSource {
  const stateDir = join(dataDir, 'git-sources');
  const supervisor = new Supervisor(
    { cacheDir: join(dataDir, 'helper') },
    { clock, log: log.child('supervisor') },
  );
  const limits = { ...artifacts.limits, downloadBytes: maxGitSourceBytes };
  const timeouts = { ...artifacts.timeouts, gitMs: gitSourceTimeoutMs };
  const downloader = new ArtifactDownloader(
    { ...artifacts, stateDir, limits, timeouts },
    { supervisor, clock, random },
  );
  // Leaves a parser thread free for requests.
  const parsing = new Semaphore(1);
  let cleaned: Promise<void> | undefined;
  return async ({ url, path, seed, compose, ...checkout }, signal) => {
    cleaned ??= rm(stateDir, { recursive: true, force: true });
    await cleaned;
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    const directory = await mkdtemp(join(stateDir, 'checkout-'));
    const remove = (): Promise<void> => rm(directory, { recursive: true, force: true });
    let isKept = false;
    try {
      const request = {
        source: `git::${url}`,
        options: {},
        headers: {},
        mode: 'dir',
        fileName: '',
        insecure: false,
        checkout,
      } as const;
      await downloader
        .get(request, { directory, owner: undefined, signal, onProgress: () => {} })
        .catch(reword);
      const commit = await readFile(join(directory, fetchCommitName), 'utf8');
      if (commit === checkout.knownCommit) return { commit };
      const input = {
        checkout: join(directory, fetchResultName),
        path,
        seed: `${seed} ${commit}`,
        otherFiles: compose === 'maybe' ? composeFileNames : [],
      };
      try {
        const declared =
          compose !== 'yes' &&
          (await parsing.run(signal, () => readRepositoryAsync(input, { clock, signal })));
        if (declared && declared.objects.length > 0) return { commit, declared };
      } catch (error) {
        return { commit, error: AppError.from(error).message };
      }

      const subject = await readFile(join(directory, fetchSubjectName), 'utf8');
      const release = checkoutReleaser({ directory, downloader, serveApi, clock });
      isKept = true;
      return { commit, checkout: { subject, release, remove } };
    } finally {
      if (!isKept) await remove();
    }
  };
}

/** Replaces the advice for a job's artifact with that for a Git source. */
function reword(error: unknown): never {
  const { code, message } = AppError.from(error);
  const text = message
    .replace(/ \(client\.artifact\.(git_timeout|http_max_size)\)/, '')
    .replace('as options { sshkey = … }', 'with -ssh-key')
    .replace(/(add it to|correct its line in) \/etc\/ssh\/ssh_known_hosts/, 'pass its key with -known-hosts')
    .replace(', or publish an archive', '')
    .replace('this node', 'this server');
  throw new AppError(code, text, { cause: error });
}
