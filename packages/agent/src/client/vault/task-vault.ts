// SPDX-License-Identifier: MPL-2.0
// Manages one task's Vault token over its lifetime: obtains it, renews it, and replaces it when Vault no longer knows
// it. A Vault outage does not affect a running task.

import type { Vault } from '@serai/api';
import { AppError, type Clock, type Logger, type Metrics, type Random, type Secret, type Timer } from '#base';
import type { TaskVaultToken, VaultTokenStore } from '#vault';
import {
  isLeaseFresh,
  isVaultRejection,
  nextLeaseStep,
  renewSelf,
  revokeSelf,
  type VaultAuth,
  type VaultCaller,
  vaultBackoffMs,
} from '#vault';
import { taskEvents } from '../task/task-events.ts';
import type { TaskContext, TaskRun } from '../task-runner/task-hook.ts';
import type { VaultLogins } from './vault-logins.ts';

/** Dependencies shared by the Vault token managers of all tasks. */
export interface TaskVaultDependencies {
  readonly logins: VaultLogins;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
  readonly records: VaultTokenStore;
  /** Aborted when the client stops. */
  readonly stopping: AbortSignal;
}

/** Minimum time in milliseconds between two checks of a token that Vault has denied. */
const recheckDelayMs = 10_000;

/** Obtains, renews and replaces the Vault token of one task. */
export class TaskVault {
  readonly #deps: TaskVaultDependencies;
  readonly #vault: Vault;
  readonly #log: Logger;
  readonly #end = new AbortController();
  readonly #signal: AbortSignal;
  /** Shortens the wait until the next token check. */
  #wakeEarly: (() => void) | undefined;
  /** The context of the task's latest start. */
  #context: TaskContext;
  #current: TaskVaultToken | undefined;
  #keeps = false;
  /** The renewal or login in progress. Only one runs at a time. */
  #step: Promise<void> | undefined;
  /** Applies the change mode after a new token. Undefined while the task is not running. */
  #onNew: (() => Promise<void>) | undefined;

  constructor(context: TaskContext, vault: Vault, deps: TaskVaultDependencies) {
    this.#context = context;
    this.#vault = vault;
    this.#deps = deps;
    this.#log = context.log;
    this.#signal = AbortSignal.any([this.#end.signal, deps.stopping]);
  }

  get caller(): VaultCaller {
    return this.#deps.logins.caller(this.#vault.Cluster ?? '');
  }
  /** The task's Vault namespace. Empty for the one in the client's configuration. */
  get namespace(): string {
    return this.#vault.Namespace;
  }
  /** The current token. @throws AppError if the task has none yet */
  get token(): Secret {
    if (this.#current) return this.#current.token;
    throw new AppError('unavailable', 'the task has no Vault token yet');
  }

  /** Returns a token to start the task with. Retries while Vault is unavailable, until the context is aborted. */
  async ready(context: TaskContext): Promise<Secret> {
    this.#context = context;
    const { clock, random } = this.#deps;
    this.#current ??= await this.#deps.records.load(context.paths.stateDir);
    for (let failures = 1; ; failures++) {
      try {
        if (!this.#current || !isLeaseFresh(this.#current, clock.nowMs()))
          await Promise.race([this.#renewOrReplace(), aborted(context.signal)]);
        this.#keep();
        return this.token;
      } catch (error) {
        context.signal.throwIfAborted();
        const { code, message } = AppError.from(error);
        if (!['unavailable', 'timeout'].includes(code)) throw error;
        if (failures === 1) context.emit(taskEvents.template(`Waiting for Vault: ${message}`));
        await clock.sleep(vaultBackoffMs(failures, random.float()), context.signal);
      }
    }
  }

  /** While the task runs, passes each new token to `write` and applies the change mode. */
  async whileRunning(
    context: TaskContext,
    run: TaskRun,
    write: (token: Secret) => Promise<void>,
  ): Promise<void> {
    this.#context = context;
    this.#current ??= await this.#deps.records.load(context.paths.stateDir);
    const notifyTask = async (): Promise<void> => {
      await write(this.token);
      if (context.signal.aborted) return;
      const { ChangeMode: mode, ChangeSignal: signal } = this.#vault;
      if (mode === 'restart') run.process.restart('Vault: new Vault token acquired');
      else if (mode === 'signal') await run.process.signal(signal || 'SIGHUP');
    };
    this.#onNew = notifyTask;
    context.signal.addEventListener('abort', () => {
      if (this.#onNew === notifyTask) this.#onNew = undefined;
    });
    this.#keep();
  }

  /** Schedules an early check of the token, after Vault has denied a request. */
  recheck(): void {
    const wakeEarly = this.#wakeEarly;
    this.#wakeEarly = undefined;
    wakeEarly?.();
  }

  /** Stops renewing. Revokes a token that was obtained with a workload identity, since the servers don't know it. */
  close(): void {
    this.#end.abort();
    const current = this.#current;
    this.#current = undefined;
    if (!current || this.#deps.stopping.aborted || !this.#deps.logins.byIdentity(this.#context)) return;
    // Stopping a task must not wait for Vault.
    void revokeSelf(this.caller, { token: current.token, namespace: this.namespace }).catch(
      (error: unknown) => {
        // It expires on its own.
        this.#log.debug('failed to revoke Vault token', { reason: AppError.from(error).message });
      },
    );
  }

  /** Starts the renewal loop, which spans restarts of the task. */
  #keep(): void {
    if (this.#keeps || this.#signal.aborted) return;
    this.#keeps = true;
    this.#keepAlive()
      .catch((error: unknown) => {
        if (!this.#signal.aborted) this.#log.error('stopped renewing Vault token', { error });
      })
      .finally(() => {
        this.#keeps = false;
      });
  }

  async #keepAlive(): Promise<void> {
    const { clock, random, metrics } = this.#deps;
    for (let failures = 0; ; ) {
      const step = this.#current
        ? nextLeaseStep(this.#current, clock.nowMs(), random.float())
        : { kind: 'replace', afterMs: 0 };
      const waitsMs =
        failures > 0
          ? vaultBackoffMs(failures, random.float())
          : 'afterMs' in step
            ? step.afterMs
            : undefined;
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
        if (failures === 1) this.#log.warn('failed to renew Vault token; retrying', { reason });
      }
    }
  }

  /** Resolves after `afterMs`, or shortly after `recheck`. With undefined, only after `recheck`. */
  #until(afterMs: number | undefined): Promise<void> {
    const { clock } = this.#deps;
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
      this.#wakeEarly =
        afterMs !== undefined && afterMs < recheckDelayMs ? undefined : () => wakeAfter(recheckDelayMs);
    });
  }

  /** Renews the token, or replaces it if Vault won't. Only a replacement triggers the change mode. */
  #renewOrReplace(): Promise<void> {
    this.#step ??= this.#doStep().finally(() => {
      this.#step = undefined;
    });
    return this.#step;
  }

  async #doStep(): Promise<void> {
    const signal = this.#signal;
    const current = this.#current;
    if (current && nextLeaseStep(current, this.#deps.clock.nowMs(), 0).kind !== 'replace') {
      try {
        const { token } = current;
        await this.#hold(await renewSelf(this.caller, { token, namespace: this.namespace, signal }), current);
        return;
      } catch (error) {
        if (signal.aborted || !isVaultRejection(error)) throw error;
        this.#deps.metrics.incr('nomad.client.vault.renew_token_failure');
        this.#log.info('replacing Vault token', { reason: AppError.from(error).message });
      }
    }
    await this.#hold(await this.#deps.logins.newToken(this.#context, this.#vault, signal), undefined);
    await this.#onNew?.();
  }

  async #hold(auth: VaultAuth, before: TaskVaultToken | undefined): Promise<void> {
    const leaseMs = auth.leaseSeconds * 1_000;
    this.#current = {
      // A renewal response may omit the token.
      token: auth.token.reveal() === '' && before ? before.token : auth.token,
      leaseMs,
      firstLeaseMs: before?.firstLeaseMs ?? leaseMs,
      renewable: auth.renewable,
      sinceMs: this.#deps.clock.nowMs(),
    };
    await this.#deps.records.store(this.#context.paths.stateDir, this.#current);
  }
}

/** Rejects when the signal is aborted, and never resolves. */
function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener('abort', () => reject(AppError.from(signal.reason)), { once: true });
  });
}
