// SPDX-License-Identifier: MPL-2.0
// The plugin keys `denied_host_uids` and `denied_host_gids` of the drivers that run host processes.

import { AppError } from '#base';
import { type ConfigOf, stringField } from '#model';

type IdRanges = readonly (readonly [first: number, last: number])[];

function readRanges(value: unknown): IdRanges | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined;
  if (value === '') return [];
  const ranges = String(value)
    .split(',')
    .map((part) => {
      const [, first, last = first] = /^\s*(\d+)(?:-(\d+))?\s*$/.exec(part) ?? [];
      return [Number(first), Number(last)] as const;
    });
  return ranges.every(([first, last]) => first <= last) ? ranges : undefined;
}

const noRanges: IdRanges = [];
const rangesField = {
  ...stringField(),
  expects: 'IDs and ranges like "0,10-15"',
  read: readRanges,
  fallback: noRanges,
};

/** The plugin configuration fields that list the host's user and group IDs that tasks may not run as. */
export const deniedIdFields = { denied_host_uids: rangesField, denied_host_gids: rangesField };

/** The host's user and group IDs that a driver's tasks may not run as. */
export type DeniedIds = ConfigOf<typeof deniedIdFields>;

/** Checks a task's user against a driver's denied IDs. @throws AppError `denied` */
export function checkDeniedIds(
  denied: DeniedIds,
  user: { readonly uid: number; readonly gid: number; readonly groups: readonly number[] },
): void {
  const isIn = (ranges: IdRanges, id: number): boolean =>
    ranges.some(([first, last]) => id >= first && id <= last);
  if (isIn(denied.denied_host_uids, user.uid))
    throw new AppError('denied', `running as uid ${user.uid} is disallowed by the plugin's denied_host_uids`);
  const gid = [user.gid, ...user.groups].find((each) => isIn(denied.denied_host_gids, each));
  if (gid !== undefined)
    throw new AppError('denied', `running as gid ${gid} is disallowed by the plugin's denied_host_gids`);
}
