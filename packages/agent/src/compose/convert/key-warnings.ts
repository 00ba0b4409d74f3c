// SPDX-License-Identifier: MPL-2.0
// Warns about the keys of a Compose file that the table of keys does not list as honored. Pure.

import { mountModeKey } from '#model';
import type { ComposeFile } from '../read/document.ts';
import { isYamlMapping, scalarString } from '../read/values.ts';
import { composeKeys } from './key-table.ts';

const rules = new Map(composeKeys.flatMap((rule) => rule.paths.map((path) => [path, rule] as const)));
/** The paths below which the table lists keys. Below any other, such as `environment`, they are the user's own. */
const parents = new Set(
  [...rules.keys()].flatMap((path) => path.split('.').map((_, at, steps) => steps.slice(0, at).join('.'))),
);

/** `path` is the value's path in the table, and `shown` its path in messages. */
function warningsIn(value: unknown, path: string, shown: readonly string[]): string[] {
  const rule = rules.get(path);
  const key = JSON.stringify(shown.join('.'));
  if (value === null) return [];
  if (rule?.support === 'warned')
    return rule.except?.includes(scalarString(value) ?? '') ? [] : [`${key} ${rule.text}`];
  if (!parents.has(path)) return rule ? [] : [`${key} is left out`];
  if (Array.isArray(value))
    return parents.has(`${path}.[]`) ? value.flatMap((item) => warningsIn(item, `${path}.[]`, shown)) : [];
  if (!isYamlMapping(value)) return [];
  return Object.entries(value).flatMap(([name, item]) => {
    if (parents.has(`${path}.*`)) return warningsIn(item, `${path}.*`, [...shown, name]);
    if (/^x-serai.?mount/.test(name) && !(name === mountModeKey && path.startsWith('services.*.volumes.[]')))
      return `"${[...shown, name].join('.')}" is left out: write "${mountModeKey}" in a bind mount of a service's "volumes"`;
    return name.startsWith('x-') ? [] : warningsIn(item, `${path}.${name}`, [...shown, name]);
  });
}

/** Returns the warnings for the named services of a file, and for its other sections. */
export function keyWarnings(file: ComposeFile, services: readonly string[]): string[] {
  return [
    ...services.flatMap((name) =>
      warningsIn(file.services[name], 'services.*', []).map((text) => `${name}: ${text}`),
    ),
    ...(['volumes', 'configs', 'secrets', 'networks'] as const).flatMap((key) =>
      warningsIn(file[key], key, [key]),
    ),
    ...file.otherKeys.flatMap((key) => warningsIn({}, key, [key])),
  ];
}
