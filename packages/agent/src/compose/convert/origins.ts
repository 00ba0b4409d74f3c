// SPDX-License-Identifier: MPL-2.0
// Finds the names in .env that have filled each item, from a second reading of the files that marks them. Pure.

import type { ValueSpan } from '@serai/api';
import { type FilledValue, isSecretMiddlewareOption, refilled, spanTexts } from '#model';
import type { ComposeFile } from '../read/document.ts';
import type { ComposeProjectFiles } from '../read/file-access.ts';
import { keyValuePairs, mappingOf, scalarString, stringMap, type YamlMapping } from '../read/values.ts';
import { serviceVariables } from './environment.ts';
import type { Marks, Resolved } from './marks.ts';
import type { ComposeSecrets } from './secrets.ts';

interface Tracing {
  readonly marks: Marks;
  readonly secrets: ComposeSecrets;
  readonly files: ComposeProjectFiles;
  readonly spans: Map<string, readonly ValueSpan[]>;
}

/** Returns the spans of each item. The marks that are in none remain in `marks.outside`. */
export function itemSpans(
  marked: ComposeFile,
  environments: ReadonlyMap<string, ReadonlyMap<string, string>>,
  { marks, secrets, files }: Omit<Tracing, 'spans'>,
): Tracing['spans'] {
  const tracing: Tracing = { marks, secrets, files, spans: new Map() };
  const routeOptions: Resolved[] = [];
  const ofEnvFiles: string[] = [];
  for (const mark of marks.resolve(JSON.stringify(marked.volumes)).marks) {
    mark.isConcealed = true;
    marks.outside.add(mark);
  }

  for (const [service, variables] of environments) {
    const section = mappingOf(marked.services[service]);
    for (const mark of marks.resolve(JSON.stringify(section)).marks) marks.outside.add(mark);

    const written = new Map(Object.entries(keyValuePairs(section['environment'])));
    const lines = markedVariables(section, tracing);
    for (const name of variables.keys()) {
      const key = secrets.find('services', service, name);
      const line = marks.resolve(lines.get(name) ?? '');
      for (const mark of line.marks) marks.outside.add(mark);
      traceItem(key, { name, text: line.marks.length > 0 ? lines.get(name) : written.get(name) }, tracing);
      if (key && !written.has(name)) ofEnvFiles.push(key);
    }

    const labels = { ...stringMap(section['labels']), ...stringMap(mappingOf(section['deploy'])['labels']) };
    for (const [key, text] of Object.entries(labels)) {
      const isRoute = /^traefik\./i.test(key);
      if (isRoute && isSecretMiddlewareOption(key.toLowerCase())) routeOptions.push(marks.resolve(text));
    }
  }

  traceWords(tracing);
  for (const [value, uses] of Map.groupBy(routeOptions, (each) => each.value))
    if (uses.some((use) => use.marks.some((mark) => marks.outside.has(mark))))
      record(`=${value}`, uses, tracing);

  for (const section of ['secrets', 'configs'] as const)
    for (const [entry, definition] of Object.entries(marked[section])) {
      const { environment, content } = mappingOf(definition);
      const source = { name: scalarString(environment), text: scalarString(content) };
      traceItem(secrets.find(section, entry), source, tracing);
    }

  separateNamesakes(ofEnvFiles, tracing);
  traceBackupWords(tracing);
  return tracing.spans;
}

/** Reads a service's variables with marks in its env files. An unset name there may be part of a password. */
function markedVariables(section: YamlMapping, { files, marks }: Tracing): Map<string, string> {
  const marker = marks.at('services.*.environment');
  const mark: typeof marker = (use) =>
    use.text === '' && files.variable(use.name) === undefined ? '' : (marker?.(use) ?? use.text);
  try {
    return serviceVariables(section, {
      ...files,
      envFile: (path, isRaw, scope) => files.envFile(path, isRaw, { earlier: {}, ...scope, mark }),
      remark: () => undefined,
    });
  } catch {
    // A file needs a variable whose own name is interpolated, so its lines can't be traced.
    return new Map();
  }
}

/** A name in an env file is that file's own if it has another value elsewhere, and is not from .env. */
function separateNamesakes(keys: readonly string[], tracing: Tracing): void {
  const uses = [...tracing.spans.keys()].flatMap((key) => [...spanTexts(filledItem(key, tracing))]);
  const texts = new Map<string, Set<string>>();
  for (const [name, text] of uses) texts.set(name, (texts.get(name) ?? new Set()).add(text));
  for (const key of keys) {
    const { value, spans } = filledItem(key, tracing);
    const shared = spans.filter(({ Name, Start, End }) => {
      const text = value.slice(Start, End);
      return (
        tracing.files.variable(Name) === text || (texts.get(Name)?.size === 1 && texts.get(Name)?.has(text))
      );
    });
    tracing.spans.set(key, shared);
  }
}

/** A backup command reads the service's variables of equal value. If those have other names, all of them are fixed. */
function traceBackupWords(tracing: Tracing): void {
  const { marks, secrets } = tracing;
  const shape = (filled: FilledValue): string => refilled(filled, (name) => `\0${name}\0`).value;
  for (const { service, use, text } of secrets.backupWords) {
    const spans = [...use.spans];
    const bound = text.replace(/\$\{([\w./-]+)\}/g, (_, variable: string) => {
      const item = filledItem(secrets.find('services', service, variable) ?? '', tracing);
      spans.push(...item.spans);
      return shape(item);
    });

    for (const mark of use.marks) marks.outside.delete(mark);
    if (bound === shape(use)) continue;
    for (const { Name: name } of spans) marks.outside.add({ name, text: '', path: '', isIndirect: true });
  }
}

const filledItem = (key: string, tracing: Tracing): FilledValue => ({
  // A route's option is known by its value.
  value: itemValue(key, tracing) ?? key.slice(1),
  spans: tracing.spans.get(key) ?? [],
});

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
function traceWords(tracing: Tracing): void {
  const { secrets } = tracing;
  const byKey = Map.groupBy(secrets.words, ({ service, variable }) =>
    secrets.find('services', service, variable),
  );
  const untraced: Resolved = { value: '', spans: [], marks: [] };
  for (const [key, words] of byKey)
    if (key)
      record(
        key,
        words.map(({ use }) => use ?? untraced),
        tracing,
      );
}

/** Equal texts share an item. If they come from different names, none of those can change it alone. */
function record(key: string, uses: readonly Resolved[], { marks, spans }: Tracing): void {
  const isUnique = new Set(uses.map((use) => JSON.stringify(use.spans))).size === 1;
  spans.set(key, (isUnique && uses[0]?.spans) || []);
  for (const mark of uses.flatMap((use) => use.marks))
    if (isUnique) marks.outside.delete(mark);
    else mark.isConcealed = true;
}
