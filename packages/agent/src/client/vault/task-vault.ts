// SPDX-License-Identifier: MPL-2.0
// Manages one task's Vault token over its lifetime: obtains it, renews it, and replaces it when Vault no longer knows
// it. A Vault outage does not affect a running task.

import type { Vault } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random, type Secret, type Timer } from '#base';
import { isVaultRefusal, renewSelf, revokeSelf, type VaultAuth, type VaultCaller } from '#vault';
import { taskEvents } from '../task/task-events.ts';
import type { TaskContext, TaskRun } from '../task-runner/task-hook.ts';
import { isFresh, nextStep, retryAfterMs } from './token-life.ts';
import type { HeldToken, TokenRecords } from './token-record.ts';
import type { VaultLogins } from './vault-logins.ts';

export interface TaskVaultParts {
  readonly logins: VaultLogins;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly records: TokenRecords;
  /** the client stops */
  readonly stopping: AbortSignal;
}

/** Least time between two looks at a token that somebody doubts. Milliseconds. */
const doubtPauseMs = 10_000;

export class TaskVault {
  readonly #parts: TaskVaultParts;
  readonly #vault: Vault;
  readonly #log: Logger;
  readonly #end = new AbortController();
  readonly #signal: AbortSignal;
  /** cuts the wait for the next look at the token short */
  #hurry: (() => void) | undefined;
  /** of the newest start; the others are over */
  #context: TaskContext;
  #held: HeldToken | undefined;
  #keeps = false;
  /** what is under way with the vault: one thing at a time */
  #step: Promise<void> | undefined;
  /** what is told of a new token; undefined: the next start finds it */
  #onNew: (() => Promise<void>) | undefined;

  constructor(context: TaskContext, vault: Vault, parts: TaskVaultParts) {
    this.#context = context;
    this.#vault = vault;
    this.#parts = parts;
    this.#log = context.log;
    this.#signal = AbortSignal.any([this.#end.signal, parts.stopping]);
  }

  get caller(): VaultCaller {
    return this.#parts.logins.caller(this.#vault.Cluster ?? '');
  }
  /** '' : that of the client's configuration */
  get namespace(): string {
    return this.#vault.Namespace;
  }
  /** @throws AppError before the task has one. */
  get token(): Secret {
    if (this.#held) return this.#held.token;
    throw new AppError('unavailable', 'the task has no Vault token yet');
  }

  /** A token that is good for a start. Waits as long as the vault is away; ends with the signal of the context. */
  async ready(context: TaskContext): Promise<Secret> {
    this.#context = context;
    const { clock, random } = this.#parts;
    this.#held ??= await this.#parts.records.load(context.paths);
    for (let failures = 1; ; failures++) {
      try {
        if (!this.#held || !isFresh(this.#held, clock.nowMs()))
          await Promise.race([this.#renewOrReplace(), aborted(context.signal)]);
        this.#keep();
        return this.token;
      } catch (error) {
        context.signal.throwIfAborted();
        const { code, message } = AppError.from(error);
        if (!['unavailable', 'timeout'].includes(code)) throw error;
        if (failures === 1) context.emit(taskEvents.template(`Waiting for Vault: ${message}`));
        await clock.sleep(retryAfterMs(failures, random.float()), context.signal);
      }
    }
  }

  /** The process runs: it is told of new tokens until the context's signal. */
  async beside(context: TaskContext, run: TaskRun, write: (token: Secret) => Promise<void>): Promise<void> {
    this.#context = context;
    this.#held ??= await this.#parts.records.load(context.paths);
    const tell = async (): Promise<void> => {
      await write(this.token);
      if (context.signal.aborted) return;
      const { ChangeMode: mode, ChangeSignal: signal } = this.#vault;
      if (mode === 'restart') run.process.restart('Vault: new Vault token acquired');
      else if (mode === 'signal') await run.process.signal(signal || 'SIGHUP');
    };
    this.#onNew = tell;
    context.signal.addEventListener('abort', () => {
      if (this.#onNew === tell) this.#onNew = undefined;
    });
    this.#keep();
  }

  /** The vault has refused it: it is looked at soon. */
  doubt(): void {
    const hurry = this.#hurry;
    this.#hurry = undefined;
    hurry?.();
  }

  /** The task is over. The vault is told, where nobody else would tell it. */
  close(): void {
    this.#end.abort();
    const held = this.#held;
    this.#held = undefined;
    if (!held || this.#parts.stopping.aborted || !this.#parts.logins.byIdentity(this.#context)) return;
    // The end of a task waits for no vault.
    void revokeSelf(this.caller, { token: held.token, namespace: this.namespace }).catch((error: unknown) => {
      // It runs out by itself.
      this.#log.debug('a vault token was not revoked', { reason: AppError.from(error).message });
    });
  }

  /** One loop for all starts of the task. */
  #keep(): void {
    if (this.#keeps || this.#signal.aborted) return;
    this.#keeps = true;
    this.#keepAlive()
      .catch((error: unknown) => {
        if (!this.#signal.aborted) this.#log.error('vault token is not renewed any more', { error });
      })
      .finally(() => {
        this.#keeps = false;
      });
  }

  async #keepAlive(): Promise<void> {
    const { clock, random, metrics } = this.#parts;
    for (let failures = 0; ; ) {
      const step = this.#held
        ? nextStep(this.#held, clock.nowMs(), random.float())
        : { kind: 'replace', afterMs: 0 };
      const waitsMs =
        failures > 0 ? retryAfterMs(failures, random.float()) : 'afterMs' in step ? step.afterMs : undefined;
      const mayRunOut = this.#vault.AllowTokenExpiration === true && step.kind !== 'renew';
      await this.#until(mayRunOut ? undefined : waitsMs);
      try {
        await this.#renewOrReplace();
        failures = 0;
      } catch (error) {
        this.#signal.throwIfAborted();
        failures += 1;
        metrics.incr('nomad.client.vault.renew_token_error');
        const reason = AppError.from(error).message;
        if (failures === 1) this.#log.warn('the vault token of the task waits for its vault', { reason });
      }
    }
  }

  /** … or a moment after somebody has doubted the token; undefined: only then. */
  #until(afterMs: number | undefined): Promise<void> {
    const { clock } = this.#parts;
    const signal = this.#signal;
    return new Promise((resolve, reject) => {
      let timer: Timer | undefined;
      const onAbort = (): void => {
        timer?.cancel();
        reject(signal.reason);
      };
      const wakeAfter = (ms: number): void => {
        timer?.cancel();
        timer = clock.after(ms, () => {
          signal.removeEventListener('abort', onAbort);
          resolve();
        });
      };
      signal.addEventListener('abort', onAbort, { once: true });
      if (afterMs !== undefined) wakeAfter(afterMs);
      this.#hurry =
        afterMs !== undefined && afterMs < doubtPauseMs ? undefined : () => wakeAfter(doubtPauseMs);
    });
  }

  /** A token that the vault does not know any more, or will not renew, is replaced; the task hears of that alone. */
  #renewOrReplace(): Promise<void> {
    this.#step ??= this.#doStep().finally(() => {
      this.#step = undefined;
    });
    return this.#step;
  }

  async #doStep(): Promise<void> {
    const signal = this.#signal;
    const held = this.#held;
    if (held && nextStep(held, this.#parts.clock.nowMs(), 0).kind !== 'replace') {
      try {
        const { token } = held;
        await this.#hold(await renewSelf(this.caller, { token, namespace: this.namespace, signal }), held);
        return;
      } catch (error) {
        if (signal.aborted || !isVaultRefusal(error)) throw error;
        this.#parts.metrics.incr('nomad.client.vault.renew_token_failure');
        this.#log.info('the vault token of the task is replaced', { reason: AppError.from(error).message });
      }
    }
    await this.#hold(await this.#parts.logins.newToken(this.#context, this.#vault, signal), undefined);
    await this.#onNew?.();
  }

  async #hold(auth: VaultAuth, before: HeldToken | undefined): Promise<void> {
    const leaseMs = auth.leaseSeconds * 1_000;
    this.#held = {
      // A renewal need not repeat it.
      token: auth.token.reveal() === '' && before ? before.token : auth.token,
      leaseMs,
      firstLeaseMs: before?.firstLeaseMs ?? leaseMs,
      renewable: auth.renewable,
      sinceMs: this.#parts.clock.nowMs(),
    };
    await this.#parts.records.store(this.#context.paths, this.#held);
  }
}

/** Never resolves. */
function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(AppError.from(signal.reason)), { once: true });
  });
}
