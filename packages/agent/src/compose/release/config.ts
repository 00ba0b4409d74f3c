// SPDX-License-Identifier: MPL-2.0
// `compose config`: a project's files as one document, after variables, overrides and profiles.

import { stringify } from 'yaml';
import { pushedNameOf } from '#model';
import { type ComposeProject, convertCompose, resolveCompose } from '../convert/convert.ts';
import { composeNames } from '../read/names.ts';
import { scalarString, stringList } from '../read/values.ts';
import { composeJobOf } from './converted-job.ts';
import { selectServices } from './declared-services.ts';

/** Validates a project without a cluster, and returns its text and the names in it. @throws AppError `invalid` */
export function composeConfig(source: ComposeProject, chosen: readonly string[]) {
  const named = selectServices(source, chosen, { withDependencies: true });
  const { project: name, job } = composeNames(source);
  const { file, missing } = resolveCompose({ ...source, named });
  if (Object.keys(file.services).length > 0)
    composeJobOf(
      convertCompose({ ...source, named, volumes: 'host', pushed: { images: new Map(), files: new Map() } }),
      '.',
    );

  const services = Object.entries(file.services).filter(([key]) => named.length === 0 || named.includes(key));
  const { networks, volumes, secrets, configs } = file;
  const sections = Object.entries({ networks, volumes, secrets, configs }).filter(
    ([, each]) => Object.keys(each).length > 0,
  );
  const document = { name, services: Object.fromEntries(services), ...Object.fromEntries(sections) };

  // The text is a Compose file again, in which a single dollar sign would start a variable.
  const escaped = (_: unknown, value: unknown): unknown =>
    typeof value === 'string' ? value.replaceAll('$', () => '$$') : value;
  const all = Object.values(resolveCompose({ ...source, profiles: ['*'] }).file.services);
  return {
    unset: [...missing],
    json: JSON.stringify(document, escaped, 2),
    yaml: stringify(document, escaped, {
      version: '1.1',
      lineWidth: 0,
      aliasDuplicateObjects: false,
    }).replace(/\n$/, ''),
    names: {
      services: services.map(([key]) => key),
      volumes: Object.keys(volumes),
      profiles: [...new Set(all.flatMap(({ profiles }) => stringList(profiles)))].sort(),
      images: services.map(([key, { image }]) => scalarString(image) ?? pushedNameOf(job, key, 'image')),
    },
  };
}
