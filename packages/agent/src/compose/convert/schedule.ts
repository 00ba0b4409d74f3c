// SPDX-License-Identifier: MPL-2.0
// Reads and validates the `x-serai-schedule` key of a Compose service. Pure.

import { AppError } from '#base';
import { type CronSchedule, scheduleError, scheduleMeta } from '#model';
import { isYamlMapping, scalarString } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { dependenciesOf } from './restart.ts';
import type { ComposeService, ProjectContext } from './service-context.ts';

/** The key of a service that holds its schedule. */
export const scheduleKey = 'x-serai-schedule';

const invalid = (problem: string): AppError => new AppError('invalid', `"${scheduleKey}" ${problem}`);

/** Returns a service's schedule, if it has one that is not `off`. @throws AppError `invalid` */
export function composeSchedule(service: ComposeService, context: ProjectContext): CronSchedule | undefined {
  const { section } = service;
  const misspelled = Object.keys(section).find(
    (key) => /^x-serai.?(sc?hed|cron)/.test(key) && key !== scheduleKey,
  );
  if (misspelled) throw invalid(`is misspelled as "${misspelled}"`);
  const given = section[scheduleKey];
  if (given === undefined) return undefined;

  const { cron, time_zone: zone = 'UTC', ...others } = isYamlMapping(given) ? given : { cron: given };
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid(`has the unknown key "${unknown}": use cron and time_zone`);

  const schedule = { Cron: scalarString(cron) ?? '', TimeZone: scalarString(zone) ?? '' };
  const isOff = schedule.Cron === 'off';
  const problem = (isOff ? undefined : scheduleError(schedule)) ?? conflictOf(service, context);
  if (problem) throw invalid(schedule.Cron === '' ? `${problem}. To turn it off, write "off"` : problem);
  return isOff ? undefined : schedule;
}

function conflictOf(
  { name, group, count }: ComposeService,
  { services, type }: ProjectContext,
): string | undefined {
  if (type !== 'service') return 'runs one container at a time: remove "deploy.mode"';
  if (count !== 1)
    return 'runs one container at a time: remove "replicas", or disable the service with "profiles"';

  const partner = services.find((each) => each.name !== name && each.group === group);
  if (partner) return `needs a network that is not shared with ${partner.name}: remove "network_mode"`;

  const dependent = services.find(({ section }) => dependenciesOf(section).has(name));
  return (
    dependent &&
    `keeps it from starting with the project: remove it from the dependencies of ${dependent.name}`
  );
}

/** Returns the `meta` block of a scheduled service's group. */
export const scheduleBlock = ({ Cron, TimeZone }: CronSchedule): HclNode =>
  block('meta', [], [...attribute(scheduleMeta.cron, Cron), ...attribute(scheduleMeta.timeZone, TimeZone)]);
