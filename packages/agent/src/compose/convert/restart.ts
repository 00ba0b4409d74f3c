// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's `restart` and `depends_on`: when its group starts, and when it starts again. Pure.

import { formatDuration, parseDuration, second } from '@serai/api';
import {
  isYamlMapping,
  isYamlTrue,
  mappingOf,
  scalarString,
  stringList,
  type YamlMapping,
} from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import type { ComposeRestart, ComposeService } from './service-context.ts';

/** A service without a limit on restarts pauses after this many in one interval. */
const restartsPerInterval = 10;
/** How often a service that others wait for is retried if its policy has no limit. The release then fails. */
const migrationRetries = 20;
/** The restart interval that makes a limit on attempts a total, as it is in Docker, rather than a rate. */
const lifetimeInterval = '8760h';

/** Reads when a service is restarted. Compose's default is never, and Swarm's is always. */
export function composeRestart(service: YamlMapping, byDefault: 'no' | 'on-failure' | 'any'): ComposeRestart {
  const deploy = mappingOf(service['deploy']);
  const policy = mappingOf(deploy['restart_policy']);
  const restart = scalarString(service['restart']);
  const isJob = scalarString(deploy['mode'])?.endsWith('-job');
  const fallback = isJob ? 'on-failure' : Object.keys(policy).length > 0 ? 'any' : byDefault;
  // The policy overrides `restart`.
  const [how = '', given] = (scalarString(policy['condition']) || restart || fallback).split(':');
  // To Docker, a limit of 0 means no limit.
  const attempts = Number(given ?? scalarString(policy['max_attempts'])) || undefined;
  if (['no', 'none', 'false'].includes(how)) return { kind: 'never', attempts: 0 };
  const isLimited = how === 'on-failure' || (how === 'any' && (attempts !== undefined || isJob));
  return isLimited ? { kind: 'on-failure', attempts } : { kind: 'always', attempts: undefined };
}

/** Returns a warning if a service has a restart policy that Docker would reject. */
export function restartWarnings(service: YamlMapping): string[] {
  const condition = scalarString(mappingOf(mappingOf(service['deploy'])['restart_policy'])['condition']);
  const given = condition || scalarString(service['restart']);
  if (!given || /^(no|none|false|always|any|unless-stopped|on-failure)(:|$)/.test(given)) return [];

  const known = condition ? 'none, on-failure or any' : '"no", on-failure, unless-stopped or always';
  return [
    `the restart policy ${JSON.stringify(given)} is unknown, so the service always restarts: use ${known}`,
  ];
}

/** Returns the services that a Compose service waits for, with their conditions. A link implies a dependency. */
export function dependenciesOf({ depends_on: needs, links }: YamlMapping): Map<string, string> {
  const linked = stringList(links).map((link) => [link.split(':')[0] ?? '', ''] as const);
  const listed = isYamlMapping(needs)
    ? Object.entries(needs).map(
        ([other, how]) => [other, scalarString(mappingOf(how)['condition']) ?? ''] as const,
      )
    : stringList(needs).map((other) => [other, ''] as const);
  return new Map([...linked, ...listed]);
}

/** Returns the command of a service's health check, which is empty if it has none, or undefined if it is disabled. */
export function healthTestOf(service: YamlMapping): string[] | undefined {
  const { test, disable } = mappingOf(service['healthcheck']);
  const [kind, ...rest] = typeof test === 'string' ? ['CMD-SHELL', test] : stringList(test);
  if (isYamlTrue(disable) || kind === 'NONE') return undefined;
  return kind === 'CMD-SHELL' ? ['/bin/sh', '-c', rest.join(' ')] : rest;
}

/** The condition of a dependency that has to exit with 0. */
export const completedCondition = 'service_completed_successfully';

/** Returns the names of the services that others wait for to complete. They run once per release. */
export const awaitedServices = (services: readonly ComposeService[]): Set<string> =>
  new Set(
    services
      .flatMap(({ section }) => [...dependenciesOf(section)])
      .flatMap(([name, how]) => (how === completedCondition ? name : [])),
  );

/** Returns the `restart` block of a service's task. `isAwaited` means that a release waits for it to complete. */
export function restartBlock({ section, restart }: ComposeService, isAwaited: boolean): HclNode {
  if (restart.kind === 'never')
    return block('restart', [], [...attribute('attempts', 0), ...attribute('mode', 'fail')]);
  const delay = scalarString(mappingOf(mappingOf(section['deploy'])['restart_policy'])['delay']) ?? '2s';
  const total = restart.attempts ?? (isAwaited ? migrationRetries : undefined);
  // A job is invalid unless all attempts fit into the interval.
  const intervalNs = Math.max(30 * second, 1.5 * restartsPerInterval * (parseDuration(delay) ?? 0));
  return block(
    'restart',
    [],
    [
      ...attribute('attempts', total ?? restartsPerInterval),
      ...attribute('interval', total === undefined ? formatDuration(intervalNs) : lifetimeInterval),
      ...attribute('delay', delay),
      ...attribute('mode', total === undefined ? 'delay' : 'fail'),
    ],
  );
}
