// SPDX-License-Identifier: MPL-2.0
// Which allocations may write to a host volume or a named Docker volume at the same time. Pure.

import {
  type Allocation,
  dockerMountsOf,
  isNamedVolume,
  type Job,
  mountAccessMode,
  type TaskGroup,
  unguardedVolumes,
  type WrittenVolume,
  writtenVolumes,
} from '@serai/api';
import { allocIndex, findTaskGroup, isServerTerminal } from '../alloc.ts';
import { isComposeJob } from '../healthcheck.ts';
import { tasksOf } from '../job-parts.ts';
import { composeCommand, groupLabel } from '../job-terms.ts';
import { declaredVolumes, type VolumeUse } from '../volume-use.ts';
import { runsOnce } from './release.ts';

/** The access mode of a volume to which only one allocation writes at a time. */
export const singleWriterMode = 'single-node-single-writer';
/** The access mode that declares a volume safe for several writers. */
export const multiWriterMode = 'single-node-multi-writer';

/** A group, and the name of one of its allocations. */
interface Writer {
  readonly group: TaskGroup | undefined;
  readonly name: string;
}

/** Describes an allocation as a writer of volumes. */
export const writerOf = ({ Job, TaskGroup: group, Name }: Allocation): Writer => ({
  group: findTaskGroup(Job, group),
  name: Name,
});

/** Returns a volume that two allocations on one node would both write to, although one of them is its single writer. */
export function conflictingVolume(a: Writer, b: Writer): string | undefined {
  const nameFor = ({ name, perAlloc }: WrittenVolume, writer: Writer): string =>
    perAlloc ? `${name}[${allocIndex(writer.name)}]` : name;
  for (const mine of a.group ? writtenVolumes(a.group) : [])
    for (const theirs of b.group ? writtenVolumes(b.group) : []) {
      const isExclusive = mine.mode === singleWriterMode || theirs.mode === singleWriterMode;
      if (isExclusive && mine.kind === theirs.kind && nameFor(mine, a) === nameFor(theirs, b))
        return nameFor(mine, a);
    }
  return undefined;
}

/** Returns a volume without an access mode that a group's only instance writes to. No replacement starts beside it. */
export function solelyWrittenVolume(group: TaskGroup): { readonly name: string } | undefined {
  if (group.Count !== 1) return undefined;
  const uses = declaredVolumes(group);
  const named = writtenVolumes(group);
  const isOnlyRead = ({ kind, name }: WrittenVolume): boolean => {
    const own = uses.filter((use) => use.kind === kind && use.name === name);
    return own.length > 0 && own.every(({ readOnly }) => readOnly);
  };
  // Docker volumes that `named` lacks, as in `config.volumes`, can't have a mode. One named by allocation ID is never shared.
  const hasNoMode = ({ kind, name, readOnly }: VolumeUse): boolean =>
    kind === 'docker' && !readOnly && !/ALLOC_ID\}/.test(name) && !named.some((each) => each.name === name);
  return named.find((each) => each.mode === '' && !isOnlyRead(each)) ?? uses.find(hasNoMode);
}

/** Whether `next` must wait for `old`, its stopping predecessor, to exit, since only one may write to the group's volume. */
export function succeedsSoleWriter(next: Allocation, old: Allocation): boolean {
  // They are matched by name, so that an allocation of a purged job counts too.
  if (next.Name !== old.Name || next.Namespace !== old.Namespace || !isServerTerminal(old)) return false;
  const { group } = writerOf(next);
  return group !== undefined && solelyWrittenVolume(group) !== undefined;
}

/** Returns why several allocations of a group run at once, or undefined if they don't. */
function concurrencyReason(group: TaskGroup, { perAlloc }: WrittenVolume): string | undefined {
  if (group.Count > 1 && !perAlloc) return `count = ${group.Count}`;
  return group.Update?.Canary && !runsOnce(group) ? 'a canary' : undefined;
}

/**
 * Returns why a job would give a single-writer volume several writers. Host volumes without `create` are left to the
 * scheduler, because each node may have one of that name.
 */
export function volumeWriterErrors(job: Job): string[] {
  const errors: string[] = [];
  const first = new Map<string, { readonly group: TaskGroup; readonly mode: string }>();
  for (const mount of tasksOf(job).flatMap(dockerMountsOf)) {
    const isKnown = isNamedVolume(mount) && !mountAccessMode(mount).includes('${');
    if (mountAccessMode(mount) !== '' && !isKnown)
      errors.push('access_mode needs a mount of type "volume" with a source, and neither may have variables');
  }

  const fix = `or set access_mode = "${multiWriterMode}" if that is safe`;
  for (const group of (job.TaskGroups ?? []).filter(({ Count }) => Count > 0))
    for (const volume of writtenVolumes(group)) {
      const { kind, name, mode, perNode } = volume;
      if (kind === 'host' && perNode) continue;
      const has = `volume ${JSON.stringify(name)} allows one writer, but`;
      const many = mode === singleWriterMode ? concurrencyReason(group, volume) : undefined;
      if (many) errors.push(`${has} ${groupLabel(job, group.Name)} has ${many}: run one instance, ${fix}`);

      const key = `${kind} ${name}`;
      const other = first.get(key) ?? { group, mode };
      first.set(key, other);
      if (other.group !== group && [mode, other.mode].includes(singleWriterMode))
        errors.push(
          `${has} ${isComposeJob(job) ? 'services' : 'groups'} ${JSON.stringify(other.group.Name)} and ${JSON.stringify(group.Name)} both write to it: mount it read-only in one, ${isComposeJob(job) ? `or, if that is safe, release both with "${composeCommand(job, `up ${other.group.Name} ${group.Name}`)}"` : fix}`,
        );
    }
  return errors;
}

/** Returns an error for each group with manually promoted canaries that can't start, since one instance writes to its volume. */
export function soleWriterCanaryErrors(job: Job): string[] {
  return (job.Type === 'service' ? (job.TaskGroups ?? []) : []).flatMap((group) => {
    const volume = group.Update?.Canary && !group.Update.AutoPromote && solelyWrittenVolume(group);
    if (!volume) return [];
    return `${groupLabel(job, group.Name)} has one instance, and its canary would write to volume ${JSON.stringify(volume.name)} beside it: remove canary, make the volume read-only, or set access_mode = "${multiWriterMode}" if that is safe`;
  });
}

/** Warns about each volume without an access mode that several allocations of a service job's group may write to. */
export function volumeWriterWarnings(job: Job, group: TaskGroup): string[] {
  if (solelyWrittenVolume(group)) return [];
  return unguardedVolumes(job, group).flatMap((volume) => {
    const many = concurrencyReason(group, volume);
    if (!many) return [];
    return `${groupLabel(job, group.Name)} has ${many}, so several allocations may write to volume ${JSON.stringify(volume.name)} at once, which corrupts a database. Set its access_mode to "${singleWriterMode}" to prevent that, or to "${multiWriterMode}" if it is safe`;
  });
}
