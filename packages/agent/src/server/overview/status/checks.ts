// SPDX-License-Identifier: MPL-2.0
// Decides when a service counts as failing its health checks. Pure.

import type { Allocation } from '@serai/api';
import { checkReadiness, isProjectJob } from '#model';
import { rememberedFailures } from '#state';
import { currentlyFailingChecksOf, type FailingCheck, failingChecksOf } from './failing-checks.ts';
import { truncateMessage } from './failures.ts';
import { type InstanceProblem, isMain, type Service } from './service.ts';

/** How long a deployment may leave a service without a passing instance before that is a problem, in milliseconds. */
const startGraceMs = 30_000;
/** An instance flaps while all its remembered failures are at most this old, in milliseconds. */
const flappingWindowMs = 300_000;

/** Returns the failing checks of an instance. In a shared group, a container's verdict says whose they are. */
export function ownFailingChecks(service: Service, alloc: Allocation): readonly FailingCheck[] {
  const failing = currentlyFailingChecksOf(service.state, alloc);
  if (failing.length === 0 || service.task === undefined) return failing;
  const verdicts = Object.entries(alloc.TaskStates ?? {}).flatMap(([task, { Healthcheck: check }]) =>
    check && checkReadiness(check) === 'failing' ? { service: task, check } : [],
  );
  if (verdicts.length === 0) return isMain(service) ? failing : [];
  return verdicts.filter((verdict) => verdict.service === service.task);
}

/**
 * Returns the problem of running instances that fail a check, with the check that has failed for longest. Those that a
 * deployment still waits for count only if no instance passes.
 */
export function failingCheckProblem(service: Service): InstanceProblem | undefined {
  const running = service.live.filter(({ ClientStatus }) => ClientStatus === 'running');
  const failing = running.flatMap((alloc) =>
    ownFailingChecks(service, alloc).map((each) => ({
      ...each,
      alloc,
      isAwaited: failingChecksOf(service.state, alloc).length === 0,
      sinceMs: Date.parse(each.check.Since ?? '') || alloc.ModifyTime / 1e6,
    })),
  );
  const isDown = new Set(failing.map(({ alloc }) => alloc)).size === running.length;
  const counted = failing.filter(({ isAwaited }) => isDown || !isAwaited);
  const [first] = counted.toSorted((a, b) => a.sinceMs - b.sinceMs);
  if (!first) return undefined;

  const { alloc, check, sinceMs } = first;
  const output = truncateMessage(check.Output.trim() || 'critical');
  // A Compose service has one check, whose name is generated.
  const isNamed = !isProjectJob(service.job);
  return {
    status: isDown ? 'unhealthy' : 'degraded',
    reason: isNamed ? truncateMessage(`check ${check.Name} fails`) : 'its health check fails',
    detail: isNamed ? `check ${check.Name} of service ${first.service}: ${output}` : output,
    sinceMs,
    ...(counted.every(({ isAwaited }) => isAwaited) && { fromMs: sinceMs + startGraceMs }),
    alloc,
    instances: new Set(counted.map((each) => each.alloc)).size,
  };
}

/** Returns the problem of checks that keep failing and recovering, although no single failure lasts long. */
export function flappingCheckProblem(service: Service): InstanceProblem | undefined {
  const { state, live } = service;
  const flapping = (isMain(service) ? live : []).flatMap((alloc) =>
    state.servicesByAlloc(alloc.ID).flatMap(({ ID, ServiceName: name }) => {
      const sinceMs = state.get('serviceChecks', ID)?.FailuresMs?.at(-rememberedFailures);
      return sinceMs === undefined ? [] : [{ alloc, name, sinceMs }];
    }),
  );
  const [latest] = flapping.toSorted((a, b) => b.sinceMs - a.sinceMs);
  if (!latest) return undefined;

  const { alloc, name, sinceMs } = latest;
  const unsteady = new Set(
    flapping.filter((each) => each.sinceMs > sinceMs - flappingWindowMs).map((each) => each.alloc),
  );
  return {
    status: unsteady.size < live.length ? 'degraded' : 'unhealthy',
    reason: 'a check keeps failing and recovering',
    detail: `an instance of service ${isProjectJob(service.job) ? service.name : name} was taken out of traffic ${rememberedFailures} times within ${flappingWindowMs / 60_000} minutes`,
    sinceMs,
    goneMs: sinceMs + flappingWindowMs,
    alloc,
    instances: unsteady.size,
  };
}
