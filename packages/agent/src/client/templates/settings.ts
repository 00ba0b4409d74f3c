// SPDX-License-Identifier: MPL-2.0
// What the `template` block of the agent says about all templates of this client.

import { AppError } from '#base';
import type { SourceName, TemplateEvaluator } from '#template';

export interface WaitSettings {
  readonly minMs: number;
  readonly maxMs: number;
}

export interface RetrySettings {
  /** tries in a row that may fail before the task does; 0: as many as it takes */
  readonly attempts: number;
  readonly backoffMs: number;
  readonly maxBackoffMs: number;
}

export interface TemplateSettings {
  /** functions that templates may not call */
  readonly denied: readonly string[];
  /** files are read and written in the task's and the shared directory only */
  readonly sandbox: boolean;
  readonly wait: WaitSettings;
  /** what a job's own `wait` is cut to; 0: no bound */
  readonly waitBounds: WaitSettings;
  /** how long a server may hold a question that has no new answer */
  readonly blockQueryWaitMs: number;
  readonly retry: Readonly<Record<Exclude<SourceName, 'local'>, RetrySettings>>;
}

const retry: RetrySettings = { attempts: 0, backoffMs: 250, maxBackoffMs: 60_000 };

export const defaultTemplateSettings: TemplateSettings = {
  denied: ['plugin', 'writeToFile'],
  sandbox: true,
  wait: { minMs: 5_000, maxMs: 240_000 },
  waitBounds: { minMs: 0, maxMs: 0 },
  blockQueryWaitMs: 300_000,
  retry: { nomad: retry, vault: retry, consul: retry },
};

const nsPerMs = 1_000_000;

/** Returns a template's effective `wait`: the quiet period before rendering, and the maximum delay. */
export function waitOf(
  asked: { readonly Min: number | null; readonly Max: number | null } | null,
  { wait, waitBounds }: Pick<TemplateSettings, 'wait' | 'waitBounds'>,
): WaitSettings {
  const min = asked?.Min ?? null;
  const max = asked?.Max ?? null;
  const minMs = min === null ? (asked ? 0 : wait.minMs) : min / nsPerMs;
  // four times the shortest where the job names that alone
  const maxMs = max === null ? (asked ? minMs * 4 : wait.maxMs) : max / nsPerMs;
  const from = Math.max(minMs, waitBounds.minMs);
  const to = waitBounds.maxMs > 0 ? Math.min(maxMs, waitBounds.maxMs) : maxMs;
  return { minMs: Math.min(from, Math.max(to, waitBounds.minMs)), maxMs: Math.max(to, waitBounds.minMs) };
}

/** The evaluator of a client that was built without one. */
export const noEvaluator: TemplateEvaluator = {
  render: () => Promise.reject(new AppError('unsupported', 'this client has no template evaluator')),
};
