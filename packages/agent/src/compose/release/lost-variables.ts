// SPDX-License-Identifier: MPL-2.0
// Keeps a release from emptying variables by accident, as in a checkout that lacks its `.env`. Their names are recorded in
// a comment of the job's source, which a rollback restores. A change of the job's metadata would replace every service.

import { type Job, routes, unlessStatus } from '@serai/api';
import { AppError } from '#base';
import type { ConvertedStack } from '../convert/stack.ts';
import { variablePlaces } from '../read/interpolate.ts';
import type { Inspection } from './inspect.ts';
import type { ComposeSession } from './session.ts';

const recordPrefix = '# Compose variables with a value: ';

type VariableNames = Pick<ConvertedStack, 'variableNames'>;

/** Returns the source that is stored with a release: its job file, and the names of the variables that have a value. */
export function withVariableRecord(hcl: string, { variableNames: { filled } }: VariableNames): string {
  return filled.length > 0 ? `${recordPrefix}${filled.join(' ')}\n${hcl}` : hcl;
}

/** @throws AppError `invalid` if a variable without a default is unset, but has a value in the running release */
export async function checkLostVariables(
  session: ComposeSession,
  { job, source }: Pick<Inspection, 'job' | 'source'>,
  { variableNames: { unset } }: VariableNames,
): Promise<void> {
  if (!job || job.Stop || unset.length === 0) return;
  const recorded = await recordedVariables(session, job);
  const lost = unset.filter((name) => recorded.includes(name));
  if (lost.length === 0) return;
  const [subject, them] =
    lost.length === 1
      ? [`the variable ${lost[0]} is unset, but has a value`, 'it']
      : [`the variables ${lost.join(', ')} are unset, but have values`, 'them'];
  const emptied = lost.map((name) => `${name}=`).join(' ');
  throw new AppError(
    'invalid',
    `${subject} in the running release: set ${them} ${variablePlaces(source.envPaths)}. To make ${them} empty on purpose, set ${emptied}`,
  );
}

async function recordedVariables({ client }: ComposeSession, { ID: id, Version }: Job): Promise<string[]> {
  const reading = client.value(routes.jobs.submission, { params: { id }, query: { version: Version } });
  const [first = ''] = (await unlessStatus([404], reading))?.Source.split('\n', 1) ?? [];
  return first.startsWith(recordPrefix) ? first.slice(recordPrefix.length).split(' ') : [];
}
