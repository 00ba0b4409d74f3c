// SPDX-License-Identifier: MPL-2.0
// Renders templates in child processes, which start on demand and stop when idle (docs/adr/0014-template-evaluator.md).

import { AppError, type Clock, type Timer } from '#base';
import type { RenderOwner, RenderRequest, RenderResult, TemplateEvaluator } from './contract.ts';
import { type EvaluatorOptions, EvaluatorProcess } from './evaluator-process.ts';
import { FairQueue } from './fair-queue.ts';
import { evaluatorIdleTimeoutMs, maxEvaluators } from './limits.ts';

interface Queued extends RenderOwner {
  readonly request: RenderRequest;
  readonly result: PromiseWithResolvers<RenderResult>;
}

/** Renders task templates in a bounded pool of child processes, which it shares fairly among namespaces and jobs. */
export class EvaluatorPool implements TemplateEvaluator {
  readonly #options: EvaluatorOptions;
  readonly #clock: Clock;
  readonly #queue = new FairQueue<Queued>();
  readonly #busy = new Set<EvaluatorProcess>();
  /** The most recently used process is last and is reused first, so that surplus ones time out. */
  readonly #idle = new Map<EvaluatorProcess, Timer>();
  #isStopped = false;

  constructor(options: EvaluatorOptions, { clock }: { readonly clock: Clock }) {
    this.#options = options;
    this.#clock = clock;
  }

  async render(request: RenderRequest, owner: RenderOwner): Promise<RenderResult> {
    const { signal } = owner;
    signal.throwIfAborted();
    const queued: Queued = { ...owner, request, result: Promise.withResolvers() };
    // A request that is already running keeps its namespace's turn until it ends.
    const onAbort = (): void => {
      this.#queue.remove(queued);
      queued.result.reject(signal.reason);
    };
    signal.addEventListener('abort', onAbort, { once: true });
    this.#queue.add(queued);
    this.#dispatch();
    try {
      return await queued.result.promise;
    } finally {
      signal.removeEventListener('abort', onAbort);
    }
  }

  /** Kills all processes and fails open and later requests. */
  stop(): void {
    this.#isStopped = true;
    for (const evaluator of [...this.#busy, ...this.#idle.keys()]) this.#discard(evaluator);
  }

  #dispatch(): void {
    while (this.#queue.running < maxEvaluators) {
      const queued = this.#queue.take();
      if (!queued) return;
      void this.#run(queued.request)
        .then(queued.result.resolve, queued.result.reject)
        .finally(() => {
          this.#queue.finish(queued);
          this.#dispatch();
        });
    }
  }

  async #run(request: RenderRequest): Promise<RenderResult> {
    if (this.#isStopped) throw new AppError('canceled', 'the agent is shutting down');
    const evaluator = this.#acquire(request.options.name);
    this.#busy.add(evaluator);
    try {
      return await evaluator.render(request);
    } finally {
      this.#busy.delete(evaluator);
      if (evaluator.isUsable) {
        const discard = (): void => this.#discard(evaluator);
        this.#idle.set(evaluator, this.#clock.after(evaluatorIdleTimeoutMs, discard, { unref: true }));
      }
    }
  }

  #acquire(name: string): EvaluatorProcess {
    for (const [evaluator, timer] of [...this.#idle].reverse()) {
      timer.cancel();
      this.#idle.delete(evaluator);
      if (evaluator.isUsable) return evaluator;
    }
    try {
      return new EvaluatorProcess(this.#options, this.#clock);
    } catch (cause) {
      const reason = `the evaluator process did not start (${AppError.from(cause).message})`;
      throw new AppError('unavailable', `template: ${name}: ${reason}; check the node's free memory`, {
        cause,
      });
    }
  }

  #discard(evaluator: EvaluatorProcess): void {
    this.#idle.get(evaluator)?.cancel();
    this.#idle.delete(evaluator);
    evaluator.stop();
  }
}
