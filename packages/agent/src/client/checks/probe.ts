// SPDX-License-Identifier: MPL-2.0
// Probes a check of a job's service once, with Nomad's conventions.

import { AppError, type Clock, escapeRequestPath, joinHostPort } from '#base';
import {
  type CheckOutcome,
  consulConventions,
  nomadConventions,
  type ProbeContext,
  probeGrpc,
  probeHttp,
  probeTcp,
  runProbe,
  type ScriptResult,
  scriptOutcome,
} from '#checks';
import { type CheckEgress, withAllowedTarget } from './allowed-target.ts';
import type { PlannedCheck } from './planned-check.ts';

/** Runs a script health check's command in one of an allocation's tasks, and kills it when the signal aborts. */
export type ScriptRunner = (
  task: string,
  command: readonly string[],
  signal: AbortSignal,
) => Promise<ScriptResult>;

/** The clock and script executor that a client needs to run the health check of a job's service once. */
export interface ProbeDependencies {
  readonly clock: Clock;
  readonly runScript: ScriptRunner;
  /** Set if the allocation has to obey outbound rules. */
  readonly egress?: CheckEgress | undefined;
}

/** Runs a health check once. Any failure is a critical outcome, and only an abort rejects. */
export function probe(
  planned: PlannedCheck,
  { clock, runScript, egress }: ProbeDependencies,
  signal: AbortSignal,
): Promise<CheckOutcome> {
  const { warningStatuses } = planned.provider === 'consul' ? consulConventions : nomadConventions;
  const options = {
    conventions: { ...nomadConventions, warningStatuses },
    clock,
    signal,
    timeoutMs: planned.check.Timeout / 1e6,
  };
  return runProbe(async (context) => {
    const connects = egress && planned.check.Type !== 'script';
    return await probeByType(
      connects ? await withAllowedTarget(planned, egress) : planned,
      runScript,
      context,
    );
  }, options);
}

async function probeByType(
  { check, address: host, port, target }: PlannedCheck,
  runScript: ScriptRunner,
  context: ProbeContext,
): Promise<CheckOutcome> {
  const name = joinHostPort(host, port);
  switch (check.Type) {
    case 'http': {
      const path = escapeRequestPath(check.Path.startsWith('/') ? check.Path : `/${check.Path}`);
      return await probeHttp({ secure: check.Protocol === 'https', host, port, path }, check, context);
    }
    case 'tcp':
      return await probeTcp({ name, host, port }, context);
    case 'grpc': {
      const tls = check.GRPCUseTLS ? check : undefined;
      return await probeGrpc({ name, address: name, service: check.GRPCService, tls }, context);
    }
    case 'script': {
      const result = await runScript(target, [check.Command, ...(check.Args ?? [])], context.signal);
      return scriptOutcome(result, context.conventions);
    }
    default:
      throw new AppError('unsupported', `checks of type ${JSON.stringify(check.Type)} are not known`);
  }
}
