// SPDX-License-Identifier: MPL-2.0
// Reads the services of a Compose file, with the files that they refer to.

import { AppError } from '#base';
import { pushedNameOf } from '#model';
import type { ComposeFile } from '../read/document.ts';
import type { ComposeFileAccess } from '../read/file-access.ts';
import {
  checkComposePortCount,
  mappingOf,
  portMappings,
  referenceTarget,
  scalarString,
  stringList,
  type YamlMapping,
} from '../read/values.ts';
import { buildDefinitionOf } from './build-definition.ts';
import { buildOf, isBuilt } from './builds.ts';
import { serviceVariables } from './environment.ts';
import { networkOwnerOf } from './network.ts';
import { composeRestart, restartWarnings } from './restart.ts';
import type { ComposeService, StackOptions } from './service-context.ts';

/** Maximum number of services in a Compose project. Larger projects are rejected. */
const maxServices = 200;

interface Reading extends StackOptions {
  readonly file: ComposeFile;
  readonly remarks: string[];
}

/** Reads the services of a Compose file. @throws AppError `invalid` */
export function readComposeServices(reading: Reading): ComposeService[] {
  const entries = Object.entries(reading.file.services);
  if (entries.length === 0)
    throw new AppError('invalid', 'all services belong to profiles: select one with -profile');
  if (entries.length > maxServices)
    throw new AppError('invalid', `it has more than ${maxServices} services: split it into several projects`);

  const services = entries.map(([name, section]) => inService(name, () => serviceOf(name, section, reading)));
  checkComposePortCount(services.reduce((sum, { listens }) => sum + listens.length, 0));
  // A service may run the image that another one builds.
  const builds = new Map(
    services.flatMap(({ section, build }) =>
      build && section['image'] ? [[section['image'], build] as const] : [],
    ),
  );
  return services.map((service) => ({
    ...service,
    build: service.build ?? builds.get(service.section['image'] ?? ''),
  }));
}

/** Runs `work`, and names the service in its errors. */
export function inService<T>(name: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw new AppError('invalid', `service "${name}": ${AppError.from(error).message}`, { cause: error });
  }
}

function serviceOf(name: string, section: YamlMapping, reading: Reading): ComposeService {
  const { job, file: source, files, remarks } = reading;
  const given = scalarString(mappingOf(section['deploy'])['replicas'] ?? section['scale']);
  const count = Number(given ?? 1);
  if (!Number.isInteger(count) || count < 0)
    throw new AppError('invalid', 'its "replicas" is not a whole number');
  const owner = networkOwnerOf(section);
  if (owner !== undefined && count === 0)
    throw new AppError(
      'invalid',
      `it has no replicas, but would run with ${owner}, whose network it shares: disable it with "profiles" instead`,
    );
  const runsImage = reading.earlier?.get(name)?.task?.Config?.['image'] === section['image'];
  const build = isBuilt(section, reading, runsImage)
    ? {
        ...buildOf(pushedNameOf(job, name, 'image'), section, files),
        definition: buildDefinitionOf(name, reading),
      }
    : undefined;
  if (section['build'] && !build) remarks.push(`${name}: "build" is left out, and its "image" runs`);
  if (scalarString(section['image']) === undefined && !build)
    throw new AppError('invalid', 'it needs an "image" or a "build"');
  const ports = portMappings(section['ports']);
  // `expose` opens nothing, so the ends of a range stand for it.
  const exposed = stringList(section['expose']).flatMap((each) => each.split('-'));
  const remark = (text: string): void => void remarks.push(`${name}: ${text}`);
  for (const warning of restartWarnings(section)) remark(warning);
  return {
    name,
    group: owner ?? name,
    section,
    build,
    count,
    hasCount: given !== undefined,
    restart: composeRestart(section, reading.swarm ? 'any' : 'no'),
    network: networkOf(section, source.services),
    networks: [],
    isInternal: false,
    ports,
    listens: [...ports, ...portMappings(exposed)].map(({ target }) => target),
    variables: serviceVariables(section, { ...reading, ...files, remark }),
    fileLabels: fileLabelsOf(section, files),
    variableFiles: variableFilesOf(section, source, files),
  };
}

function networkOf(section: YamlMapping, all: ComposeFile['services']): ComposeService['network'] {
  const mode = scalarString(section['network_mode']) || 'bridge';
  const owner = networkOwnerOf(section);
  const isKnown =
    owner === undefined
      ? ['bridge', 'default', 'host', 'none'].includes(mode)
      : Object.hasOwn(all, owner) && networkOwnerOf(mappingOf(all[owner])) === undefined;
  if (!isKnown)
    throw new AppError(
      'invalid',
      `network_mode ${mode} cannot be converted: use bridge, host, none, or service:NAME of a service that has its own network`,
    );
  if (owner !== undefined) return networkOf(mappingOf(all[owner]), all);
  return mode === 'host' || mode === 'none' ? mode : 'bridge';
}

function variableFilesOf(
  service: YamlMapping,
  file: ComposeFile,
  { variable }: ComposeFileAccess,
): Map<string, string> {
  const entries = (['secrets', 'configs'] as const).flatMap((section) =>
    [service[section] ?? []].flat().flatMap((reference) => {
      const name = scalarString(reference) ?? scalarString(mappingOf(reference)['source']) ?? '';
      const value = variable(scalarString(mappingOf(file[section][name])['environment']) ?? '');
      const path = referenceTarget(section, name, scalarString(mappingOf(reference)['target']));
      return value === undefined ? [] : [[path, value] as const];
    }),
  );
  return new Map(entries);
}

function fileLabelsOf(section: YamlMapping, { envFile }: ComposeFileAccess): Record<string, string> {
  let fromFiles: Record<string, string> = {};
  for (const path of stringList(section['label_file'])) {
    const labels = envFile(path, false, { earlier: fromFiles });
    if (!labels) throw new AppError('invalid', `its label_file ${path} does not exist`);
    fromFiles = { ...fromFiles, ...labels };
  }
  return fromFiles;
}
