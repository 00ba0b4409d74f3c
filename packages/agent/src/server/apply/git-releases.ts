// SPDX-License-Identifier: MPL-2.0
// Takes the newest commit of each Compose source through its build and release, on the leader.

import { type GitCommit, GitCompose, isOperationOpen, make } from '@serai/api';
import { AppError, poll, Semaphore, type TaskSet } from '#base';
import type { GitReleaseRefusal, GitReleaseReport, GitReleaseRequest } from '#model';
import {
  awaitsGitRelease,
  type GitSourceRow,
  gitOverride,
  type StateReader,
  withGitCommit,
  withGitProject,
  withGitRetry,
} from '#state';
import { openGitSecrets } from '../keyring/git-secrets.ts';
import type { ApplyContext, ComposeCheckout } from './context.ts';
import { boundedReason, logTail, releaseObstacle, renameObstacle, settleGitRelease } from './git-results.ts';

/** Maximum number of commits that the leader builds at once. Others stay queued. */
const maxConcurrentGitBuilds = 4;
/** Interval at which a running build's log is stored, in milliseconds. */
const storeLogMs = 3_000;
/** Milliseconds before a commit is tried again after an outage: a quarter of its age, within these bounds. */
const outageRetry = { minMs: 30_000, maxMs: 600_000 } as const;

/** The work on one commit of a source, until its release is submitted or refused. */
interface Attempt {
  readonly number: number;
  readonly abort: AbortController;
  readonly ended: Promise<void>;
  isBuilding: boolean;
}

const releasingCommit = ({ Commits }: GitSourceRow): GitCommit | undefined =>
  Commits?.find(({ State }) => State === 'releasing');

/** Whether a source's commit was blocked for a stop or a release by someone else that no longer applies. */
const hasOutdatedBlock = (state: StateReader, source: GitSourceRow): boolean =>
  source.Commits?.[0]?.State === 'blocked' &&
  Boolean(source.Override) &&
  gitOverride(state, source) !== source.Override;

/** Builds and releases the commits that syncs have queued. All progress is in the state, so the next leader continues. */
export class GitReleases {
  readonly #context: ApplyContext;
  readonly #attempts = new Map<string, Attempt>();
  readonly #retryAtMs = new Map<string, number>();
  readonly #building = new Semaphore(maxConcurrentGitBuilds);
  #term: TaskSet | undefined;

  constructor(context: ApplyContext) {
    this.#context = context;
  }

  /** Stops the builds that are no longer wanted, and records the releases that have ended. Builds end with `term`. */
  tick(term: TaskSet): void {
    this.#term = term;
    const state = this.#context.store.snapshot();
    for (const name of this.#retryAtMs.keys())
      if (!state.get('gitSources', name)) this.#retryAtMs.delete(name);
    for (const [name, attempt] of this.#attempts)
      if (!isCurrent(attempt, state.get('gitSources', name))) attempt.abort.abort();
    for (const source of state.list('gitSources')) {
      if (hasOutdatedBlock(state, source))
        term.run(`blocked commit of Git source ${source.Name}`, () => this.#unblock(source.Name));
      const commit = releasingCommit(source);
      const operation = commit && state.get('operations', commit.OperationID);
      // The build's log is stored first.
      const isLogged = this.#attempts.get(source.Name)?.number !== commit?.Number;
      if (commit && isLogged && !(operation && isOperationOpen(operation)))
        term.run(`release of Git source ${source.Name}`, async () => {
          await this.#context.writes.write('record Git release', (tx) =>
            settleGitRelease(this.#context, tx, source.Name),
          );
        });
    }
  }

  async #unblock(name: string): Promise<void> {
    const { writes, clock } = this.#context;
    await writes.write('retry Git commit', (tx) => {
      const source = tx.get('gitSources', name);
      if (source && hasOutdatedBlock(tx, source)) tx.put('gitSources', withGitRetry(source, clock.nowIso()));
    });
  }

  /** Whether a source's newest commit waits for its files. */
  needsCheckout(source: GitSourceRow): boolean {
    const attempt = this.#attempts.get(source.Name);
    const isTaken = attempt !== undefined && isCurrent(attempt, source) && !attempt.abort.signal.aborted;
    return !source.Paused && awaitsGitRelease(source.Commits?.[0]) && !isTaken;
  }

  /** Returns the monotonic time at which a source's newest commit needs a sync. */
  dueMs(source: GitSourceRow): number {
    if (!this.needsCheckout(source)) return Number.POSITIVE_INFINITY;
    const hasFailed = source.Error !== '' || source.Commits?.[0]?.Reason !== '';
    return hasFailed ? (this.#retryAtMs.get(source.Name) ?? 0) : 0;
  }

  /** Delays the next attempt of a source, in case this one meets an outage. */
  postpone(name: string): void {
    const { clock, store } = this.#context;
    const [newest] = store.snapshot().get('gitSources', name)?.Commits ?? [];
    const ageMs = awaitsGitRelease(newest) ? clock.nowMs() - Date.parse(newest.Fetched) : 0;
    const waitMs = Math.min(Math.max(ageMs / 4, outageRetry.minMs), outageRetry.maxMs);
    this.#retryAtMs.set(name, clock.monotonicMs() + waitMs);
  }

  /** Begins to release a source's newest commit if that waits for this checkout, which is removed in the end. */
  async start(name: string, commit: string, checkout: ComposeCheckout): Promise<void> {
    const source = this.#context.store.snapshot().get('gitSources', name);
    const newest = source?.Commits?.[0];
    const term = this.#term;
    if (!source || newest?.Commit !== commit || !this.needsCheckout(source) || !term || term.signal.aborted)
      return await checkout.remove();

    const stopped = this.stop(name);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const attempt = { number: newest.Number, abort: new AbortController(), ended, isBuilding: false };
    this.#attempts.set(name, attempt);
    term.run(`commit of Git source ${name}`, async (ofTerm) => {
      const signal = AbortSignal.any([ofTerm, attempt.abort.signal]);
      try {
        await stopped;
        await this.#awaitEarlierRelease(name, signal);
        await this.#building.run(signal, () => this.#build(name, attempt, checkout, signal));
      } catch (error) {
        if (!signal.aborted) throw error;
      } finally {
        this.postpone(name);
        if (this.#attempts.get(name) === attempt) this.#attempts.delete(name);
        await checkout.remove().finally(resolve);
      }
    });
  }

  /** Stops a source's build, and waits until its process has ended. */
  async stop(name: string): Promise<void> {
    const attempt = this.#attempts.get(name);
    attempt?.abort.abort();
    await attempt?.ended;
  }

  /** A release is planned against the project as the one before it has left it. */
  async #awaitEarlierRelease(name: string, signal: AbortSignal): Promise<void> {
    const { store, clock } = this.#context;
    await poll({ clock, signal }, { everyMs: 250, forMs: Number.POSITIVE_INFINITY }, async () => {
      const source = store.snapshot().get('gitSources', name);
      return !source || !releasingCommit(source);
    });
    signal.throwIfAborted();
  }

  async #build(
    name: string,
    attempt: Attempt,
    checkout: ComposeCheckout,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#context;
    const begun = { State: 'building', Log: '', Started: clock.nowIso() };
    const source = await this.#change(name, attempt, (row, commit, state) => ({
      ...withGitCommit(row, commit, begun),
      Override: gitOverride(state, row) ?? '',
    }));
    if (!source) return;
    attempt.isBuilding = true;

    let Log = '';
    let storedAtMs = clock.monotonicMs();
    let refusal: GitReleaseRefusal | undefined;
    const onReport = async (report: GitReleaseReport): Promise<void> => {
      if (report.kind === 'refused') refusal ??= report.refusal;
      else if (report.kind === 'project') await this.#claimProject(name, attempt, report);
      else Log = logTail(Log + report.text);
      if (clock.monotonicMs() < storedAtMs + storeLogMs) return;
      storedAtMs = clock.monotonicMs();
      await this.#change(name, attempt, (row, commit) => withGitCommit(row, commit, { Log }));
    };
    await checkout.release(this.#requestFor(source), { signal, onReport }).catch((error: unknown) => {
      const { code, message } = AppError.from(error);
      refusal ??= { State: code === 'limit' || code === 'conflict' ? 'failed' : 'queued', Reason: message };
    });

    await this.#context.writes.write('record Git build', (tx) => {
      const row = tx.get('gitSources', name);
      const commit = row?.Commits?.find((each) => each.Number === attempt.number);
      if (!row || !commit || row.CreateIndex !== source.CreateIndex) return;
      const result = signal.aborted ? { State: 'queued' } : resultOf(refusal, clock.nowIso());
      // Submitting the release has changed the state already.
      const isOpen = commit.State === 'building';
      tx.put('gitSources', withGitCommit(row, commit, { Log, ...(isOpen && result) }));
    });
  }

  /** Records which project a source releases, and what its env files set. @throws AppError if it may not */
  async #claimProject(
    name: string,
    attempt: Attempt,
    { id: Project, envNames: EnvNames }: Extract<GitReleaseReport, { kind: 'project' }>,
  ): Promise<void> {
    let obstacle: AppError | undefined;
    await this.#change(name, attempt, (row, _, state) => {
      // Another name fails the commit. The rest can be fixed without a new one.
      const rename = renameObstacle(row, Project);
      const message = rename ?? releaseObstacle(this.#context, state, { ...row, Project });
      if (message) obstacle = new AppError(rename ? 'conflict' : 'denied', message);
      if (obstacle) return row;
      return { ...(row.Project === Project ? row : withGitProject(state, row, Project)), EnvNames };
    });
    if (obstacle) throw obstacle;
  }

  #requestFor(source: GitSourceRow): GitReleaseRequest {
    const { keyring } = this.#context;
    const { Token, Values } = openGitSecrets(keyring, source);
    return {
      source: source.Name,
      namespace: source.Namespace,
      token: Token,
      commit: source.Commits?.[0]?.Commit ?? '',
      repository: /([^/:]+?)(\.git)?\/?$/.exec(source.URL)?.[1] ?? source.Name,
      path: source.Path,
      compose: source.Compose ?? make(GitCompose, {}),
      values: Values ?? {},
      losses: source.Override ? [source.Override] : [],
      knownEnvNames: source.KnownEnvNames ?? null,
      accepted: source.Commits?.[0]?.Accepted ?? [],
    };
  }

  /** Changes a source if the attempt is still wanted, and returns the result. */
  async #change(
    name: string,
    attempt: Attempt,
    change: (source: GitSourceRow, commit: GitCommit, state: StateReader) => GitSourceRow,
  ): Promise<GitSourceRow | undefined> {
    const { result } = await this.#context.writes.write('record Git build', (tx) => {
      const source = tx.get('gitSources', name);
      const commit = source?.Commits?.[0];
      if (!source || !commit || !isCurrent(attempt, source) || attempt.abort.signal.aborted) return undefined;
      const changed = change(source, commit, tx);
      if (changed !== source) tx.put('gitSources', changed);
      return changed;
    });
    return result;
  }
}

/** Whether an attempt is for a source's newest commit, and nothing has stopped it or queued that commit again. */
function isCurrent({ number, isBuilding }: Attempt, source: GitSourceRow | undefined): boolean {
  const newest = source?.Commits?.[0];
  if (!source || source.Paused || newest?.Number !== number) return false;
  return isBuilding ? newest.State !== 'queued' : awaitsGitRelease(newest);
}

function resultOf(refusal: GitReleaseRefusal | undefined, nowIso: string): Partial<GitCommit> {
  const { State = 'queued', Reason = 'its process was interrupted', ...details } = refusal ?? {};
  return { ...details, State, Reason: boundedReason(Reason), ...(State !== 'queued' && { Ended: nowIso }) };
}
