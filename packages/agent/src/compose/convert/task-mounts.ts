// SPDX-License-Identifier: MPL-2.0
// The mounts of one task, and the templates and artifacts that put their files into its directory. Pure.

import type { PushedPath } from '#images';
import { pushedNameOf, pushedReference, type SeedMode } from '#model';
import type { LocalFile } from '../read/file-access.ts';
import { fileMode, scalarString, type YamlMapping } from '../read/values.ts';
import { attribute, block, type HclNode } from './hcl.ts';
import type { ServiceContext } from './service-context.ts';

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

/** Mounts a text that the job itself holds, as a string that the template does not evaluate. */
export function mountText(text: string, { path, options }: FileTarget, mounts: Mounts): void {
  const body = [
    ...attribute('destination', mountTaskFile('local', { target: path }, mounts)),
    ...ownership(options),
    ...attribute('data', `{{ ${JSON.stringify(text)} }}`),
  ];
  mounts.templates.push(block('template', [], body));
}

/** Returns a file's own mode and owner, which apply in Compose instead of those in the service's reference. */
export function permissionsOf({ mode, uid, gid }: LocalFile): YamlMapping {
  const isPublic = (mode & 0o004) !== 0 && ((mode & 0o110) === 0 || (mode & 0o001) !== 0);
  if (isPublic) return (mode & 0o111) === 0 ? {} : { mode };
  return { mode, uid, gid };
}
