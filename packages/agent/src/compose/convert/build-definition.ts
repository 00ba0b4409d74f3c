// SPDX-License-Identifier: MPL-2.0
// Extracts the part of a Compose file that Docker's tools need to build one service. Pure.

import type { BuildDefinition } from '#images';
import type { ComposeFile } from '../read/document.ts';
import {
  declarationOf,
  extraHostEntries,
  isYamlTrue,
  keyValuePairs,
  mappingOf,
  scalarString,
  stringList,
  stringMap,
  type YamlMapping,
} from '../read/values.ts';
import { buildOf } from './builds.ts';
import { passedBuildKeys } from './key-table.ts';
import type { StackOptions } from './service-context.ts';

interface Reading extends Pick<StackOptions, 'files' | 'pushed'> {
  readonly file: ComposeFile;
  readonly remarks: string[];
}

/** The name of the built service in its definition, so that services with the same `build` have the same one. */
const builtService = 'serai-image';

const passedKeysOf = (service: YamlMapping | undefined): YamlMapping =>
  Object.fromEntries(
    Object.entries(mappingOf(service?.['build'])).filter(
      ([key, value]) => passedBuildKeys.includes(key) && value !== null,
    ),
  );

/** Returns the services whose images are contexts of a build. */
const baseServicesOf = (build: YamlMapping): string[] =>
  Object.values(stringMap(build['additional_contexts'])).flatMap(
    (each) => /^service:(.+)$/.exec(each)?.[1] ?? [],
  );

interface BuildSecret {
  readonly name: string;
  readonly id: string;
  readonly source: { readonly file: string } | { readonly environment: string };
}

const secretName = (reference: unknown): string =>
  scalarString(reference) ?? scalarString(mappingOf(reference)['source']) ?? '';

/** Returns the secrets of a build that have a source on this machine. */
function secretsOf(build: YamlMapping, { file, files }: Reading): BuildSecret[] {
  return [build['secrets'] ?? []].flat().flatMap((reference): BuildSecret[] => {
    const name = secretName(reference);
    const id = scalarString(mappingOf(reference)['target']) ?? name;
    const declared = mappingOf(file.secrets[name]);
    const path = scalarString(declared['file']);
    const environment = scalarString(declared['environment']);
    if (path && files.localFile(path)) return [{ name, id, source: { file: files.absolute(path) } }];
    return environment ? [{ name, id, source: { environment } }] : [];
  });
}

/** The Dockerfile decides whether a build can do without a secret. */
function withoutMissingSecrets(service: string, build: YamlMapping, reading: Reading): YamlMapping {
  const present = secretsOf(build, reading).map(({ name }) => name);
  const all = [build['secrets'] ?? []].flat();
  const missing = all.map(secretName).filter((name) => !present.includes(name));
  for (const name of missing)
    reading.remarks.push(
      `${service}: the build secret ${name} is left out: it needs an "environment", or a "file" that exists`,
    );
  return missing.length > 0
    ? { ...build, secrets: all.filter((each) => present.includes(secretName(each))) }
    : build;
}

/** Returns the flags of `docker build` for one key, or null if it takes Docker Compose to read it. */
function flagsOf(key: string, build: YamlMapping, reading: Reading): string[] | null {
  const value = build[key];
  const pairs = Object.entries(keyValuePairs(value)).map(([name, text]) =>
    text === undefined ? name : `${name}=${text}`,
  );
  const flag = `--${key.replaceAll('_', '-')}`;
  switch (key) {
    case 'dockerfile_inline':
      return [];
    case 'pull':
    case 'no_cache':
      return isYamlTrue(value) ? [flag] : [];
    case 'labels':
      return pairs.map((each) => `--label=${each}`);
    case 'ssh':
      return pairs.map((each) => `--ssh=${each}`);
    case 'extra_hosts':
      return extraHostEntries(value).map((each) => `--add-host=${each}`);
    case 'additional_contexts':
      return baseServicesOf(build).length > 0 ? null : pairs.map((each) => `--build-context=${each}`);
    case 'secrets':
      return secretsOf(build, reading).map(
        ({ id, source }) =>
          `--secret=id=${id},${'file' in source ? `src=${source.file}` : `env=${source.environment}`}`,
      );
    case 'network':
    case 'cache_from':
      return stringList(value).map((each) => `${flag}=${each}`);
    default:
      return null;
  }
}

/** Returns the definition of a service's build, if it needs one. @throws AppError `invalid` */
export function buildDefinitionOf(name: string, reading: Reading): BuildDefinition | undefined {
  const { file, files, remarks } = reading;
  const own = passedKeysOf(file.services[name]);
  if (!reading.pushed)
    remarks.push(
      ...Object.keys(own).map(
        (key) => `${name}: "build.${key}" is left out of the build command: use "serai compose up"`,
      ),
    );
  if (!reading.pushed || Object.keys(own).length === 0) return undefined;
  const services = new Map<string, { readonly build: YamlMapping }>();
  const names = new Set([name]);
  for (const each of names) {
    const section = declarationOf(file.allServices, each, 'services');
    const { context, dockerfile, args, target } = buildOf(each, section, files);
    const build = {
      ...withoutMissingSecrets(each, passedKeysOf(section), reading),
      context,
      dockerfile,
      args,
      target,
    };
    services.set(each === name ? builtService : each, { build });
    for (const base of baseServicesOf(build)) names.add(base);
  }
  const used = [...services.values()].flatMap(({ build }) => secretsOf(build, reading));
  const variables = used.flatMap(({ source }) => ('environment' in source ? source.environment : []));
  // A build's secrets stay on this machine, where the project's tasks can't read them.
  const secretIn = files.localVariable ?? files.variable;
  for (const variable of variables.filter((each) => secretIn(each) === undefined))
    remarks.push(`${name}: the build secret in ${variable} has no value, so it is empty`);
  const secrets = Object.fromEntries(used.map((each) => [each.name, each.source]));
  return {
    directory: files.absolute('.'),
    // Its variables have been interpolated already.
    composeFile: JSON.stringify({ services: Object.fromEntries(services), secrets }).replaceAll(
      '$',
      () => '$$',
    ),
    service: builtService,
    env: Object.fromEntries(variables.map((each) => [each, secretIn(each) ?? ''])),
    flags: Object.fromEntries(Object.keys(own).map((key) => [key, flagsOf(key, own, reading)])),
    contexts: Object.keys(stringMap(own['additional_contexts'])),
    inlineDockerfile: scalarString(own['dockerfile_inline']),
  };
}
