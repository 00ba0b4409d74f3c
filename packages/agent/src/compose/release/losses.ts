// SPDX-License-Identifier: MPL-2.0
// What a release loses although its command doesn't name that: services, data, secrets, and the settings of other files. Pure.

import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Job, ProjectFiles } from '@serai/api';
import {
  isAnonymousVolume,
  itemUses,
  projectMounts,
  serviceNames,
  volumeBlocksOf,
  withCreatedVolumes,
  withImageVolumes,
} from '#model';

/** A loss that needs consent. */
export interface ReleaseLoss {
  readonly text: string;
  /** The flag that accepts it. `-yes` accepts all. */
  readonly flag: '-remove-orphans' | '-yes';
}

/** Returns the services that a release removes from a running project. */
export function removedServices(previous: Job | undefined, next: Job): ReleaseLoss[] {
  if (previous?.Stop) return [];
  const kept = serviceNames(next);
  return serviceNames(previous)
    .filter((name) => !kept.includes(name))
    .map((name) => ({
      text: `${name}: is not in these files, so it would be removed. If they are another project's, give that its own "name"`,
      flag: '-remove-orphans',
    }));
}

/**
 * Returns the volumes that a release stops mounting or swaps for others, each with the flag that accepts it. `-remove-orphans`
 * covers the data of a removed service, unless the release also adds a service, which may be the same one renamed.
 */
export function dataLeftBehind(
  previous: Job | undefined,
  submitted: Job,
): (ReleaseLoss & { readonly volume: string })[] {
  if (!previous) return [];
  const { Namespace, Release = null } = previous;
  const next = withImageVolumes(withCreatedVolumes({ ...submitted, Namespace, Release }));
  const mounts = projectMounts(next);
  const isLeft = ({ Service, Target, Source }: (typeof mounts)[number]): boolean => {
    const own = mounts.filter((each) => each.Service === Service);
    const users = own.some((each) => each.Target === Target) ? own : mounts;
    return !users.some((each) => each.Source === Source);
  };
  const before = new Set(serviceNames(previous));
  const after = new Set(serviceNames(next));
  const mayRename = !after.isSubsetOf(before);

  return projectMounts(previous)
    .filter((mount) => mount.Kind !== 'path' && isLeft(mount))
    .map(({ Service, Target, Source }) => {
      const isPerReplica = volumeBlocksOf(previous).some(
        ([, each]) => each.PerAlloc && each.Source === Source,
      );
      const remedy = isAnonymousVolume(Source)
        ? 'declare it as an external volume'
        : after.has(Service)
          ? 'mount it as before'
          : 'mount that volume, or for an anonymous one, give the service its old name';
      return {
        text: `${Service}: its data in ${Target} stays behind in the volume ${Source}${isPerReplica ? '[0]' : ''}. To use it again, ${remedy}`,
        flag: after.has(Service) || mayRename ? '-yes' : '-remove-orphans',
        volume: Source,
      };
    });
}

/** What a release's files say about its secrets, each by the name of its item. */
interface ReleasedSecrets {
  readonly job: Job;
  readonly items: ReadonlyMap<string, string>;
  /** The secrets whose files have no bytes. They are not among `items`. */
  readonly emptySecrets: readonly string[];
}

/**
 * Returns the running secrets and configs that a release replaces with nothing, as after a `touch` in a checkout that lacks
 * their files, or with a line break, as after an `echo` of an unset variable. `stored` has the values that a release can replace.
 */
export function emptiedSecrets(
  previous: Job | undefined,
  { job, items, emptySecrets }: ReleasedSecrets,
  stored: ReadonlyMap<string, string>,
): ReleaseLoss[] {
  const services = new Set(serviceNames(job));
  const mounted = itemUses(job).filter(({ variable }) => variable === undefined);
  const stillMounted = new Set(mounted.map(({ service, name }) => `${service} ${name}`));
  const emptied = (previous ? itemUses(previous) : []).filter(({ service, name }) =>
    stillMounted.has(`${service} ${name}`)
      ? items.get(name)?.trim() === '' && Boolean(stored.get(name)?.trim())
      : services.has(service) && emptySecrets.includes(name),
  );
  return [...new Set(emptied.map(({ name }) => name))].map((name) => ({
    text: `${name}: is empty here, so services would lose its value. Restore its file, or use the stored value with "external: true"`,
    flag: '-yes',
  }));
}

/** Returns the files that a release records. One without any env file takes its values from the cluster, as they are. */
export const filesToRecord = (recorded: ProjectFiles | undefined, given: ProjectFiles): ProjectFiles =>
  given.Env?.length ? given : { ...given, Env: recorded?.Env ?? [] };

/** Returns what identifies an env file. Each machine keeps it somewhere else, but the project's own `.env` is only there. */
const envFileName = (path: string): string => (path === '../.env' ? path : path.replace(/^\.\.\//, ''));

/** Returns a change to confirm if a release has other Compose files or env files than the last. A Git source gets no CLI hint. */
export function otherFiles(
  recorded: ProjectFiles | undefined,
  given: ProjectFiles | undefined,
  isOfGitSource = false,
): ReleaseLoss[] {
  if (!recorded || !given) return [];
  const envFilesOf = ({ Env }: ProjectFiles): readonly string[] => (Env?.length ? Env : ['.env']);
  // A copy of the files without Git doesn't know its directory.
  const hasDirectories = recorded.Directory !== undefined && given.Directory !== undefined;
  const stdin = '-';
  const composeFilesOf = ({ Compose, Directory = '' }: ProjectFiles): readonly string[] =>
    (Compose ?? []).map((path) => (hasDirectories && path !== stdin ? posix.join(Directory, path) : path));
  const sets = [
    { flag: '-f', before: composeFilesOf(recorded), now: composeFilesOf(given), key: String },
    {
      flag: '-env-file',
      before: envFilesOf(recorded),
      now: envFilesOf(filesToRecord(recorded, given)),
      key: envFileName,
    },
  ];
  return sets
    .filter(({ before, now, key }) => !isDeepStrictEqual(before.map(key), now.map(key)))
    .map(({ flag, before, now }) => {
      const change = `This release comes from ${now.join(', ')}, but the last one came from ${before.join(', ')}`;
      const flags = before.map((path) => `${flag} ${path}`).join(' ');
      return { text: isOfGitSource ? change : `${change}. To use those, pass ${flags}`, flag: '-yes' };
    });
}
