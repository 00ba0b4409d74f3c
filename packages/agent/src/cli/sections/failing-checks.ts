// SPDX-License-Identifier: MPL-2.0
// Reports the failing health checks of a job's services.

import type { ServiceRegistration } from '@serai/api';
import { checkReadiness } from '#model';
import { shortId } from '../output/format.ts';
import { formatList, heading } from '../output/ui.ts';
import type { DisplayOptions } from './job.ts';

/** Maximum number of characters of a check's output in a table. */
const maxShownOutputLength = 80;

/** Shortens a health check's output, which a task controls, to one line without control characters. */
export const checkOutputLine = (output: string): string =>
  output
    .replace(/[\p{Cc}\s]+/gu, ' ')
    .trim()
    .slice(0, maxShownOutputLength);

/** Formats the "Unhealthy Services" section of `job status`, or '' if no check of the job is critical. */
export function failingChecksText(
  services: readonly ServiceRegistration[],
  { ui, verbose }: Pick<DisplayOptions, 'ui' | 'verbose'>,
): string {
  const rows = services.flatMap(({ ServiceName, AllocID, Checks }) =>
    (Checks ?? [])
      .filter((check) => checkReadiness(check) === 'failing')
      .map(({ Name, Output }) => [ServiceName, shortId(AllocID, verbose), Name, checkOutputLine(Output)]),
  );
  if (rows.length === 0) return '';
  return `${heading(ui, 'Unhealthy Services')}\n${formatList([['Service', 'Alloc ID', 'Check', 'Output'], ...rows])}`;
}
