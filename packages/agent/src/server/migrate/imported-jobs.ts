// SPDX-License-Identifier: MPL-2.0
// Jobs of Nomad as they would be stored had they been registered here: the next `job run` of the same file then finds
// nothing to replace.

import type { Constraint, Input, Job, JobSpec } from '@serai/api';
import { AppError, snappyDecode } from '#base';
import { completed } from '../admission/admission.ts';
import type { ImportContext } from './context.ts';

/** Largest payload of a dispatched job that is unpacked, in bytes. */
const maxPayloadBytes = 1024 * 1024;

/** What only servers say about a job; it stays as it was. */
const serverFields = [
  'ParentID',
  'Dispatched',
  'DispatchIdempotencyToken',
  'Stop',
  'Status',
  'StatusDescription',
  'Stable',
  'Version',
  'SubmitTime',
  'CreateIndex',
  'ModifyIndex',
  'JobModifyIndex',
] as const satisfies readonly (keyof Job)[];

export async function storedJob(
  context: Pick<ImportContext, 'store' | 'options' | 'vaults'>,
  sent: Input<JobSpec>,
  { isPacked }: { readonly isPacked: boolean },
): Promise<Job> {
  const job = await completed(context, withoutAdded(sent) as Job);
  const kept = Object.fromEntries(
    serverFields.flatMap((name) => {
      const value = (sent as Partial<Job>)[name];
      return value === undefined || value === null ? [] : [[name, value]];
    }),
  );
  return { ...job, ...kept, Payload: isPacked ? payloadOf(job) : job.Payload };
}

/** Nomad keeps it packed, and unpacks it only where it shows the newest version. */
function payloadOf({ ID, Payload }: Job): Job['Payload'] {
  if (!Payload) return Payload;
  try {
    return snappyDecode(Buffer.from(Payload, 'base64'), maxPayloadBytes).toString('base64');
  } catch (error) {
    throw new AppError(
      'invalid',
      `the payload of job ${JSON.stringify(ID)}: ${AppError.from(error).message}`,
    );
  }
}

/** What Nomad adds to groups with checks, so that no client before 1.4 gets them. Here it would look like a change. */
const added = { LTarget: '${attr.nomad.version}', RTarget: '>= 1.4.0', Operand: 'semver' };

function withoutAdded(job: Input<JobSpec>): Input<JobSpec> {
  const isAdded = (each: Input<Constraint> | null): boolean =>
    each?.LTarget === added.LTarget && each.RTarget === added.RTarget && each.Operand === added.Operand;
  return {
    ...job,
    TaskGroups:
      job.TaskGroups?.map(
        (group) =>
          group && { ...group, Constraints: group.Constraints?.filter((each) => !isAdded(each)) ?? null },
      ) ?? null,
  };
}
