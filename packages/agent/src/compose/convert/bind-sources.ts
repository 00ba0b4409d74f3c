// SPDX-License-Identifier: MPL-2.0
// Decides where the source of a bind mount is in the cluster. Pure.

import { posix } from 'node:path';
import { AppError } from '#base';
import { isGitSource, isSystemPath, isTimeZonePath, legacyFilesDirectory, mountModeKey } from '#model';
import type { LocalFile } from '../read/file-access.ts';
import { type ComposeMount, normalizedTarget } from '../read/values.ts';
import { hasStaticPorts } from './host-constraint.ts';
import { matchesUnrecordedSource } from './legacy.ts';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';
import { seedsDirectory } from './task-mounts.ts';
import { dataKeyOf, declaredMounts, hasPathVolume, pathLabel } from './volumes.ts';

/** Maximum size in bytes of a mounted file that `import compose` puts into the job's variable. Larger ones stay on the node. */
const maxImportedFileBytes = 16 * 1024;

/**
 * A `path` of the node, a `volume` that starts empty, one that is `seeded` with the project's files, one that started
 * empty and gets them `late`, a `copy` that is pushed, an `empty` directory, or an `item` of the job's variable.
 */
type BindSource =
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'volume' | 'seeded' | 'late' | 'copy' | 'empty' | 'item' };

/** The directory of a task into which the project's files are unpacked. */
export const filesDirectory = 'local/project';

/** Returns the directory of a task into which the files for a mount's volume are unpacked. */
export const filesSeedOf = (mount: ComposeMount, context: ServiceContext): string =>
  `${seedsDirectory}/${pathLabel('files', mount, context)}`;

/** Returns the reference of the files that a service has for a mount's volume so far. */
export const earlierSeedOf = (mount: ComposeMount, context: ServiceContext): string | undefined =>
  context.earlier
    ?.get(context.serviceName)
    ?.task?.Artifacts?.find(({ RelativeDest }) => RelativeDest === filesSeedOf(mount, context))?.GetterSource;

/** Logs grow, and certificates are renewed, between two releases. A copy would miss that. */
const changingFile = /\.(log|pem|crt|cer|key)$/i;

const normalized = (source: string): string => normalizedTarget(source.replaceAll('\\', '/'));
const withoutDots = (source: string): string => source.replace(/^(\.\.?(\/|$))+/, '');
const slashed = (path: string): string => `${path.replaceAll('\\', '/').replace(/\/$/, '')}/`;

/** Whether a service writes to a path of the project, by mounting it or a directory above it. */
function isWritten(source: string, { writers, absolute }: ServiceContext): boolean {
  const own = slashed(absolute(source));
  return [...writers.keys()].some(
    (key) =>
      key.startsWith('path ') &&
      own.startsWith(slashed(absolute(key.slice('path '.length).replace(/^(?![./~]|\w:)/, './')))),
  );
}

/** Whether a path that the node has mounted so far is this source, although the project may be in another directory now. */
function isSamePath(earlier: string, source: string, context: ServiceContext): boolean {
  const { absolute, earlierPathSources } = context;
  if (source.startsWith('/')) return posix.resolve(earlier) === posix.resolve(source);
  if (earlier === absolute(source)) return true;

  const recorded = earlierPathSources?.[earlier];
  if (recorded && isDataOnThisNode(context)) return recorded.includes(normalized(source));
  // Only the node can tell another directory from a Compose file that has moved.
  if (recorded) return recorded.map(withoutDots).includes(withoutDots(normalized(source)));

  return matchesUnrecordedSource(slashed(earlier), withoutDots(normalized(source)));
}

/** A job file that is run by hand can't upload anything. */
function sourceForJobFile({ source, readOnly }: ComposeMount, context: ServiceContext): BindSource {
  const text = readOnly && !changingFile.test(source) ? context.localFile(source)?.text : undefined;
  const isItem =
    text !== undefined && Buffer.byteLength(text) <= maxImportedFileBytes && !isWritten(source, context);
  return isItem ? { kind: 'item' } : { kind: 'path', path: context.absolute(source) };
}

/** Whether the command runs on a node that mounts the project's data as Docker Compose does. */
export const isDataOnThisNode = ({ hostPaths = 'none' }: ServiceContext): boolean => hostPaths !== 'none';

/** Returns the path of the node that any service has for the same source. */
function sharedPath(mount: ComposeMount, context: ServiceContext): string | undefined {
  const { services, file, earlier } = context;
  return services
    .flatMap(({ name, section }) =>
      declaredMounts(section, file.services)
        .filter((each) => dataKeyOf(each, context) === dataKeyOf(mount, context))
        .map(({ target }) => (earlier ? earlierSourceOf(target, { earlier, serviceName: name }) : '')),
    )
    .find((path) => path.startsWith('/') && isSamePath(path, mount.source, context));
}

/** Returns where the source of a bind mount is. Data stays wherever an earlier release has put it. */
export function bindSourceOf(mount: ComposeMount, context: ServiceContext): BindSource {
  const { source, target } = mount;
  if (isSystemPath(source) || isTimeZonePath(source)) return { kind: 'path', path: source };
  if (!context.pushed) return sourceForJobFile(mount, context);
  const before = earlierSourceOf(target, context);
  if (before.startsWith('/') && isSamePath(before, source, context)) return { kind: 'path', path: before };
  const wasCopied = before !== '' && !before.startsWith('/');
  const isOfNode = source.startsWith('/') && !slashed(source).startsWith(slashed(context.absolute('.')));
  if (isOfNode && !wasCopied) return { kind: 'path', path: source };
  const found = context.localFile(source);
  const volume = existingVolume(mount, context);
  if (volume) return volume;
  if (isOfNode && !found) return { kind: 'path', path: source };
  const path = wasCopied ? undefined : (sharedPath(mount, context) ?? pathOnThisNode(mount, context));
  return path === undefined ? newSource(mount, context) : { kind: 'path', path };
}

const hasFiles = (found: LocalFile | undefined): boolean =>
  found !== undefined && found.directory !== 'empty';

/** Records which source a path of the node stands for, and warns if a mount is not where its file suggests. */
export function recordSource(
  { source, target, holds, readOnly }: ComposeMount,
  place: BindSource,
  context: ServiceContext,
): void {
  const { absolute, remark, pathSources, earlierPathSources } = context;
  const before = earlierSourceOf(target, context);
  if (earlierPathSources?.[before] && !isSamePath(before, source, context))
    remark(
      `${target} is ${source} from now on, and what it had stays behind in ${before} on its node`,
      'risk',
    );
  if (holds === 'data' && place.kind === 'copy')
    remark(`${source} has no volume, so each release replaces it despite "${mountModeKey}: data"`, 'risk');
  if (place.kind !== 'path' || source.startsWith('/')) return;

  const { path } = place;
  if (isGitSource(context.checkout) && holds !== 'data' && hasFiles(context.localFile(source))) {
    const ifFiles = readOnly ? `. To use the repository's files instead, give ${source} another name` : '';
    remark(
      `${source} is ${path} on its node, which would not get this commit's files. To keep that directory, mount it by its absolute path${ifFiles}`,
      'error',
    );
  }
  pathSources.set(path, [...new Set(pathSources.get(path)).add(normalized(source))]);
  const recorded = earlierPathSources?.[path];
  const isGuessed = recorded ? !recorded.includes(normalized(source)) : isDataOnThisNode(context);
  if (path !== absolute(source) && (isGuessed || holds === 'files'))
    remark(
      `${source} stays ${path} on its node, and gets no files from here. To change that, give an absolute path`,
      'risk',
    );
}

function existingVolume(mount: ComposeMount, context: ServiceContext): BindSource | undefined {
  const { source, target } = mount;
  const { remark, writers } = context;
  const found = context.localFile(source);
  if (hasPathVolume('files', mount, context)) {
    if (!found || writers.has(dataKeyOf(mount, context))) return { kind: 'seeded' };
    if (earlierSourceOf(target, context) === '')
      remark(`${source} is read-only now, so anything written there stays behind in its volume`, 'risk');
    return undefined;
  }
  // A file that was missing at first has become a directory, as in Compose.
  if (!hasPathVolume('path', mount, context) || (found && !found.directory)) return undefined;

  if (mount.holds === 'data') return { kind: 'volume' };
  const hadFiles = earlierSeedOf(mount, context) !== undefined;
  const isFilled = found?.directory === 'filled' && !context.localData?.includes(filesSeedOf(mount, context));
  return { kind: isFilled || hadFiles ? 'late' : 'volume' };
}

function pathOnThisNode({ source, readOnly }: ComposeMount, context: ServiceContext): string | undefined {
  const { absolute, hostPaths, remark } = context;
  if (hostPaths === 'all') return absolute(source);
  if (!isDataOnThisNode(context)) return undefined;
  const found = context.localFile(source);
  const isConfig = readOnly && found !== undefined && !found.directory && !isWritten(source, context);
  if (isConfig && !changingFile.test(source)) return undefined;
  if (!readOnly)
    remark(
      `${source} is ${absolute(source)} on this node from now on, also in releases from other machines`,
      'risk',
    );
  return absolute(source);
}

/** A path that any service may write to is a volume, and any other a copy. */
function newSource(mount: ComposeMount, context: ServiceContext): BindSource {
  const { source, target, readOnly } = mount;
  const { remark, services, serviceName } = context;
  const found = context.localFile(source);
  const isVolume = context.createsVolumes && context.writers.has(dataKeyOf(mount, context));
  const hadFiles = [filesDirectory, legacyFilesDirectory].includes(
    posix.dirname(earlierSourceOf(target, context)),
  );
  if (!found && (mount.mustExist || (!isVolume && (hadFiles || !readOnly))))
    throw new AppError(
      'invalid',
      `${source} does not exist: create it, or name a directory of the node by its absolute path`,
    );
  if (isWritten(posix.dirname(slashed(context.absolute(source))), context))
    remark(
      `${source} is separate from the directory above it, so neither gets what is written to the other: mount the same path`,
      'risk',
    );
  if (!isVolume) return { kind: found ? 'copy' : 'empty' };
  if (!found || found.directory === 'empty') {
    if (!readOnly)
      remark(
        `${source} is a new, empty volume from now on. To use a directory of the node, give its absolute path`,
        'risk',
      );
    return { kind: 'volume' };
  }
  if (context.job.includes('--')) return { kind: 'copy' };
  // Each replica then needs a node of its own, and a volume is on one.
  if (services.some((each) => each.name === serviceName && each.count > 1 && hasStaticPorts(each)))
    return { kind: 'copy' };
  if (!readOnly && !mount.holds)
    remark(
      `${source} is writable, so it becomes a volume on one node, filled from this machine. If the service only reads it, add ":ro"`,
      'risk',
    );
  return { kind: 'seeded' };
}
