// SPDX-License-Identifier: MPL-2.0
// Converts Nomad's jobs to the form that registering them here would store, so that the next `job run` of the same file
// replaces nothing.

import type { Input, Job, JobSpec, Task } from '@serai/api';
import { AppError, snappyDecode } from '#base';
import { isAddedByNomad } from '#model';
import { withDefaultClaims } from '#vault';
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
  'VersionTag',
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
  const job = withoutNomadDefaults(await withJobDefaults(context, withoutAdded(sent) as Job));
  const kept = Object.fromEntries(
    serverFields.flatMap((name) => {
      const value = (sent as Partial<Job>)[name];
      return value === undefined || value === null ? [] : [[name, value]];
    }),
  );
  const TaskGroups = job.TaskGroups?.map((group) => ({
    ...group,
    Tasks: group.Tasks?.map((task) => withDefaultClaims(task, (name) => context.vaults.find(name))) ?? null,
  }));
  return {
    ...job,
    ...kept,
    TaskGroups: TaskGroups ?? null,
    Payload: isPacked ? payloadOf(job) : job.Payload,
  };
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

/** Serai's nodes may never meet Nomad's own constraints, and the next registration would look like a change. */
function withoutAdded(job: Input<JobSpec>): Input<JobSpec> {
  return {
    ...job,
    TaskGroups:
      job.TaskGroups?.map((group) => {
        const usesMesh = group?.Services?.some((service) => service?.Connect) ?? false;
        const Constraints = group?.Constraints?.filter((each) => !isAddedByNomad(each ?? {}, { usesMesh }));
        // Older versions of Nomad store an unused reschedule policy in sysbatch jobs, which is invalid here.
        const unused = job.Type === 'sysbatch' || job.Type === 'system' ? { ReschedulePolicy: null } : {};
        return group && { ...group, ...unused, Constraints: Constraints ?? null };
      }) ?? null,
  };
}

/**
 * Removes the defaults that Nomad stores and Serai does not: `cluster = "default"` for Consul and Vault, and a task's
 * name in its own services and checks.
 */
function withoutNomadDefaults(job: Job): Job {
  const plain = <T extends { readonly Cluster?: string }>(block: T): T => {
    const { Cluster, ...rest } = block;
    return Cluster === 'default' ? (rest as T) : block;
  };
  const own = <T extends Pick<Task, 'Services' | 'Consul'>>(owner: T): T => ({
    ...owner,
    Services: owner.Services?.map(plain) ?? null,
    ...(owner.Consul && { Consul: plain(owner.Consul) }),
  });
  const TaskGroups = job.TaskGroups?.map((group) => ({
    ...own(group),
    Tasks:
      group.Tasks?.map((task) => ({
        ...own(withoutOwnName(task)),
        Vault: task.Vault && plain(task.Vault),
      })) ?? null,
  }));
  return { ...job, TaskGroups: TaskGroups ?? null };
}

function withoutOwnName(task: Task): Task {
  const unnamed = <T extends { readonly TaskName: string }>(block: T): T =>
    block.TaskName === task.Name ? { ...block, TaskName: '' } : block;
  const Services = task.Services?.map((service) => ({
    ...unnamed(service),
    Checks: service.Checks?.map(unnamed) ?? null,
  }));
  return { ...task, Services: Services ?? null };
}
