// SPDX-License-Identifier: MPL-2.0
// The agent's side of a download: starts a fetcher process for each artifact, and kills it on timeout.

import { mkdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { AppError, type Clock, installPaths, type Random } from '#base';
import type { Session, Supervisor } from '#supervisor';
import type { FetchLimits, FetchOrder, FetchReport } from './protocol.ts';
import { unwalled, type WallOptions, walled } from './sandbox.ts';
import { parseSource } from './source/artifact-source.ts';
import { shown } from './source/detect.ts';

/** Settings from the client's `artifact` block. */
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
}

export interface DownloaderDependencies {
  readonly supervisor: Pick<Supervisor, 'open'>;
  readonly clock: Clock;
  readonly random: Random;
}

/** The source and options of one artifact to download. */
export type ArtifactOrder = Omit<FetchOrder, 'limits' | 'knownHosts'>;

/** The directory that an artifact is downloaded to, with its owner, cancellation and progress callback. */
export interface DownloadPlace {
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
const maxComplaint = 2_000;
const timeoutKeys = { http: 'http_read_timeout', git: 'git_timeout', s3: 's3_timeout' } as const;

/** Downloads artifacts, each in its own sandboxed process. */
export class Downloader {
  readonly #options: DownloaderOptions;
  readonly #deps: DownloaderDependencies;

  constructor(options: DownloaderOptions, dependencies: DownloaderDependencies) {
    this.#options = options;
    this.#deps = dependencies;
  }

  /** Downloads one artifact. @throws AppError; a retry may succeed after `unavailable` or `timeout` */
  async get(order: ArtifactOrder, place: DownloadPlace): Promise<void> {
    const { getter, url } = parseSource(order.source, order.options);
    const { limits, timeouts, stateDir } = this.#options;
    const mountPoint = join(stateDir, 'artifact-root');
    await mkdir(mountPoint, { recursive: true, mode: 0o700 });
    const knownHosts = getter === 'git' ? await readKnownHosts() : '';
    place.signal.throwIfAborted();
    const session = await this.#deps.supervisor.open(this.#spec(place, mountPoint));
    const timeoutMs = timeouts[`${getter}Ms`];
    const ends = Promise.withResolvers<never>();
    const onAbort = (): void => ends.reject(new AppError('canceled', 'the download was canceled'));
    const timer = this.#deps.clock.after(timeoutMs, () =>
      ends.reject(
        new AppError(
          'timeout',
          `${shown(url.href)} was not downloaded within ${timeoutMs / 1000} s (client.artifact.${timeoutKeys[getter]})`,
        ),
      ),
    );
    place.signal.addEventListener('abort', onAbort, { once: true });
    try {
      session.stdin.end(JSON.stringify({ ...order, limits, knownHosts } satisfies FetchOrder));
      await Promise.race([this.#outcome(session, place), ends.promise]);
    } finally {
      timer.cancel();
      place.signal.removeEventListener('abort', onAbort);
      session.kill();
      await session.wait();
    }
  }

  #spec(place: DownloadPlace, mountPoint: string): ReturnType<typeof walled> {
    const { isolated, extraPaths, env } = this.#options;
    const entry = fileURLToPath(installPaths.worker('artifact/fetch/artifact-fetcher'));
    const program = entry.endsWith('.ts') ? installPaths.root : dirname(entry);
    const options: WallOptions = {
      mountPoint,
      directory: place.directory,
      program,
      entry: relative(program, entry),
      node: process.execPath,
      uid: uids.first + this.#deps.random.int(uids.count),
      owner: place.owner,
      isRoot: process.getuid?.() === 0,
      extraPaths,
      env,
    };
    return isolated ? walled(options) : unwalled(options);
  }

  async #outcome(session: Session, place: DownloadPlace): Promise<void> {
    let complaint = '';
    session.stderr.on('data', (data: Buffer) => {
      if (complaint.length < maxComplaint) complaint += data.toString('utf8');
    });
    let last: FetchReport | undefined;
    for await (const line of createInterface({ input: session.stdout })) {
      last = parseReport(line) ?? last;
      if (last?.kind === 'progress') place.onProgress(last);
    }
    const { exitCode } = await session.wait();
    if (last?.kind === 'failed') throw new AppError(last.code, last.message);
    if (last?.kind === 'done' && exitCode === 0) return;
    const said = complaint.trim().split('\n').at(-1) ?? '';
    const why = said === '' ? `its process exited with code ${exitCode}` : said;
    if (last !== undefined || !this.#options.isolated)
      throw new AppError('unavailable', `the download was interrupted: ${why}`);
    throw new AppError(
      'unavailable',
      `the download could not be sandboxed: ${why}. It needs unshare, mount and setpriv (util-linux), and a kernel that allows them; client { artifact { disable_filesystem_isolation = true } } disables the sandbox`,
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
