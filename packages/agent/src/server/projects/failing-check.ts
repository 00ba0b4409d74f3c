// SPDX-License-Identifier: MPL-2.0
// Tells whoever follows a release about a failing health check, long before the healthy deadline. Pure.

import type { TaskGroup, TaskState } from '@serai/api';

/** Returns a line with the output of a task's check, if its container is unhealthy. */
export function failingCheckLines({ Tasks }: TaskGroup, name: string, { Healthcheck }: TaskState): string[] {
  if (Healthcheck?.Status !== 'critical' || Healthcheck.Pending) return [];

  const hasOwn = Tasks?.find(({ Name }) => Name === name)?.Services?.some(({ Checks }) => Checks?.length);
  const check = hasOwn
    ? 'its health check'
    : `its image's HEALTHCHECK ("healthcheck: { disable: true }" turns it off)`;
  return [`has not passed ${check}: "${Healthcheck.Output.replace(/[\p{Cc}\s]+/gu, ' ')}"`];
}
