// SPDX-License-Identifier: MPL-2.0
// Renews a running task's workload identities before they expire, and notifies the task according to their
// `change_mode`.

import type { WorkloadIdentity } from '@serai/api';
import { AppError, type Clock, type Logger, type Random } from '#base';
import { workloadIdentityName } from '#secrets';
import type { TaskContext, TaskRun } from '../task-runner/task-hook.ts';
import type { IdentitySigner } from './identity-signer.ts';
import { askedIdentities, issueIdentities } from './task-identities.ts';

export interface IdentityNeeds {
  /** signs what tasks may prove about themselves */
  readonly identities: IdentitySigner;
  readonly clock: Clock;
  readonly random: Random;
}

/** A token is replaced after half of its life, and a random part of a tenth of it. */
const renewAt = 0.5;
const renewSpread = 0.1;
/** Shortest pause between two attempts, in milliseconds. */
const leastPauseMs = 1_000;
const nsPerMs = 1e6;

/**
 * Returns the delay in milliseconds until a task's workload identities must be renewed, or undefined if none expires.
 */
export function renewAfterMs(identities: readonly WorkloadIdentity[], random: number): number | undefined {
  const lives = identities.flatMap(({ TTL }) => (TTL ? [TTL / nsPerMs] : []));
  if (lives.length === 0) return undefined;
  return Math.max(leastPauseMs, Math.min(...lives) * (renewAt + random * renewSpread));
}

/** Keeps renewing a task's workload identities until its process exits. */
export async function renewIdentities(
  context: TaskContext,
  run: TaskRun,
  { identities, clock, random }: IdentityNeeds,
): Promise<void> {
  const { log, signal } = context;
  const asked = askedIdentities(context.task);
  if (renewAfterMs(asked, 0) === undefined) return;
  const pauseMs = (): number => renewAfterMs(asked, random.float()) ?? leastPauseMs;
  // how old the tokens of a recovered task are is unknown
  for (let nextMs = run.recovered ? 0 : pauseMs(); ; ) {
    if (nextMs > 0) await clock.sleep(nextMs, signal);
    try {
      await issueIdentities(context, run.setup, identities);
      nextMs = pauseMs();
    } catch (error) {
      signal.throwIfAborted();
      log.warn('identities of the task were not renewed', { reason: AppError.from(error).message });
      // Several attempts fit before the end of the old ones.
      nextMs = Math.max(leastPauseMs, pauseMs() / 10);
      continue;
    }
    await tell(asked, run.process, log);
  }
}

async function tell(
  asked: readonly WorkloadIdentity[],
  task: TaskRun['process'],
  log: Logger,
): Promise<void> {
  const changed = asked.filter(({ TTL }) => TTL);
  const restarts = changed.find(({ ChangeMode }) => ChangeMode === 'restart');
  try {
    if (restarts) {
      task.restart(`Identity "${workloadIdentityName(restarts)}" was renewed`);
      return;
    }
    const signals = changed.filter(({ ChangeMode }) => ChangeMode === 'signal');
    for (const signal of new Set(signals.map(({ ChangeSignal }) => ChangeSignal ?? 'SIGHUP')))
      await task.signal(signal);
  } catch (error) {
    log.warn('the task was not told of its new identity', { reason: AppError.from(error).message });
  }
}
