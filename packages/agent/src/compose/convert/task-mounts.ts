// SPDX-License-Identifier: MPL-2.0
// The mounts of one task, and the templates and artifacts that put their files into its directory. Pure.

import type { PushedPath } from '#images';
import { pushedNameOf, pushedReference, type SeedMode } from '#model';
import type { LocalFile } from '../read/file-access.ts';
import { fileMode, scalarString, type YamlMapping } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import { earlierSourceOf, type ServiceContext } from './service-context.ts';

/** The directory of a task below which the files that fill its volumes are unpacked. Its container can't reach it. */
export const seedsDirectory = 'seeds';

/** The mounts of one task, as they are collected. */
export interface Mounts {
  readonly context: ServiceContext;
  /** The service's `user`, or ''. */
  readonly user: string;
  /** The files that travel with the service, by their destination. Without any, it keeps what it has there. */
  readonly uploads: Map<string, readonly PushedPath[]>;
  /** What those that fill a volume are declared to hold. */
  readonly contents: Map<string, SeedMode | undefined>;
  /** The normalized targets of the mounts that the file declares. */
  readonly targets: ReadonlySet<string>;
  readonly binds: string[];
  readonly blocks: HclNode[];
  /** Blocks of the task: templates and volume mounts. */
  readonly templates: HclNode[];
}

/** Returns the `artifact` blocks that fetch a service's pushed files, and records what must be pushed for them. */
export function artifactsOf({ uploads, contents, user, context }: Mounts): HclNode[] {
  const { job, serviceName, pushed } = context;
  const before = context.earlier?.get(serviceName)?.task?.Artifacts;
  const all = [...uploads].map(([destination, paths]) => ({
    destination,
    paths,
    user,
    isSeed: destination.startsWith(seedsDirectory),
    holds: contents.get(destination),
    isOwnerOnly: destination.startsWith(`${seedsDirectory}/path.`),
    isRecreated: context.isRecreated?.(serviceName) === true,
    checkout: context.checkout,
    earlier: before?.find(({ RelativeDest }) => RelativeDest === destination)?.GetterSource,
  }));
  const present = all.filter(({ paths }) => paths.length > 0);
  if (present.length > 0) context.uploads.set(serviceName, present);
  const unpushed = pushedReference(pushedNameOf(job, serviceName, 'files'));
  return all.flatMap(({ destination, paths, earlier }) => {
    const source =
      paths.length === 0 ? earlier : (pushed?.files.get(`${serviceName}/${destination}`) ?? unpushed);
    return source
      ? block('artifact', [], [...attribute('source', source), ...attribute('destination', destination)])
      : [];
  });
}

/** Where a config or secret is mounted. `options` is its reference, which may set `mode`, `uid` and `gid`. */
export interface FileTarget {
  readonly path: string;
  readonly options: YamlMapping;
}

/** Returns the attributes of a template for the `mode`, `uid` and `gid` of a config or secret. */
function ownership({ mode, uid, gid }: YamlMapping): HclNode[] {
  const id = (value: unknown): number | undefined => (scalarString(value) ? Number(value) : undefined);
  return [
    ...attribute('perms', fileMode(mode)?.toString(8).padStart(4, '0')),
    ...attribute('uid', id(uid)),
    ...attribute('gid', id(gid)),
  ];
}

/** Mounts a file of the task's directory at `target`, and returns an unused path for it. */
export function mountTaskFile(
  directory: string,
  { target, readOnly = true }: { readonly target: string; readonly readOnly?: boolean },
  { binds }: Mounts,
): string {
  let path = `${directory}/${target.replace(/^[/.]+/, '').replace(/[^\w.-]/g, '_')}`;
  while (binds.some((bind) => bind.startsWith(`${path}:`))) path += '_';
  binds.push(`${path}:${target}${readOnly ? ':ro' : ''}`);
  return path;
}

/** Mounts an item of the job's variable, given its key and any pipeline after it. Nothing in the secrets directory can be executed. */
export function mountItem(key: string, { path, options }: FileTarget, mounts: Mounts): void {
  const isExecutable = ((fileMode(options['mode']) ?? 0) & 0o111) !== 0;
  const destination = mountTaskFile(isExecutable ? 'local' : 'secrets', { target: path }, mounts);
  mounts.templates.push(mounts.context.secrets.template(destination, `{{ .${key} }}`, ownership(options)));
}

/** Returns a file's own mode and owner, which apply in Compose instead of those in the service's reference. */
export function permissionsOf({ mode, uid, gid }: LocalFile): YamlMapping {
  const isPublic = (mode & 0o004) !== 0 && ((mode & 0o110) === 0 || (mode & 0o001) !== 0);
  if (isPublic) return (mode & 0o111) === 0 ? {} : { mode };
  return { mode, uid, gid };
}

/** Whether a file's owner was chosen for a service with this `user`. The account of whoever deploys means nothing on a node. */
export const isOwnerChosen = ({ isForeign, uid }: LocalFile, user: unknown): boolean =>
  Boolean(isForeign) || String(user ?? '').split(':')[0] === String(uid);

/** A secret keeps its owner if that was chosen for the service. */
export function secretPermissions(found: LocalFile, path: string, { context, user }: Mounts): YamlMapping {
  const { pushed, hostPaths = 'none', earlier, serviceName, stored } = context;
  if (!pushed || hostPaths !== 'none') return permissionsOf(found);
  const before = earlier
    ?.get(serviceName)
    ?.task?.Templates?.find(({ DestPath }) => DestPath === earlierSourceOf(path, context));
  // Another owner alone is no reason to restart a service that can read its secret.
  const isUnchanged =
    before?.Perms === '0644' && [...(stored?.values() ?? [])].some((value) => value === found.text);
  const isChosen = isOwnerChosen(found, user);
  return isChosen && (!isUnchanged || context.isRecreated?.(serviceName)) ? permissionsOf(found) : {};
}

/** Returns what a template reads for an item that is stored in base64. */
export const decodedItem = (key: string): string => `${key}.Value | base64Decode`;

/** Mounts a local file from the item that `add` stores. A variable holds only text, so other content is in base64. */
export function mountSecretFile(
  found: LocalFile & { readonly bytes: Buffer },
  { add, target }: { readonly add: (value: string) => string; readonly target: string },
  mounts: Mounts,
): void {
  const key = found.text === undefined ? decodedItem(add(found.bytes.toString('base64'))) : add(found.text);
  mountItem(key, { path: target, options: secretPermissions(found, target, mounts) }, mounts);
}
