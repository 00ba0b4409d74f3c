// SPDX-License-Identifier: MPL-2.0
// What belongs to one copy of a project's files: its identity, and the arguments of its last `compose build`.

import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { decode, map, str } from '@serai/api';
import { AppError, writeFileAtomic } from '#base';
import { pushedNameOf } from '#model';
import { type ComposeProject, resolveCompose } from '../convert/convert.ts';
import type { ComposeBuild } from '../convert/service-context.ts';
import { composeNames } from '../read/names.ts';
import { mappingOf, stringMap } from '../read/values.ts';
import type { PushSession } from './push.ts';

const hashOf = (...parts: readonly string[]): string =>
  createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);

/** Identifies the machine and directory of a project's files. */
export const checkoutOf = ({ files, checkout }: ComposeProject): string =>
  checkout ?? hashOf(hostname(), files?.absolute('.') ?? '');

type Builds = ReadonlyMap<string, ComposeBuild>;
type Session = Pick<PushSession, 'configDirectory' | 'address' | 'namespace' | 'note'>;

/** Returns the local file with a build's saved `-build-arg` values. They may be secret, so they stay on this machine. */
const argsFile = (
  { configDirectory, address, namespace }: Session,
  { name, context }: ComposeBuild,
): string | undefined =>
  configDirectory && join(configDirectory, 'build-args', hashOf(address, namespace, name, context));

/** Names the file with the `build.args` that the saved arguments have overridden. A missing one is written on first use. */
const overriddenFile = (path: string): string => `${path}.overridden`;

const readArgs = async (path: string): Promise<ComposeBuild['args'] | null> =>
  existsSync(path) ? decode(map(str), JSON.parse(await readFile(path, 'utf8'))) : null;

/** Returns the `build.args` of a build before interpolation, since each command may have other variables. */
function writtenArgs(source: ComposeProject, { name }: ComposeBuild): ComposeBuild['args'] {
  const { job } = composeNames(source);
  const services = Object.entries(resolveCompose(source, 'args').file.allServices);
  const [, section] = services.find(([service]) => pushedNameOf(job, service, 'image') === name) ?? [];
  return stringMap(mappingOf(mappingOf(section)['build'])['args']);
}

/** Saves `-build-arg` values on this machine, or deletes them if there are none, since a release builds the images again. */
export async function saveBuildArgs(
  session: Session,
  source: ComposeProject,
  builds: Builds,
  args: Readonly<Record<string, string>>,
): Promise<void> {
  for (const build of builds.values()) {
    const path = argsFile(session, build);
    if (Object.keys(args).length === 0) {
      for (const file of path ? [path, overriddenFile(path)].filter(existsSync) : []) await rm(file);
    } else if (path) {
      const overridden = JSON.stringify(writtenArgs(source, build), Object.keys(args));
      await writeFileAtomic(overriddenFile(path), overridden, { directoryMode: 0o700 });
      await writeFileAtomic(path, JSON.stringify(args));
    } else
      throw new AppError(
        'invalid',
        'without a home directory, -build-arg cannot be kept for "compose up": set "build.args" in the Compose file',
      );
  }
}

/** Adds the saved arguments to builds, and forgets those to which the files have given a new value since. */
export async function withSavedBuildArgs(
  session: Session,
  source: ComposeProject,
  builds: Builds,
): Promise<Builds> {
  const result = new Map(builds);
  for (const [service, build] of builds) {
    const path = argsFile(session, build);
    if (!path || !existsSync(path)) continue;

    const saved = { ...(await readArgs(path)) };
    const overridden = await readArgs(overriddenFile(path));
    const written = writtenArgs(source, build);
    const changed = Object.keys(saved).filter(
      (name) => overridden && name in written && written[name] !== overridden[name],
    );
    for (const name of changed) {
      session.note(
        `${service}: ${name} has changed in the files, which replaces its value from "compose build"`,
      );
      delete saved[name];
    }
    if (changed.length > 0 || !overridden)
      await saveBuildArgs(session, source, new Map([[service, build]]), saved);
    if (Object.keys(saved).length === 0) continue;

    session.note(`${service}: is built with ${Object.keys(saved).join(', ')} from the last "compose build"`);
    result.set(service, { ...build, args: { ...build.args, ...saved } });
  }
  return result;
}
