// SPDX-License-Identifier: MPL-2.0
// The leader's duty of following Git sources: it fetches each at its interval and applies it with the source's own token.

import { Apply_Run, type ApplyResult, type GitSource, make, zeroTime } from '@serai/api';
import { AppError, KeyedSemaphore, must, type TaskSet } from '#base';
import { equalObjects } from '#model';
import { aclToken, appliedObjectId, type GitSourceRow, hasAppliedObjects, withQueuedGitCommit } from '#state';
import { openGitSecrets } from '../keyring/git-secrets.ts';
import type { ApplyContext, CommitObjects, ComposeCheckout, ReadGitSource } from './context.ts';
import { GitReleases } from './git-releases.ts';
import { namesCompose, rejectPruning, requireProtectedPassword } from './git-settings.ts';
import { SyncRequests } from './git-sync-requests.ts';

/** Maximum number of Git sources that are synced at once. */
const maxConcurrentSyncs = 4;
/** Maximum length in characters of the error, and of each warning, that a Git source stores. */
const maxMessageLength = 2_000;
/** Maximum number of warnings, of held objects and of undeployed jobs that a Git source stores. */
const maxMessages = 20;

/** What the leader keeps in memory for one version of a source's settings. */
interface SourceProgress {
  readonly modifyIndex: number;
  dueMs: number;
  /** The newest commit, which is not fetched and parsed again. */
  parsed?: CommitObjects & { readonly commit: string };
}

type SyncStatus = Partial<
  Pick<GitSource, 'FetchedCommit' | 'AppliedCommit' | 'AppliedAt' | 'Held' | 'Undeployed' | 'Warnings'>
> &
  Pick<GitSource, 'Error'>;

/** Keeps the cluster in line with its Git sources while this server leads. */
export class GitSourceSync {
  readonly releases: GitReleases;
  readonly #context: ApplyContext;
  readonly #running = new KeyedSemaphore({ total: maxConcurrentSyncs, perKey: 1 });
  readonly #progress = new Map<string, SourceProgress>();
  #requests: SyncRequests | undefined;

  constructor(context: ApplyContext) {
    this.#context = context;
    this.releases = new GitReleases(context);
  }

  /** Starts the syncs that are due, which end with `tasks`. Returns the milliseconds until the next may be due. */
  tick(tasks: TaskSet): number {
    const { store, clock } = this.#context;
    const state = store.snapshot();
    for (const name of this.#progress.keys()) if (!state.get('gitSources', name)) this.#progress.delete(name);
    this.releases.tick(tasks);
    if (this.#requests?.term !== tasks) this.#requests = new SyncRequests(tasks, clock, this);
    let restMs = Number.POSITIVE_INFINITY;
    for (const source of state.list('gitSources')) {
      const progress = this.#progressOf(source);
      if (source.Paused) continue;
      const isSyncing = progress.dueMs === Number.POSITIVE_INFINITY;
      const dueMs = isSyncing ? progress.dueMs : Math.min(progress.dueMs, this.releases.dueMs(source));
      const leftMs = dueMs - clock.monotonicMs();
      // After a sync that is in progress or starts now, the next is at least one interval away.
      restMs = Math.min(restMs, leftMs > 0 && Number.isFinite(leftMs) ? leftMs : source.Interval / 1e6);
      if (leftMs > 0) continue;
      progress.dueMs = Number.POSITIVE_INFINITY;
      tasks.run(`Git source ${source.Name}`, (signal) =>
        this.sync(source.Name, signal).finally(() => {
          progress.dueMs = clock.monotonicMs() + source.Interval / 1e6;
        }),
      );
    }
    return restMs;
  }

  /** Starts a sync that begins after this call, unless one already waits to begin. */
  request(name: string): void {
    this.#requests?.add(name);
  }

  /** Fetches and applies a source, after any sync of it that is in progress, and stores the result. */
  sync(name: string, signal: AbortSignal, onStart?: () => void): Promise<void> {
    return this.#running.for(name).run(signal, async () => {
      onStart?.();
      const source = this.#context.store.snapshot().get('gitSources', name);
      if (!source || source.Paused) return;
      this.releases.postpone(name);
      const status = await this.#apply(source, signal).catch((error: unknown) => ({
        Error: AppError.from(error).message,
      }));
      signal.throwIfAborted();
      await this.#record(source, status);
    });
  }

  #progressOf({ Name, ModifyIndex }: GitSourceRow): SourceProgress {
    const known = this.#progress.get(Name);
    const progress = known?.modifyIndex === ModifyIndex ? known : { modifyIndex: ModifyIndex, dueMs: 0 };
    this.#progress.set(Name, progress);
    return progress;
  }

  #read(source: GitSourceRow, signal: AbortSignal): ReturnType<ReadGitSource> {
    const { keyring, readGitSource, store } = this.#context;
    const { Password, SSHKey, Token, Seed } = openGitSecrets(keyring, source);
    requireProtectedPassword(source.URL, Password);
    const [newest] = source.Commits ?? [];
    const ofCompose = this.releases.needsCheckout(source) ? '' : newest?.Commit;
    // A source without Compose settings was created for job files, before there were others.
    const hasJobFiles =
      !source.Compose || source.AppliedCommit !== '' || hasAppliedObjects(store.snapshot(), source);
    const request = {
      url: source.URL,
      branch: source.Branch,
      path: source.Path,
      signers: source.Signers,
      username: source.Username,
      password: Password,
      caCertPem: source.CACertPEM,
      sshKey: SSHKey,
      knownHosts: source.KnownHosts,
      knownCommit: ofCompose ?? this.#progressOf(source).parsed?.commit ?? '',
      appliedCommit: source.AppliedCommit,
      seed: Seed || Token,
      compose: newest || namesCompose(source) ? 'yes' : hasJobFiles ? 'no' : 'maybe',
    } as const;
    return must(readGitSource, 'Git support')(request, signal);
  }

  /** Adds a Compose project's commit to the history unless it is the newest there, and hands its files to the release. */
  async #queue(source: GitSourceRow, Commit: string, checkout: ComposeCheckout): Promise<void> {
    const { writes, clock, store } = this.#context;
    try {
      rejectPruning(source);
      if (source.AccessorID === '')
        throw new AppError(
          'invalid',
          'a Compose project is released with an ACL token, but ACLs are disabled',
        );
      if (source.Commits?.[0]?.Commit !== Commit)
        await writes.write('queue Git commit', (tx) => {
          const stored = tx.get('gitSources', source.Name);
          const commit = { Commit, Subject: checkout.subject, Fetched: clock.nowIso() };
          if (stored?.ModifyIndex === source.ModifyIndex)
            tx.put('gitSources', withQueuedGitCommit(stored, commit));
        });
    } catch (error) {
      await checkout.remove();
      throw error;
    }
    const isCurrent = store.snapshot().get('gitSources', source.Name)?.ModifyIndex === source.ModifyIndex;
    await (isCurrent ? this.releases.start(source.Name, Commit, checkout) : checkout.remove());
  }

  async #apply(source: GitSourceRow, signal: AbortSignal): Promise<SyncStatus> {
    const { keyring, store, options, clock, self } = this.#context;
    const progress = this.#progressOf(source);
    const { commit, declared, checkout, error } = await this.#read(source, signal);
    const failed = (text: string): SyncStatus => ({
      FetchedCommit: commit,
      Error: `commit ${commit.slice(0, 12)}: ${text}`,
    });
    if (error !== undefined) return failed(error);
    if (declared) progress.parsed = { ...declared, commit };
    // The source may have been paused, changed or deleted during the fetch.
    const isChanged = store.snapshot().get('gitSources', source.Name)?.ModifyIndex !== source.ModifyIndex;
    if (isChanged || (source.AccessorID !== '' && !aclToken(store.snapshot(), source.AccessorID))) {
      await checkout?.remove();
      return isChanged
        ? { Error: '' }
        : failed(`the source's ACL token was deleted; "serai git update ${source.Name}" creates a new one`);
    }
    if (checkout) await this.#queue(source, commit, checkout);
    const [newest] = source.Commits ?? [];
    // Another branch or URL may have the commit that runs.
    const isReleased = newest?.State === 'released' && newest.Commit === commit;
    if (checkout || newest)
      return { FetchedCommit: commit, Error: '', ...(isReleased && { AppliedCommit: commit }) };
    const { objects, warnings, isPartial } = must(progress.parsed, 'the parsed commit');
    const Apply = {
      Source: `git:${source.Name}`,
      Objects: objects,
      Prune: source.Prune && !isPartial,
      DryRun: false,
      PlanID: '',
    };
    const args = {
      ...make(Apply_Run.request, {
        Commit: commit,
        AuthToken: openGitSecrets(keyring, source).Token,
        Namespace: source.Namespace,
        Region: options.region,
      }),
      Apply,
    };
    try {
      const { Result } = await self().call(Apply_Run, args, { signal });
      if (Result.Error !== '') return failed(Result.Error);
      const changes = Result.Changes ?? [];
      const postponed = changes
        .filter(({ Action, Details }) => Action === 'remove' && Details?.length)
        .map((change) => `${appliedObjectId(change)} is pruned ${change.Details?.[0]}`);
      const isNews = commit !== source.AppliedCommit || changes.some(({ Done }) => Done);
      return {
        FetchedCommit: commit,
        AppliedCommit: commit,
        Error: '',
        Held: shortened(
          changes
            .filter(({ Action }) => Action === 'hold')
            .map((change) => `${appliedObjectId(change)}: ${change.Details?.[0]}`),
        ),
        Undeployed: failedJobs(Result),
        // Admission warns only when a job is submitted, so its warnings are kept until the next change.
        ...(isNews && {
          AppliedAt: clock.nowIso(),
          Warnings: shortened([...postponed, ...warnings, ...(Result.Warnings ?? [])]),
        }),
      };
    } catch (cause) {
      return failed(AppError.from(cause).message);
    }
  }

  async #record(source: GitSourceRow, status: SyncStatus): Promise<void> {
    const { writes, clock, log } = this.#context;
    const error = status.Error.slice(0, maxMessageLength);
    const since = source.Error === '' ? clock.nowIso() : source.FailingSince;
    const fields = { ...status, Error: error, FailingSince: error === '' ? zeroTime : since };
    if (equalObjects(source, { ...source, ...fields })) return;
    if (error !== '') log.warn('failed to sync a Git source', { source: source.Name, error });
    await writes.write('record Git sync', (tx) => {
      const stored = tx.get('gitSources', source.Name);
      if (stored?.ModifyIndex === source.ModifyIndex) tx.put('gitSources', { ...stored, ...fields });
    });
  }
}

const shortened = (messages: readonly string[]): string[] =>
  messages.slice(0, maxMessages).map((text) => text.slice(0, maxMessageLength));

function failedJobs({ Undeployed }: ApplyResult): string[] {
  const failed = (Undeployed ?? []).filter(({ Failed }) => Failed);
  return shortened(failed.map((job) => `${appliedObjectId({ ...job, Kind: 'job' })}: ${job.Reason}`));
}
