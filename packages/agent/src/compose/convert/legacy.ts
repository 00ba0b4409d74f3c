// SPDX-License-Identifier: MPL-2.0
// Keeps converting the projects of Serai 0.3.0 to 0.5.0 as those did, so that an upgrade restarts no service and moves no
// data. Pure.

import { hostVolumePrefixes, legacyFilesDirectory, multiWriterMode } from '#model';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';
/** Explains why a writable mount is a read-only copy. */
export const legacyCopyRemark = (source: string, { defaults }: ServiceContext): string =>
  `${source} is still read-only, as Serai 0.4.0 mounted it: add ":ro", or make it writable with --force-recreate${defaults?.seedsPaths === false ? ' and SERAI_COMPOSE_DEFAULTS=0.5.0' : ''}`;

/** Explains why a project with the defaults of Serai 0.4.0 does not get the namespace's volume of that name. */
export const unsharedVolumeRemark = (name: string): string =>
  `the volume ${name} starts empty and is this project's own, as in Serai 0.4.0. For the data of the shared one, create this project with -share-data`;

/** Why a binary secret that would fit into the job's variable is not encrypted. */
export const legacySecretReason = 'Serai 0.4.0 uploaded it: rotate it, and the new one is encrypted';

/** Guesses whether a node's directory, ending in "/", is a relative source. Up to Serai 0.5.0, that was not recorded. */
export function matchesUnrecordedSource(directory: string, source: string): boolean {
  const tail = source.replace(/^~\/?/, '');
  return directory.endsWith(tail === '' ? '/' : `/${tail}/`);
}

/** Whether a time zone file keeps a service on its node: only if it is pinned already, as Serai 0.4.0 did for one. */
export const isPinnedByTimeZone = ({ earlier, serviceName }: ServiceContext): boolean =>
  Boolean(earlier?.get(serviceName)?.node);

/** Returns a service's stored `COMPOSE_*` values. Serai 0.3.0 stored the secrets inside arguments under such names. */
export const legacyArgumentSecrets = ({ secrets, serviceName }: ServiceContext): Set<string> =>
  new Set(secrets.storedValues(serviceName, 'COMPOSE_'));

/** Returns a service's memory limit if its running task reserves all of it, as in Serai 0.4.0, or else 0. */
export function legacyReservationMb(limitMb: number, { earlier, serviceName }: ServiceContext): number {
  const before = earlier?.get(serviceName)?.task?.Resources;
  return before?.MemoryMB === limitMb && !before.MemoryMaxMB ? limitMb : 0;
}

/** Returns the host volume that Serai 0.3.0 registered for a label, if it exists. Those are always multi-writer. */
export function legacyHostVolume(label: string, { namespace, job, existingVolumes }: ServiceContext) {
  const [, prefix] = hostVolumePrefixes(namespace, job);
  const name = prefix + label;
  if (!existingVolumes?.has(name)) return undefined;
  return { name, source: name, accessMode: multiWriterMode, isCreated: false };
}

/** Sorts the backup policies with a dump first. A node of 0.4.0 finds a dump only in the outer `backup` block. */
export const dumpsFirst = <T extends { readonly isDump: boolean }>(policies: readonly T[]): T[] =>
  policies.toSorted((a, b) => Number(b.isDump) - Number(a.isDump));

/** Whether a mount stays as Serai 0.4.0 uploaded it, since any change would restart its service. */
export const isLegacyCopy = (target: string, context: ServiceContext): boolean =>
  earlierSourceOf(target, context).startsWith(`${legacyFilesDirectory}/`) &&
  !context.isRecreated?.(context.serviceName);

/** Nodes up to 0.4.0 use the script check's interval, and must run it again before the healthy deadline. */
export const maxCheckIntervalMinutes = 1;
