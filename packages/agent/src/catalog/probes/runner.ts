// SPDX-License-Identifier: MPL-2.0
// Tries a check again and again.

import { AppError, type Clock, type Random } from '#base';
import { argsOf, kindOf } from '../input/check-rules.ts';
import type { CheckDefinition } from '../input/definitions.ts';
import { probeHttp } from './http.ts';
import { probeGrpc, probePing } from './http2.ts';
import { clip, defaultOutputBytes, type Found } from './outcome.ts';
import { probeTcp, probeUdp } from './socket.ts';

/** For one try where a check says nothing else. Milliseconds. */
const defaultTimeoutMs = 10_000;
/** … for a program. Milliseconds. */
const defaultScriptTimeoutMs = 30_000;
/** Checks that are registered together do not all begin at once. Milliseconds. */
const spreadMs = 1_000;
/** Shortest time between two tries. */
const minIntervalMs = 1_000;

/** Runs a program of this machine; undefined where none may be started. */
export type RunProgram = (
  args: readonly string[],
  options: { readonly shell: string; readonly signal: AbortSignal },
) => Promise<{ readonly exitCode: number; readonly output: string }>;

export interface RunnerDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly runProgram?: RunProgram | undefined;
}

export async function runCheck(
  check: CheckDefinition,
  { clock, random, runProgram }: RunnerDependencies,
  signal: AbortSignal,
  onResult: (found: Found) => void,
): Promise<void> {
  const intervalMs = Math.max(minIntervalMs, check.Interval / 1e6);
  const settled = thresholds(check);
  const bytes = check.OutputMaxSize > 0 ? check.OutputMaxSize : defaultOutputBytes;
  await clock.sleep(random.float() * Math.min(spreadMs, intervalMs), signal);
  while (!signal.aborted) {
    const found = await tryOnce(check, { clock, runProgram }, signal);
    signal.throwIfAborted();
    const status = settled(found.status);
    if (status !== undefined) onResult({ status, output: clip(found.output, bytes) });
    await clock.sleep(intervalMs, signal);
  }
}

async function tryOnce(
  check: CheckDefinition,
  { clock, runProgram }: Pick<RunnerDependencies, 'clock' | 'runProgram'>,
  signal: AbortSignal,
): Promise<Found> {
  const kind = kindOf(check);
  const usual = kind === 'script' || kind === 'docker' ? defaultScriptTimeoutMs : defaultTimeoutMs;
  const late = new AbortController();
  const timeoutMs = check.Timeout > 0 ? check.Timeout / 1e6 : usual;
  const timer = clock.after(timeoutMs, () =>
    late.abort(new AppError('timeout', `timed out after ${timeoutMs / 1000}s`)),
  );
  const either = AbortSignal.any([signal, late.signal]);
  try {
    switch (kind) {
      case 'http':
        return await probeHttp(check, either);
      case 'tcp':
        return await probeTcp(check, either);
      case 'udp':
        return await probeUdp(check, clock, either);
      case 'grpc':
        return await probeGrpc(check, either);
      case 'h2ping':
        return await probePing(check, either);
      default:
        return await probeScript(check, runProgram, either);
    }
  } catch (error) {
    const reason = late.signal.aborted ? late.signal.reason : error;
    return { status: 'critical', output: AppError.from(reason).message };
  } finally {
    timer.cancel();
  }
}

async function probeScript(
  check: CheckDefinition,
  run: RunProgram | undefined,
  signal: AbortSignal,
): Promise<Found> {
  if (!run) throw new AppError('denied', 'scripts are disabled on this agent');
  const { DockerContainerID: container, Shell } = check;
  const own = argsOf(check);
  const inside = ['docker', 'exec', container, Shell || '/bin/sh', '-c', own.join(' ')];
  const shell = container === '' ? Shell : '';
  const { exitCode, output } = await run(container === '' ? own : inside, { shell, signal });
  return { status: exitCode === 0 ? 'passing' : exitCode === 1 ? 'warning' : 'critical', output };
}

/**
 * Applies a check's thresholds to its probe results; undefined means that the status does not change yet.
 * As in Consul, the counters start at their thresholds, so the first result counts at once.
 */
export function thresholds(
  check: Pick<CheckDefinition, 'SuccessBeforePassing' | 'FailuresBeforeCritical' | 'FailuresBeforeWarning'>,
): (found: Found['status']) => Found['status'] | undefined {
  let successes = check.SuccessBeforePassing;
  let failures = check.FailuresBeforeCritical;
  return (found) => {
    if (found !== 'critical') {
      failures = 0;
      successes += 1;
      return successes >= check.SuccessBeforePassing ? found : undefined;
    }
    successes = 0;
    failures += 1;
    if (failures >= check.FailuresBeforeCritical) return 'critical';
    const warnsAfter = check.FailuresBeforeWarning || check.FailuresBeforeCritical;
    return failures >= warnsAfter ? 'warning' : undefined;
  };
}
