// SPDX-License-Identifier: MPL-2.0
// Converts Nomad's jobs to the form that registering them here would store, so that the next `job run` of the same file
// replaces nothing.

import type { Constraint, Input, Job, JobSpec } from '@serai/api';
import { AppError, snappyDecode } from '#base';
import { withJobDefaults } from '../admission/admission.ts';
import type { ImportContext } from './context.ts';

/** Maximum decompressed size in bytes of an imported job's dispatch payload. Larger ones are rejected. */
const maxPayloadBytes = 1024 * 1024;

/** The job fields that servers set. They keep their imported values. */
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

/** Converts an imported Nomad job to its stored form. `isPacked` means that its payload is Snappy-compressed. */
export async function importedJob(
  context: Pick<ImportContext, 'store' | 'options' | 'vaults'>,
  sent: Input<JobSpec>,
  { isPacked }: { readonly isPacked: boolean },
): Promise<Job> {
  const job = await withJobDefaults(context, withoutAdded(sent) as Job);
  const kept = Object.fromEntries(
    serverFields.flatMap((name) => {
      const value = (sent as Partial<Job>)[name];
      return value === undefined || value === null ? [] : [[name, value]];
    }),
  );
  return { ...job, ...kept, Payload: isPacked ? payloadOf(job) : job.Payload };
}

/** Nomad stores payloads compressed, and decompresses only that of the latest version. */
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

/** The constraint that Nomad adds to groups with checks. Keeping it would make the next registration look like a change. */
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
