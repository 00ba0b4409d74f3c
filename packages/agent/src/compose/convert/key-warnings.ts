// SPDX-License-Identifier: MPL-2.0
// Rejects, or warns about, the keys of a Compose file that the table of keys does not list as honored. Pure.

import { mountModeKey } from '#model';
import { type ComposeFile, ignoreKey } from '../read/document.ts';
import { isYamlMapping, mappingOf, scalarString, stringList } from '../read/values.ts';
import type { Finding } from './findings.ts';
import { composeKeys } from './key-table.ts';

const rules = new Map(composeKeys.flatMap((rule) => rule.paths.map((path) => [path, rule] as const)));
/** The paths below which the table lists keys. Below any other, such as `environment`, they are the user's own. */
const parents = new Set(
  [...rules.keys()].flatMap((path) => path.split('.').map((_, at, steps) => steps.slice(0, at).join('.'))),
);

/** Where a key is: in a service, or else in the rest of the file. */
interface KeyOwner {
  readonly file: ComposeFile;
  readonly serviceName?: string;
}

/**
 * Returns the error for an unsupported setting, or only a note if `x-serai-ignore` lists its key. `key` is the dotted path in
 * the service or the file, and any suffix of it matches: `c` ignores `a.b.c`.
 */
export function rejection({ file, serviceName }: KeyOwner, key: string, problem: string): Finding {
  const own = serviceName === undefined ? [] : stringList(file.services[serviceName]?.[ignoreKey]);
  const start = serviceName === undefined ? '' : `${serviceName}: `;
  if ([...file.ignoredKeys, ...own].some((each) => `.${key}`.endsWith(`.${each}`)))
    return { kind: 'detail', text: `${start}"${key}" is left out, as "${ignoreKey}" allows` };
  const place = serviceName === undefined ? 'at the top level' : 'to the service';
  return {
    kind: 'error',
    text: `${start}${problem}. To run without it, add "${ignoreKey}: [${key}]" ${place}`,
  };
}

/**
 * Returns the errors and warnings for a value and the keys below it. `path` is its pattern in the table of Compose keys, where
 * `*` is any name and `[]` a list item. `shown` is its path in messages. `parents` has the paths whose keys the table lists.
 */
function findingsIn(value: unknown, path: string, shown: readonly string[], owner: KeyOwner): Finding[] {
  const rule = rules.get(path);
  const key = shown.join('.');
  const { file, serviceName } = owner;
  const reject = (text: string): Finding[] => [rejection(owner, key, `${JSON.stringify(key)} ${text}`)];
  const asksForDefault = value === null || rule?.except?.includes(scalarString(value) ?? '');
  if (asksForDefault) return [];
  if (rule?.support === 'rejected' && !rule.isHarmless?.(value, mappingOf(file.services[serviceName ?? ''])))
    return reject(`is not supported: ${rule.text}`);
  if (rule?.support === 'rejected') return [];
  if (rule?.support === 'warned') {
    const start = serviceName === undefined ? '' : `${serviceName}: `;
    return [{ kind: 'difference', text: `${start}${JSON.stringify(key)} ${rule.text}` }];
  }
  if (/\.x-serai.?mount[^.]*$/.test(path))
    return reject(`has no effect: write "${mountModeKey}" in a bind mount of a service's "volumes"`);
  if (!parents.has(path)) return rule ? [] : reject('is unknown: check its spelling and indentation');
  if (Array.isArray(value))
    return parents.has(`${path}.[]`)
      ? value.flatMap((item) => findingsIn(item, `${path}.[]`, shown, owner))
      : [];
  if (!isYamlMapping(value)) return [];
  return Object.entries(value).flatMap(([name, item]) => {
    if (parents.has(`${path}.*`)) return findingsIn(item, `${path}.*`, [...shown, name], owner);
    const isMisplaced =
      /^x-serai.?mount/.test(name) && !(name === mountModeKey && path.startsWith('services.*.volumes.[]'));
    if (name.startsWith('x-') && !isMisplaced) return [];
    return findingsIn(item, `${path}.${name}`, [...shown, name], owner);
  });
}

/** Returns the errors and warnings for the named services of a file, and for its other sections. */
export function keyFindings(file: ComposeFile, services: readonly string[]): Finding[] {
  return [
    ...services.flatMap((serviceName) =>
      findingsIn(file.services[serviceName], 'services.*', [], { file, serviceName }),
    ),
    ...(['volumes', 'configs', 'secrets', 'networks'] as const).flatMap((key) =>
      findingsIn(file[key], key, [key], { file }),
    ),
    ...file.otherKeys.flatMap((key) => findingsIn({}, key, [key], { file })),
  ];
}
