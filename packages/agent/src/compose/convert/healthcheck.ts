// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's `healthcheck`: its command to a script check, and its timing to a `healthcheck` block. The
// check repeats the interval and timeout, which servers and nodes require of every check. Pure.

import { parseDuration, type Task } from '@serai/api';
import { mappingOf, scalarString } from '../read/values.ts';
import type { ServiceEnvironment } from './environment.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { healthTestOf } from './restart.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';

/** Maximum interval in minutes of the script check. It only repeats the verdict, and the task's own timing has no limit. */
const maxCheckIntervalMinutes = 1;

/** Returns a health check's interval or timeout. Docker reads 0 as its default, and a check needs at least a second. */
function checkDuration(value: unknown): string {
  const text = scalarString(value) ?? '0s';
  const ns = parseDuration(text);
  if (ns === 0) return '30s';
  return ns !== undefined && ns > 0 && ns < 1e9 ? '1s' : text;
}

/** Returns the body of a service's script check, if it has one. As in Compose, a failing check restarts nothing. */
export function checkOf(
  { section: service }: ComposeService,
  environment: ServiceEnvironment,
  earlier: Task | undefined,
): HclNode[] {
  const checks = earlier?.Services?.flatMap(({ Checks }) => Checks ?? []);
  const before = checks?.map(({ Command, Args }) => [Command, Args]);
  const [command, ...args] = environment.conceal((own) => healthTestOf(own) ?? [], before, {
    escapes: false,
  });
  if (command === undefined) return [];
  const health = mappingOf(service['healthcheck']);
  const interval = checkDuration(health['interval']);
  const isTooLong = (parseDuration(interval) ?? 0) > maxCheckIntervalMinutes * 60e9;
  return [
    ...attribute('type', 'script'),
    ...attribute('command', command),
    ...attribute('args', args),
    ...attribute('interval', isTooLong ? `${maxCheckIntervalMinutes}m` : interval),
    ...attribute('timeout', checkDuration(health['timeout'])),
  ];
}

/** Returns the `healthcheck` block of a service's task. What the file leaves out comes from the image. */
export function healthcheckBlock({ section }: ComposeService, { remark }: ServiceContext): HclNode[] {
  if (!section['healthcheck'] || healthTestOf(section) === undefined) return [];
  const health = mappingOf(section['healthcheck']);
  const times = ['interval', 'timeout', 'start_period', 'start_interval'].flatMap((key) => {
    const text = scalarString(health[key]) || '0s';
    const ns = parseDuration(text) ?? -1;
    if (ns < 0) remark(`"healthcheck.${key}" is ${text}, not a duration such as 10s`, 'error');
    return attribute(key, ns > 0 ? text : undefined);
  });
  const retries = Math.floor(Number(scalarString(health['retries'])));
  return [block('healthcheck', [], [...times, ...attribute('retries', retries > 0 ? retries : undefined)])];
}
