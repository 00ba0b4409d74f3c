// SPDX-License-Identifier: MPL-2.0
// Pulls images. Concurrent requests for the same image with the same credentials share one pull.

import { decode } from '@serai/api';
import { AppError, type Clock } from '#base';
import type { EngineClient } from '../engine/engine-client.ts';
import { pullError } from '../engine/engine-error.ts';
import { jsonLines } from '../engine/frames.ts';
import { ProgressLine } from '../engine/objects.ts';
import { authHeader, type RegistryLogin } from './credential-helper.ts';
import { dockerHubHost, type ImageReference } from './image-reference.ts';
import { PullProgress } from './pull-progress.ts';

/** Interval in milliseconds between progress events of a pull. It is long because a task keeps only ten events. */
const progressIntervalMs = 120_000;
/** Longest interval in milliseconds between checks for a stalled pull. */
const stallCheckIntervalMs = 10_000;

/** A Docker image pull, with its registry credentials and timeouts. */
export interface PullRequest {
  readonly image: ImageReference;
  readonly login: RegistryLogin | undefined;
  /** Only Podman can do this for a single pull. */
  readonly skipsTlsVerification?: boolean;
  readonly timeoutMs: number;
  /** Longest time without progress while downloading, or 0 for no limit. */
  readonly stallTimeoutMs: number;
  readonly signal: AbortSignal;
  readonly report: (message: string) => void;
}

interface Pull {
  readonly done: Promise<void>;
  readonly abort: AbortController;
  readonly listeners: Set<PullRequest['report']>;
}

/** Pulls Docker images, sharing one pull between identical concurrent requests. */
export class ImagePuller {
  readonly #engine: EngineClient;
  readonly #clock: Clock;
  readonly #running = new Map<string, Pull>();

  constructor(deps: { readonly engine: EngineClient; readonly clock: Clock }) {
    this.#engine = deps.engine;
    this.#clock = deps.clock;
  }

  /** Pulls an image. @throws AppError with the registry's message, or `canceled` if the signal is aborted */
  async pull(request: PullRequest): Promise<void> {
    const { signal } = request;
    const key = JSON.stringify([request.image.name, request.login ?? null, request.skipsTlsVerification]);
    const pull = this.#running.get(key) ?? this.#begin(key, request);
    const report = (message: string): void => request.report(message);
    pull.listeners.add(report);
    const given = Promise.withResolvers<never>();
    const giveUp = (): void => given.reject(new AppError('canceled', 'the image pull was canceled'));
    if (signal.aborted) giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    try {
      await Promise.race([pull.done, given.promise]);
    } finally {
      signal.removeEventListener('abort', giveUp);
      pull.listeners.delete(report);
      if (pull.listeners.size === 0) {
        // A later request starts a new pull instead of joining this aborted one.
        if (this.#running.get(key) === pull) this.#running.delete(key);
        pull.abort.abort();
      }
    }
  }

  #begin(key: string, request: PullRequest): Pull {
    const abort = new AbortController();
    const listeners: Pull['listeners'] = new Set();
    const report = (message: string): void => {
      for (const listener of listeners) listener(message);
    };
    const done = this.#run({ ...request, report }, abort);
    done.catch(() => {}); // The waiters receive the error.
    const pull = { done, abort, listeners };
    this.#running.set(key, pull);
    return pull;
  }

  async #run(request: PullRequest, abort: AbortController): Promise<void> {
    const { image, login } = request;
    const progress = new PullProgress();
    const limits = this.#limits(request, { progress, abort });
    try {
      const { route, query } = pullRoute(request);
      const stream = await this.#engine.open('POST', route, {
        what: `pulling ${image.name}`,
        query,
        headers: authHeader(login),
        signal: abort.signal,
      });
      for await (const line of jsonLines(stream)) {
        limits.onActivity();
        const { error } = decode(ProgressLine, line);
        if (error) throw pullError(image.name, error);
        progress.add(line);
      }
    } catch (error) {
      throw limits.reached() ?? error;
    } finally {
      limits.cancel();
    }
  }

  #limits(
    { image, timeoutMs, stallTimeoutMs, report }: PullRequest,
    { progress, abort }: { readonly progress: PullProgress; readonly abort: AbortController },
  ): { onActivity(): void; reached(): AppError | undefined; cancel(): void } {
    const clock = this.#clock;
    let reached: AppError | undefined;
    let lastActivityMs = clock.monotonicMs();
    const end = (why: string): void => {
      reached ??= new AppError('timeout', `pulling ${image.name} failed: ${why}; ${progress.text}`);
      abort.abort();
    };
    const timers = [
      clock.after(timeoutMs, () => end(`it took longer than image_pull_timeout, ${timeoutMs / 1000} s`)),
      clock.every(progressIntervalMs, () => report(`Downloading image: ${progress.text}`)),
      clock.every(Math.max(50, Math.min(stallTimeoutMs / 4, stallCheckIntervalMs)), () => {
        const silentMs = clock.monotonicMs() - lastActivityMs;
        if (stallTimeoutMs > 0 && silentMs > stallTimeoutMs && !progress.isFetched)
          end(`no progress within pull_activity_timeout, ${stallTimeoutMs / 1000} s`);
      }),
    ];
    return {
      onActivity: () => {
        lastActivityMs = clock.monotonicMs();
      },
      reached: () => reached,
      cancel: () => {
        for (const timer of timers) timer.cancel();
      },
    };
  }
}

function pullRoute({ image, skipsTlsVerification }: PullRequest): {
  route: string;
  query: Record<string, string>;
} {
  const { repository, tag, digest } = image;
  if (skipsTlsVerification) {
    // Podman's own route would look for a name without a registry in other registries than Docker Hub.
    const isShort = image.registry === dockerHubHost && !/^[^/.]*\.[^/]*\//.test(repository);
    const reference = `${isShort ? `${dockerHubHost}/` : ''}${image.name}`;
    return { route: '/libpod/images/pull', query: { reference, tlsVerify: 'false' } };
  }
  const query = digest === '' ? { fromImage: repository, tag } : { fromImage: `${repository}@${digest}` };
  return { route: '/images/create', query };
}
