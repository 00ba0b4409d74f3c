// SPDX-License-Identifier: MPL-2.0
// Decides where the source of a bind mount is in the cluster. Pure.

import { posix } from 'node:path';
import { AppError } from '#base';
import { isSystemPath } from '#model';
import { type ComposeMount, normalizedTarget } from '../read/values.ts';
import type { ServiceContext } from './service-context.ts';
import { dataKeyOf, hasPathVolume } from './volumes.ts';

/** Maximum size in bytes of a mounted file that `import compose` puts into the job's variable. Larger ones stay on the node. */
const maxImportedFileBytes = 16 * 1024;

/** A `path` of the node, a `volume` that starts empty, a `copy` that is pushed, or an `item` of the job's variable. */
type BindSource =
  | { readonly kind: 'path'; readonly path: string }
  | { readonly kind: 'volume' | 'copy' | 'item' };

/** Logs grow, and certificates are renewed, between two releases. A copy would miss that. */
const changingFile = /\.(log|pem|crt|cer|key)$/i;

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
function isSamePath(earlier: string, source: string, { absolute }: ServiceContext): boolean {
  if (source.startsWith('/')) return posix.resolve(earlier) === posix.resolve(source);
  const tail = normalizedTarget(source.replaceAll('\\', '/')).replace(/^(~|(\.\.?(\/|$))+)\/?/, '');
  return earlier === absolute(source) || slashed(earlier).endsWith(tail === '' ? '/' : `/${tail}/`);
}

/** A job file that is run by hand can't upload anything. */
function sourceForJobFile({ source, readOnly }: ComposeMount, context: ServiceContext): BindSource {
  const text = readOnly && !changingFile.test(source) ? context.localFile(source)?.text : undefined;
  const isItem =
    text !== undefined && Buffer.byteLength(text) <= maxImportedFileBytes && !isWritten(source, context);
  return isItem ? { kind: 'item' } : { kind: 'path', path: context.absolute(source) };
}

/** Returns where the source of a bind mount is. Data stays wherever an earlier release has put it. */
export function bindSourceOf(mount: ComposeMount, context: ServiceContext): BindSource {
  const { source, target } = mount;
  const { absolute, earlier } = context;
  if (isSystemPath(source)) return { kind: 'path', path: source };
  if (!context.pushed) return sourceForJobFile(mount, context);
  const before = earlier?.get(context.serviceName)?.binds.get(normalizedTarget(target));
  if (before?.startsWith('/') && isSamePath(before, source, context)) return { kind: 'path', path: before };
  const wasCopied = before !== undefined && !before.startsWith('/');
  const isOfNode = source.startsWith('/') && !slashed(source).startsWith(slashed(absolute('.')));
  if (isOfNode && !wasCopied) return { kind: 'path', path: source };
  if (hasPathVolume(mount, context)) return { kind: 'volume' };
  const found = context.localFile(source);
  if (wasCopied && found) return { kind: 'copy' };
  if (isOfNode) return { kind: 'path', path: source };
  return newSource(mount, context);
}

/** This depends on the machine that runs the command, so a note says where new data goes. Later releases keep that. */
function newSource(mount: ComposeMount, context: ServiceContext): BindSource {
  const { source, readOnly } = mount;
  const { absolute, hostPaths = 'none', remark } = context;
  const found = context.localFile(source);
  const isConfig = readOnly && found !== undefined && !found.directory && !isWritten(source, context);
  if (hostPaths === 'all' || (hostPaths === 'data' && (!isConfig || changingFile.test(source)))) {
    if (hostPaths === 'data' && !readOnly)
      remark(
        `${source} is ${absolute(source)} on this node from now on, also in releases from other machines`,
        'risk',
      );
    return { kind: 'path', path: absolute(source) };
  }
  const startsEmpty = found ? found.directory === 'empty' : !mount.mustExist;
  if (startsEmpty && context.createsVolumes && context.writers.has(dataKeyOf(mount, context))) {
    if (!readOnly)
      remark(
        `${source} is a new, empty volume from now on. To use a directory of the node, give its absolute path`,
        'risk',
      );
    return { kind: 'volume' };
  }
  if (found) return { kind: 'copy' };
  throw new AppError(
    'invalid',
    `${source} does not exist: create it, or name a directory of the node by its absolute path`,
  );
}
