// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's environment. Its values reach the task from the job's variable.

import { AppError } from '#base';
import { isTemplateEnvName, minSearchedLength, unsettableNameError } from '#model';
import { uniqueItems } from '../read/merge.ts';
import { keyValuePairs, mappingOf, scalarString, type YamlMapping } from '../read/values.ts';
import { attribute, type HclNode, isNormalized } from './hcl.ts';
import { legacyArgumentSecrets } from './legacy.ts';
import { onlyPasswordOf, searchedPieces } from './secrets.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';
import { overlaps, splitAround, type WordPart } from './word-parts.ts';

/** Starts the names of the variables that stand for an argument, a label or a log option. */
export const concealedPrefix = 'COMPOSE_SECRET';

/** The variable that holds a literal `$` for fields without an escape, such as a health check's command. */
const dollarVariable = 'COMPOSE_DOLLAR';

/** The environment of one Compose service's task. */
export class ServiceEnvironment {
  readonly #context: ServiceContext;
  readonly #items = new Map<string, string>();
  /** The service's own values. Those of other services don't count, or a change there would replace this one. */
  readonly #searched: readonly string[];
  /** The texts that earlier releases have kept out of the job. */
  readonly #concealedBefore: ReadonlySet<string>;

  constructor({ variables }: ComposeService, context: ServiceContext) {
    this.#context = context;
    const { secrets, serviceName } = context;
    this.#concealedBefore = new Set(secrets.storedValues(serviceName, concealedPrefix));
    const parts = legacyArgumentSecrets(context).difference(this.#concealedBefore);
    this.#searched = [...variables.values(), ...parts].filter(({ length }) => length >= minSearchedLength);
    for (const [name, value] of variables) {
      if (isTemplateEnvName(name)) this.#items.set(name, value);
      else context.remark(unsettableNameError(name), 'error');
    }
  }

  /**
   * Replaces each word that has an interpolated value, or one of the environment, with a variable that the client expands.
   * `written` is the setting that the words are from. Pass `escapes: false` outside a driver's `config`, where `$${` is
   * not an escape.
   */
  conceal(words: readonly string[], written: unknown, { escapes = true } = {}): string[] {
    const interpolated = this.#interpolatedIn(written);
    const pieces = interpolated.flatMap(searchedPieces);
    return words.map((word) => {
      // A value with spaces may have been split into several words.
      const hasValue =
        (word !== '' && interpolated.some((value) => word.includes(value) || value.includes(word))) ||
        this.#searched.some((value) => word.includes(value)) ||
        pieces.some((piece) => word.includes(piece));
      // HCL would normalize the text.
      if (hasValue || this.#concealedBefore.has(word) || !isNormalized(word)) return `\${${this.#add(word)}}`;
      if (escapes) return word.replaceAll('${', () => '$${');
      return this.#withLiteralDollars(word);
    });
  }

  /** The client expands a check twice. Only the last pass has a template's variables, so the `$` must be one of those. */
  #withLiteralDollars(text: string): string {
    return text.replace(/\$(?=\{[\w.-]+\})/g, () => {
      this.#items.set(dollarVariable, '$');
      return `\${${dollarVariable}}`;
    });
  }

  /**
   * Does the same for a command that runs beside the task. It prefers existing variables, since a new one restarts the
   * task.
   */
  concealBeside(words: readonly string[], written: unknown): string[] {
    const interpolated = this.#interpolatedIn(written);
    const secrets = [...interpolated, ...this.#searched].filter(Boolean);
    const known = [...this.#items]
      .filter(([, value]) => secrets.includes(value))
      .sort(([, a], [, b]) => b.length - a.length);
    // The rest of a URL may stay in the job if an existing variable stands for its password.
    const urls = interpolated.filter((url) => known.some(([, value]) => value === onlyPasswordOf(url)));
    const needsVariable = ({ text }: WordPart): boolean =>
      secrets.some((each) => text.includes(each) || each.split(/\s+/).includes(text)) || !isNormalized(text);

    const replaced = (word: string): string => {
      const pieces = interpolated
        .filter((value) => !(urls.includes(value) && word.includes(value)))
        .flatMap(searchedPieces);
      const hasPiece = (part: WordPart): boolean => pieces.some((each) => overlaps(part, word, each));
      return splitAround(word, known)
        .map((part) =>
          part.variable || needsVariable(part) || hasPiece(part)
            ? `\${${part.variable ?? this.#add(part.text)}}`
            : this.#withLiteralDollars(part.text),
        )
        .join('');
    };
    const service = this.#context.serviceName;
    const bound = words.map((word) => ({ service, word, text: replaced(word) }));
    this.#context.secrets.backupWords.push(...bound);
    return bound.map(({ text }) => text);
  }

  /** Does the same for the values of a map, such as labels. */
  concealValues(map: Readonly<Record<string, string>>, written: unknown): Record<string, string> {
    const values = this.conceal(Object.values(map), written);
    return Object.fromEntries(Object.keys(map).map((name, at) => [name, values[at] ?? '']));
  }

  #interpolatedIn(value: unknown): string[] {
    if (typeof value === 'string') return [...(this.#context.file.interpolated.get(value) ?? [])];
    if (typeof value !== 'object' || value === null) return [];
    return Object.values(value).flatMap((each) => this.#interpolatedIn(each));
  }

  /** Adds a variable for a text, and returns its name. */
  #add(value: string): string {
    let name = concealedPrefix;
    for (let count = 2; (this.#items.get(name) ?? value) !== value; count++)
      name = `${concealedPrefix}_${count}`;
    this.#items.set(name, value);
    return name;
  }

  /** Returns the template that sets the task's variables. Call it after `conceal`. */
  toHcl(): HclNode[] {
    const { secrets, serviceName } = this.#context;
    if (this.#items.size === 0) return [];
    // Sorted, so that reordering the file replaces nothing.
    const lines = [...this.#items]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(
        ([name, value]) => `${name}={{ .${secrets.addOwn(serviceName, name, { value })}.Value | toJSON }}\n`,
      );
    return [secrets.template('secrets/.env', `\n${lines.join('')}`, attribute('env', true))];
  }
}

/** Returns the variables of a Compose service: those of its `env_file`, overridden by its `environment`. */
export function serviceVariables(
  service: YamlMapping,
  context: Pick<ServiceContext, 'envFile' | 'variable' | 'remark'>,
): Map<string, string> {
  const values = new Map<string, string>();
  const environment = Object.entries(keyValuePairs(service['environment']));
  const assigned = Object.fromEntries(
    environment.flatMap(([name, value]) => (value === undefined ? [] : [[name, value] as const])),
  );
  for (const entry of uniqueItems([service['env_file'] ?? []].flat(), 'env_file')) {
    const path = scalarString(entry) ?? scalarString(mappingOf(entry)['path']) ?? '';
    const isOptional = scalarString(mappingOf(entry)['required']) === 'false';
    const incomplete = new Set<string>();
    const read = context.envFile(path, mappingOf(entry)['format'] === 'raw', {
      service: assigned,
      earlier: Object.fromEntries(values),
      onIncomplete: (name) => incomplete.add(name),
    });
    // The unset variable is not named, since it may be part of a password that contains "$".
    if (incomplete.size > 0)
      context.remark(
        `in ${path}, an unset variable is empty in the value of ${[...incomplete].join(', ')}; for a literal $, put the value in single quotes`,
      );
    if (!read && !isOptional) throw new AppError('invalid', `its env_file ${path} does not exist`);
    for (const [name, value] of Object.entries(read ?? {})) values.set(name, value);
  }
  for (const [name, given] of environment) {
    const value = given ?? context.variable(name);
    if (value !== undefined) values.set(name, value);
    else values.delete(name);
  }
  const unset = environment.flatMap(([name]) => (values.has(name) ? [] : name));
  if (unset.length > 0)
    context.remark(
      `its ${unset.length > 1 ? `variables ${unset.join(', ')} have no value here and are` : `variable ${unset[0]} has no value here and is`} left out: a value that the image sets applies, unlike in Compose`,
    );
  return values;
}
