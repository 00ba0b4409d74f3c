// SPDX-License-Identifier: MPL-2.0
// Reads the `build` section of a Compose service. Pure.

import { shellQuote } from '#base';
import { isGitSource } from '#model';
import type { ComposeFileAccess } from '../read/file-access.ts';
import { keyValuePairs, mappingOf, scalarString, type YamlMapping } from '../read/values.ts';
import type { ComposeBuild } from './service-context.ts';

const contextOf = (build: unknown): string =>
  scalarString(build) ?? scalarString(mappingOf(build)['context']) ?? '.';

const isRemote = (context: string): boolean => /^([a-z]+:\/\/|git@)/.test(context);

/**
 * Whether a service's image is built. One that also names an `image` is built only if `prefersBuild` is set, its source
 * is here, and its `pull_policy` does not ask for the registry. `isRunning` means that it runs that `image` so far.
 * A Git source always prefers the build, since its commits would otherwise have no effect.
 */
export function isBuilt(
  { build, image, pull_policy: policy }: YamlMapping,
  {
    prefersBuild,
    files,
    checkout,
  }: { readonly prefersBuild?: boolean; readonly files: ComposeFileAccess; readonly checkout?: string },
  isRunning: boolean,
): boolean {
  if (build === undefined || build === null) return false;
  if (scalarString(image) === undefined) return true;
  if (!(prefersBuild || isGitSource(checkout)) || policy === 'always') return false;
  const context = contextOf(build);
  const dockerfile = scalarString(mappingOf(build)['dockerfile']) ?? 'Dockerfile';
  return (
    isRemote(context) ||
    (Boolean(mappingOf(build)['dockerfile_inline']) && !isRunning) ||
    files.localFile(dockerfile.startsWith('/') ? dockerfile : `${context}/${dockerfile}`) !== undefined
  );
}

/** Reads how a service's image is built. */
export function buildOf(name: string, section: YamlMapping, files: ComposeFileAccess): ComposeBuild {
  const context = contextOf(section['build']);
  const build = mappingOf(section['build']);
  const args = Object.entries(keyValuePairs(build['args'])).flatMap(([key, given]) => {
    const value = given ?? files.variable(key);
    return value === undefined ? [] : [[key, value] as const];
  });
  return {
    name,
    context: isRemote(context) ? context : files.absolute(context),
    dockerfile: scalarString(build['dockerfile']),
    args: Object.fromEntries(args),
    target: scalarString(build['target']),
    platform: scalarString(section['platform']),
  };
}

/** Returns the shell command that builds and pushes an image, for a job file that is run by hand. */
export function buildCommand({ name, context, dockerfile, args, target, platform }: ComposeBuild): string {
  const file =
    dockerfile && !isRemote(context) && !dockerfile.startsWith('/') ? `${context}/${dockerfile}` : dockerfile;
  const words = [
    ...['-t', name],
    ...(platform ? ['--platform', platform] : []),
    ...(file ? ['-f', file] : []),
    ...(target ? ['--target', target] : []),
    ...Object.entries(args).flatMap(([key, value]) => ['--build-arg', `${key}=${value}`]),
    context,
  ];
  return `docker build ${words.map((word) => shellQuote(word)).join(' ')} && serai image push ${name}`;
}
