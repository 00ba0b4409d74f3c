// SPDX-License-Identifier: MPL-2.0
// The agent's side of a download: starts a fetcher process for each artifact, and kills it on timeout.

import { mkdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { AppError, type Clock, installPaths, type Random } from '#base';
import type { Supervisor, SupervisorSession } from '#supervisor';
import { instanceRoleVariables } from './instance-role.ts';
import type { FetchLimits, FetchReport, FetchRequest } from './protocol.ts';
import { type FetcherSandboxOptions, sandboxedFetcher, unsandboxedFetcher } from './sandbox.ts';
import { parseArtifactSource } from './source/artifact-source.ts';
import { redactedSource } from './source/detect.ts';
import { mayUseNodeS3Credentials } from './source/s3-credentials.ts';

/** The artifact downloader's settings, from the `artifact` block of the client configuration. */
export interface DownloaderOptions {
  /** The agent's private state directory. */
  readonly stateDir: string;
  readonly limits: FetchLimits;
  readonly timeouts: { readonly httpMs: number; readonly gitMs: number; readonly s3Ms: number };
  /** If false, fetchers run without a sandbox. */
  readonly isolated: boolean;
  readonly extraPaths: readonly string[];
  /** Environment variables for fetchers, such as proxies and S3 credentials. */
  readonly env: Readonly<Record<string, string>>;
  /** The URL of EC2's instance metadata service, if S3 artifacts may use the node's instance role. */
  readonly instanceRoleUrl?: string | undefined;
}

/** The process supervisor, clock and randomness that the artifact downloader uses. */
export interface DownloaderDependencies {
  readonly supervisor: Pick<Supervisor, 'open'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** The source and options of one artifact to download. */
export type ArtifactRequest = Omit<FetchRequest, 'limits' | 'knownHosts'>;

/** The directory that an artifact is downloaded to, with its owner, cancellation and progress callback. */
export interface DownloadTarget {
  /** An existing empty directory. The result is placed in its `content` entry. */
  readonly directory: string;
  /** Owner of the downloaded files. Undefined for the agent's user. */
  readonly owner: { readonly uid: number; readonly gid: number } | undefined;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: { readonly bytes: number; readonly totalBytes: number | null }) => void;
}

/** systemd's range for dynamic users. It is below 65,536, the highest ID that containers usually map. */
const uids = { first: 61_184, count: 4_336 };
/** Approximate number of characters kept of an artifact fetcher's error output. The rest is dropped. */
const maxErrorOutputLength = 2_000;
/** Maximum heap size in MiB of the process that reads a Git source's Compose project. Beyond it, the commit fails. */
const maxOfflineHeapMb = 512;
const timeoutKeys = { http: 'http_read_timeout', git: 'git_timeout', s3: 's3_timeout' } as const;

/** Downloads artifacts, each in its own sandboxed process. */
export class ArtifactDownloader {
  readonly #options: DownloaderOptions;
  readonly #deps: DownloaderDependencies;

  constructor(options: DownloaderOptions, dependencies: DownloaderDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Downloads one artifact. @throws AppError; a retry may succeed after `unavailable` or `timeout` */
  async get(request: ArtifactRequest, target: DownloadTarget): Promise<void> {
    const { getter, url, options } = parseArtifactSource(request.source, request.options);
    const { limits, timeouts, isolated, extraPaths, env } = this.#options;
    const sandbox = await this.#sandbox('artifact/fetch/artifact-fetcher', target);
    const knownHosts = getter === 'git' ? await readKnownHosts() : '';
    const role = getter === 's3' ? await this.#roleVariables(url, options, target.signal) : {};
    target.signal.throwIfAborted();
    const command = isolated ? sandboxedFetcher : unsandboxedFetcher;
    const session = await this.#deps.supervisor.open(
      command({ ...sandbox, extraPaths, env: { ...env, ...role } }),
    );
    const timeoutMs = timeouts[`${getter}Ms`];
    const ends = Promise.withResolvers<never>();
    const onAbort = (): void => ends.reject(new AppError('canceled', 'the download was canceled'));
    const timer = this.#deps.clock.after(timeoutMs, () =>
      ends.reject(
        new AppError(
          'timeout',
          `${redactedSource(url.href)} was not downloaded within ${timeoutMs / 1000} s (client.artifact.${timeoutKeys[getter]})`,
        ),
      ),
    );
    target.signal.addEventListener('abort', onAbort, { once: true });
    try {
      session.stdin.end(JSON.stringify({ ...request, limits, knownHosts } satisfies FetchRequest));
      await Promise.race([this.#outcome(session, target), ends.promise]);
    } finally {
      timer.cancel();
      target.signal.removeEventListener('abort', onAbort);
      session.kill();
      await session.wait();
    }
  }

  /** Starts a worker on downloaded files. Whatever the settings, it has the sandbox, without a network or an environment. */
  async openOffline(worker: string, directory: string): Promise<SupervisorSession> {
    const sandbox = await this.#sandbox(worker, { directory, owner: undefined });
    const offline = { heapMb: maxOfflineHeapMb };
    return await this.#deps.supervisor.open(
      sandboxedFetcher({ ...sandbox, offline, extraPaths: [], env: {} }),
    );
  }

  /** The agent gets the role's credentials, because a fetcher may not contact a metadata service. */
  async #roleVariables(
    store: URL,
    options: ReadonlyMap<string, string>,
    signal: AbortSignal,
  ): Promise<Record<string, string>> {
    const { instanceRoleUrl, env } = this.#options;
    if (!instanceRoleUrl || env['AWS_ACCESS_KEY_ID'] || !mayUseNodeS3Credentials(store, options, env))
      return {};
    return await instanceRoleVariables(instanceRoleUrl, { clock: this.#deps.clock, signal });
  }

  async #sandbox(
    worker: string,
    target: Pick<DownloadTarget, 'directory' | 'owner'>,
  ): Promise<Omit<FetcherSandboxOptions, 'extraPaths' | 'env'>> {
    const mountPoint = join(this.#options.stateDir, 'artifact-root');
    await mkdir(mountPoint, { recursive: true, mode: 0o700 });
    const entry = fileURLToPath(installPaths.worker(worker));
    const installDir = entry.endsWith('.ts') ? installPaths.root : dirname(entry);
    return {
      mountPoint,
      directory: target.directory,
      installDir,
      entry: relative(installDir, entry),
      node: process.execPath,
      uid: uids.first + this.#deps.random.int(uids.count),
      owner: target.owner,
      isRoot: process.getuid?.() === 0,
    };
  }

  async #outcome(session: SupervisorSession, target: DownloadTarget): Promise<void> {
    let errorOutput = '';
    session.stderr.on('data', (data: Buffer) => {
      if (errorOutput.length < maxErrorOutputLength) errorOutput += data.toString('utf8');
    });
    let last: FetchReport | undefined;
    for await (const line of createInterface({ input: session.stdout })) {
      // A repository's size check may still report progress after the result.
      if (last === undefined || last.kind === 'progress') last = parseReport(line) ?? last;
      if (last?.kind === 'progress') target.onProgress(last);
    }
    const { exitCode } = await session.wait();
    if (last?.kind === 'failed') throw new AppError(last.code, last.message);
    if (last?.kind === 'done' && exitCode === 0) return;
    const lastLine = errorOutput.trim().split('\n').at(-1) ?? '';
    const why = lastLine === '' ? `its process exited with code ${exitCode}` : lastLine;
    if (last !== undefined || !this.#options.isolated)
      throw new AppError('unavailable', `the download was interrupted: ${why}`);
    throw new AppError(
      'unavailable',
      `the download could not be sandboxed: ${why}. It needs unshare, mount and setpriv (util-linux), and a kernel that allows them. Without root, AppArmor may deny its user namespace, as on Ubuntu 24.04: "serai up" prints how to load a profile that allows it. As a last resort, client { artifact { disable_filesystem_isolation = true } } disables the sandbox`,
    );
  }
}

function parseReport(line: string): FetchReport | undefined {
  try {
    return JSON.parse(line) as FetchReport;
  } catch {
    // The line came from a child process, not from the fetcher.
    return undefined;
  }
}

async function readKnownHosts(): Promise<string> {
  return await readFile(join(homedir(), '.ssh', 'known_hosts'), 'utf8').catch(() => '');
}
