// SPDX-License-Identifier: MPL-2.0
// Finds the data of projects from Serai 0.3.0 to 0.6.0, and refuses to change silently what their files mean. Pure.

import { hostVolumePrefixes, legacyFilesDirectory, mountModeKey, multiWriterMode } from '#model';
import type { ComposeMount } from '../read/values.ts';
import { composeRestart } from './restart.ts';
import { type ComposeService, earlierSourceOf, type ServiceContext } from './service-context.ts';

/** Guesses whether a node's directory, ending in "/", is a relative source. Up to Serai 0.5.0, that was not recorded. */
export function matchesUnrecordedSource(directory: string, source: string): boolean {
  const tail = source.replace(/^~\/?/, '');
  return directory.endsWith(tail === '' ? '/' : `/${tail}/`);
}

/** Returns the host volume that Serai 0.3.0 registered for a label, if it exists. Those are always multi-writer. */
export function legacyHostVolume(label: string, { namespace, job, existingVolumes }: ServiceContext) {
  const [, prefix] = hostVolumePrefixes(namespace, job);
  const name = prefix + label;
  if (!existingVolumes?.has(name)) return undefined;
  return { name, source: name, accessMode: multiWriterMode, isCreated: false };
}

/** Whether a mount has been a read-only copy with or without ":ro", as Serai 0.4.0 made of all files. */
export const isLegacyCopy = (target: string, context: ServiceContext): boolean =>
  earlierSourceOf(target, context).startsWith(`${legacyFilesDirectory}/`);

/** Refuses to turn a mount that runs as a read-only copy into a volume, unless it declares what it `holds`: files or data. */
export function checkMayBecomeVolume({ source, target, holds }: ComposeMount, context: ServiceContext): void {
  if (!holds && isLegacyCopy(target, context))
    context.remark(
      `${source} has been a read-only copy, and would become a volume that ties the service to one node. To keep the copy, add ":ro" to each mount of it. For the volume, add "${mountModeKey}: files" or "${mountModeKey}: data" to the mount, in the long syntax`,
      'error',
    );
}

/** Refuses to drop the restarts that Serai 0.3.0 gave a service without `restart`, unless the file asks for that. */
export function checkKeepsRestarts(
  { name, section, restart }: ComposeService,
  context: ServiceContext,
): void {
  const before = context.earlier?.get(name);
  const wasRestarted = context.restartsByDefault && before && before.task?.RestartPolicy?.Attempts !== 0;
  const isNeverByDefault = restart.kind === 'never' && composeRestart(section, 'on-failure').kind !== 'never';
  const runsToCompletion = context.awaited.has(name);
  if (wasRestarted && isNeverByDefault && !runsToCompletion)
    context.remark(
      'has been restarted after a crash, and would stay down from now on. To keep the restarts, add "restart: on-failure". Otherwise, add restart: "no"',
      'error',
    );
}

/** Whether a setting of the running task may conceal a literal, as Serai 0.6.0 did if it was also a variable's value. */
export const mayConcealLiteral = (
  earlier: readonly string[],
  { concealedLiterals = [], serviceName }: ServiceContext,
): boolean =>
  concealedLiterals.includes(serviceName) && earlier.some((word) => /\$\{COMPOSE_(?!DOLLAR)/.test(word));
