// SPDX-License-Identifier: MPL-2.0
// Finds the names in .env that have filled each item, from a second reading of the files that marks them. Pure.

import type { ValueSpan } from '@serai/api';
import { isSecretMiddlewareOption } from '#model';
import type { ComposeFile } from '../read/document.ts';
import {
  commandWords,
  keyValuePairs,
  mappingOf,
  scalarString,
  stringMap,
  type YamlMapping,
} from '../read/values.ts';
import { concealedPrefix } from './environment.ts';
import type { Marks } from './marks.ts';
import { healthTestOf } from './restart.ts';
import type { ComposeSecrets } from './secrets.ts';

type Resolved = ReturnType<Marks['resolve']>;

interface Tracing {
  readonly marks: Marks;
  readonly secrets: ComposeSecrets;
  readonly spans: Map<string, readonly ValueSpan[]>;
}

/** Returns the spans of each item. The marks that are in none remain in `marks.outside`. */
export function itemSpans(
  marked: ComposeFile,
  environments: ReadonlyMap<string, ReadonlyMap<string, string>>,
  { marks, secrets }: Omit<Tracing, 'spans'>,
): Tracing['spans'] {
  const tracing: Tracing = { marks, secrets, spans: new Map() };
  const routeOptions: Resolved[] = [];

  for (const [service, variables] of environments) {
    const section = mappingOf(marked.services[service]);
    for (const mark of marks.resolve(JSON.stringify(section)).marks) marks.outside.add(mark);

    const written = new Map(Object.entries(keyValuePairs(section['environment'])));
    for (const name of variables.keys())
      traceItem(secrets.find('services', service, name), { name, text: written.get(name) }, tracing);

    const labels = { ...stringMap(section['labels']), ...stringMap(mappingOf(section['deploy'])['labels']) };
    traceWords(service, [...wordsOf(section), ...Object.values(labels)], tracing);
    for (const [key, text] of Object.entries(labels)) {
      const isRoute = /^traefik\./i.test(key);
      if (isRoute && isSecretMiddlewareOption(key.toLowerCase())) routeOptions.push(marks.resolve(text));
    }
  }

  for (const [value, uses] of Map.groupBy(routeOptions, (each) => each.value))
    if (uses.some((use) => use.marks.some((mark) => marks.outside.has(mark))))
      record(`=${value}`, uses, tracing);

  for (const section of ['secrets', 'configs'] as const)
    for (const [entry, definition] of Object.entries(marked[section])) {
      const { environment, content } = mappingOf(definition);
      const source = { name: scalarString(environment), text: scalarString(content) };
      traceItem(secrets.find(section, entry), source, tracing);
    }

  traceBackupCommands(tracing);
  return tracing.spans;
}

/** A dump or restore command follows the service's variable that has its value. Without one, it has an untraced item. */
function traceBackupCommands(tracing: Tracing): void {
  const untraced = [...tracing.spans]
    .flatMap(([key, spans]) =>
      spans.length === 0 && key.includes(concealedPrefix) ? itemValue(key, tracing) : [],
    )
    .join(' ');
  for (const mark of tracing.marks.outside) {
    if (!/\.x-serai-backup\.\w+_command$/.test(mark.path)) continue;
    mark.isConcealed = true;
    if (!mark.isIndirect && !untraced.includes(mark.text)) tracing.marks.outside.delete(mark);
  }
}

function itemValue(key: string, { secrets }: Tracing): string | undefined {
  const item = secrets.items.get(key);
  return item && 'value' in item ? item.value : undefined;
}

/** Traces an item that is written as `text`, or else is the whole value of the variable `name`. */
function traceItem(
  key: string | undefined,
  { name, text }: Record<'name' | 'text', string | undefined>,
  tracing: Tracing,
): void {
  const value = key && itemValue(key, tracing);
  if (key === undefined || value === undefined) return;

  const use = text === undefined ? undefined : tracing.marks.resolve(text);
  if (use?.value === value) record(key, [use], tracing);
  else if (!use && name) tracing.spans.set(key, [{ Name: name, Start: 0, End: value.length }]);
}

/** Traces the numbered items that stand for a service's arguments, labels and log options. */
function traceWords(service: string, words: readonly string[], tracing: Tracing): void {
  const uses = Map.groupBy(
    words.map((word) => tracing.marks.resolve(word)),
    ({ value }) => value,
  );
  for (let count = 1; ; count++) {
    const key = tracing.secrets.find(
      'services',
      service,
      count === 1 ? concealedPrefix : `${concealedPrefix}_${count}`,
    );
    if (key === undefined) return;
    record(key, uses.get(itemValue(key, tracing) ?? '') ?? [], tracing);
  }
}

/** Equal texts share an item. If they come from different names, none of those can change it alone. */
function record(key: string, uses: readonly Resolved[], { marks, spans }: Tracing): void {
  const isUnique = new Set(uses.map((use) => JSON.stringify(use.spans))).size === 1;
  spans.set(key, (isUnique && uses[0]?.spans) || []);
  for (const mark of uses.flatMap((use) => use.marks))
    if (isUnique) marks.outside.delete(mark);
    else mark.isConcealed = true;
}

function wordsOf(section: YamlMapping): string[] {
  const commands = [section['entrypoint'], section['command']].flatMap((command) => {
    try {
      return commandWords(command);
    } catch {
      // A variable closes one of its quotes, so the words can't be traced.
      return [];
    }
  });
  const options = Object.values(stringMap(mappingOf(section['logging'])['options']));
  return [...commands, ...(healthTestOf(section) ?? []), ...options];
}
