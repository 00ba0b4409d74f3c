// SPDX-License-Identifier: MPL-2.0
// Which of a node's volumes a task group uses, and how its tasks want them backed up.

import { posix } from 'node:path';
import {
  type Allocation,
  type Job,
  second,
  type Task,
  type TaskBackup,
  type TaskGroup,
  type VolumeDatabase,
} from '@serai/api';
import { allocIndex, findTaskGroup } from './alloc.ts';
import { records } from './drivers/request-values.ts';
import { isReservedForDump, type VolumeLifecycle, volumeState } from './volume-state.ts';

/** The modes of a task's `backup` block. Where the writers of a volume disagree, the earliest wins. */
export const backupModes: readonly string[] = ['dump', 'stop', 'freeze', 'live', 'off'];

/** The default `max_pause` of a backup, in nanoseconds. */
export const defaultMaxPause = 60 * second;

/** A task's use of a host volume or of a named Docker volume on its node's disk. */
export interface VolumeUse {
  readonly kind: 'host' | 'docker';
  /** How the job file refers to it: the label of its `volume` block, or the Docker volume's name as written. */
  readonly label: string;
  /** Its name on the node. In a declaration, it may still contain variables. */
  readonly name: string;
  readonly task: Task;
  readonly readOnly: boolean;
  /** Where the task mounts it, without redundant slashes. */
  readonly targets: readonly string[];
}

/** Stands for the index in the name of a `per_alloc` volume. */
const indexVariable = '${NOMAD_ALLOC_INDEX}';

const normalized = (path: string): string => posix.normalize(path).replace(/(.)\/$/, '$1');

/** Returns the volumes that a group's tasks use, as the job declares them. */
export function declaredVolumes(group: TaskGroup): VolumeUse[] {
  const tasks = group.Tasks ?? [];
  return [...hostUses(group), ...tasks.filter(({ Driver }) => Driver === 'docker').flatMap(dockerUses)];
}

function hostUses({ Volumes, Tasks }: TaskGroup): VolumeUse[] {
  return Object.entries(Volumes ?? {}).flatMap(([label, { Type, Source, PerAlloc, ReadOnly }]) => {
    if (Type !== 'host' && Type !== '') return [];
    const name = PerAlloc ? `${Source}[${indexVariable}]` : Source;
    return (Tasks ?? []).flatMap((task): VolumeUse[] => {
      const mounts = (task.VolumeMounts ?? []).filter(({ Volume }) => Volume === label);
      // raw_exec can't mount a volume, but reaches it by its path on the node.
      if (mounts.length === 0 && task.Driver !== 'raw_exec') return [];
      const readOnly = ReadOnly || (mounts.length > 0 && mounts.every((mount) => mount.ReadOnly));
      const targets = mounts.map(({ Destination }) => normalized(Destination));
      return [{ kind: 'host', label, name, task, readOnly, targets }];
    });
  });
}

/** Returns a task's named Docker volumes. Those with a driver or driver options are not on the node's disk. */
function dockerUses(task: Task): VolumeUse[] {
  const config = task.Config ?? {};
  const isLocal = (mount: Readonly<Record<string, unknown>>): boolean =>
    records(mount['volume_options'])
      .flatMap((options) => records(options['driver_config']))
      .every(
        ({ name, options }) =>
          (!name || name === 'local') && records(options).every((each) => Object.keys(each).length === 0),
      );

  const mounts = [...records(config['mount']), ...records(config['mounts'])]
    .filter((mount) => (mount['type'] || 'volume') === 'volume' && isLocal(mount))
    .map((mount) => ({
      name: mount['source'],
      target: String(mount['target']),
      readOnly: String(mount['readonly']) === 'true',
    }));
  const entries = (config['volume_driver'] === 'local' ? [config['volumes']].flat() : []).map((entry) => {
    const [name, target = '', options = ''] = typeof entry === 'string' ? entry.split(':') : [];
    return { name, target, readOnly: options.split(',').includes('ro') };
  });

  return [...mounts, ...entries].flatMap(({ name, target, readOnly }): VolumeUse[] =>
    typeof name === 'string' && name !== '' && !name.startsWith('/')
      ? [{ kind: 'docker', label: name, name, task, readOnly, targets: [normalized(target)] }]
      : [],
  );
}

/** Returns the volumes that the allocation of a group with this name uses. Variables that only its node knows remain. */
export function volumeUses(job: Job, group: TaskGroup, allocName: string): VolumeUse[] {
  return declaredVolumes(group).map((use) => {
    if (!use.name.includes('${')) return use;
    const known = new Map([
      ['NOMAD_ALLOC_INDEX', String(allocIndex(allocName))],
      ['NOMAD_NAMESPACE', job.Namespace],
      ['NOMAD_JOB_ID', job.ID],
      ['NOMAD_JOB_NAME', job.Name],
      ['NOMAD_GROUP_NAME', group.Name],
      ['NOMAD_TASK_NAME', use.task.Name],
    ]);
    return { ...use, name: use.name.replace(/\$\{(\w+)\}/g, (text, key: string) => known.get(key) ?? text) };
  });
}

/** Returns the volumes that an allocation uses. */
export function allocVolumeUses({ Job: job, TaskGroup: name, Name }: Allocation): VolumeUse[] {
  const group = findTaskGroup(job, name);
  return job && group ? volumeUses(job, group, Name) : [];
}

/** Whether a use is of this volume, whose kind is `docker`, or `host` or `static` for a host volume. */
export const isUseOf = (use: VolumeUse, volume: { readonly Kind: string; readonly Name: string }): boolean =>
  use.name === volume.Name && (use.kind === 'docker') === (volume.Kind === 'docker');

/** The detail of a task event that names a Docker volume which did not exist before the task's start. */
export const newVolumeDetail = 'new_volume';

/** Whether an allocation has started a task that may write to this volume. */
export const hasWrittenTo = (alloc: Allocation, volume: Parameters<typeof isUseOf>[1]): boolean =>
  allocVolumeUses(alloc).some(
    (use) =>
      isUseOf(use, volume) &&
      !use.readOnly &&
      Date.parse(alloc.TaskStates?.[use.task.Name]?.StartedAt ?? '') > 0,
  );

/** Returns the `backup` block that applies to a task's use of a volume, if any. */
export function backupBlockOf({ task, label, readOnly }: VolumeUse): TaskBackup | undefined {
  const block = readOnly ? undefined : task.Backup;
  const own = block?.ForVolumes?.find(({ Volume }) => Volume === label);
  if (own) return own;
  return block && (block.Volume === '' || block.Volume === label) ? block : undefined;
}

/** Whether a use is that of the task that runs the database which a backup has found on the volume. */
export const runsDatabase = ({ task, readOnly }: VolumeUse, database?: VolumeDatabase | null): boolean =>
  !readOnly && task.Name === database?.Task;

/**
 * Whether a task can load a dump into a volume: the `given` one, or else the one that the volume waits for. Without a `backup`
 * block, the task uses the built-in commands (recipe) for its database, which can load only a dump that a recipe has made.
 */
export function canLoadDump(
  use: VolumeUse,
  volume: VolumeLifecycle & { readonly Database?: VolumeDatabase | null },
  given?: VolumeLifecycle['Backups'][number],
): boolean {
  if (backupBlockOf(use)?.Mode === 'dump') return true;
  const awaited = isReservedForDump(volume) && volumeState(volume).deferral?.Backup;
  const dump = given ?? volume.Backups.find(({ ID }) => ID === awaited);
  return runsDatabase(use, volume.Database) && (!dump || dump.IsOfRecipe === true);
}

/** Returns how a volume is backed up, given its uses. A task without a `backup` block follows those with one. */
export function backupPolicyOf(
  uses: readonly VolumeUse[],
): Pick<TaskBackup, 'Mode' | 'MaxPause' | 'Interval' | 'MayShrink' | 'SkipRehearsal'> {
  const blocks = uses.flatMap((use) => backupBlockOf(use) ?? []);
  const modes = blocks.map((block) => block.Mode || 'freeze');
  const Mode = backupModes.find((mode) => modes.includes(mode)) ?? 'freeze';
  const pauses = blocks.map(({ MaxPause }) => MaxPause);
  const policy = {
    Mode,
    MaxPause: pauses.length > 0 ? Math.min(...pauses) : defaultMaxPause,
    ...(blocks.some(({ MayShrink }) => MayShrink) && { MayShrink: true }),
    ...(blocks.some(({ SkipRehearsal }) => SkipRehearsal) && { SkipRehearsal: true }),
  };
  const intervals = blocks.flatMap(({ Interval }) => Interval || []);
  return intervals.length > 0 ? { ...policy, Interval: Math.min(...intervals) } : policy;
}

/** Whether a job may have data that the servers know only from it: a Docker volume, or a static host volume. */
export const hasUnlistedVolumes = ({ TaskGroups }: Job): boolean =>
  (TaskGroups ?? []).some(
    ({ Tasks, Volumes }) =>
      Object.values(Volumes ?? {}).some(
        ({ Type, ReadOnly, Create }) => Type !== 'csi' && !ReadOnly && !Create,
      ) || (Tasks ?? []).some((task) => task.Driver === 'docker' && dockerUses(task).length > 0),
  );
