// SPDX-License-Identifier: MPL-2.0
// Converts a Compose service's environment. Its values reach the task from the job's variable.

import { AppError } from '#base';
import { isGitSource, isTemplateEnvName, unsettableNameError } from '#model';
import { uniqueItems } from '../read/merge.ts';
import { keyValuePairs, mappingOf, scalarString, stringMap, type YamlMapping } from '../read/values.ts';
import { attribute, type HclNode, isNormalized } from './hcl.ts';
import { mayConcealLiteral } from './legacy.ts';
import type { Resolved } from './marks.ts';
import type { ComposeService, ServiceContext } from './service-context.ts';

/** Starts the names of the variables that stand for an argument, a label or a log option. */
const concealedPrefix = 'COMPOSE_SECRET';

/** The variable that holds a literal `$` for fields without an escape, such as a health check's command. */
const dollarVariable = 'COMPOSE_DOLLAR';

/** Matches a reference to a variable in a job, and captures its name. */
const reference = /\$\{([\w./-]+)\}/;

const stringsIn = (value: unknown): string[] =>
  typeof value === 'string' ? [value] : Object.values(value ?? {}).flatMap(stringsIn);

const isLiteral = (use: Resolved | undefined): boolean =>
  use?.marks.every(({ text }) => text === '') === true;

/**
 * The environment of one Compose service's task. It also holds the values of the concealed keys: only a word that the
 * files write literally stays in the job, and any other becomes a variable that the client expands.
 */
export class ServiceEnvironment {
  readonly #context: ServiceContext;
  readonly #section: YamlMapping;
  readonly #marked: YamlMapping;
  readonly #items = new Map<string, string>();

  constructor({ name, section, variables }: ComposeService, context: ServiceContext) {
    this.#context = context;
    this.#section = section;
    this.#marked = mappingOf(context.marked.services[name]);
    for (const [variable, value] of variables) {
      if (isTemplateEnvName(variable)) this.#items.set(variable, value);
      else context.remark(unsettableNameError(variable), 'error');
    }
  }

  /**
   * Returns the words of a setting for the job. `earlier` is that setting in the running task. Pass `escapes: false`
   * outside a driver's `config`, where `$${` is not an escape.
   */
  conceal(wordsIn: (section: YamlMapping) => string[], earlier: unknown, { escapes = true } = {}): string[] {
    const words = wordsIn(this.#section);
    const uses = this.#context.marks.usesOf(words, () => wordsIn(this.#marked));
    return words.map((word, at) => this.#forJob(word, uses[at], { earlier, escapes }));
  }

  /** Does the same for the values of a map, such as labels, which `mapsIn` finds in a service. */
  concealValues(
    map: Readonly<Record<string, string>>,
    mapsIn: (section: YamlMapping) => unknown[],
    earlier: unknown,
  ): Record<string, string> {
    const { marks } = this.#context;
    const written = mapsIn(this.#marked).flatMap((each) => Object.entries(stringMap(each)));
    const uses = new Map(written.map(([key, text]) => [marks.resolve(key).value, marks.resolve(text)]));
    const before = JSON.stringify(earlier ?? {});
    return Object.fromEntries(
      Object.entries(map).map(([key, value]) => {
        // Hiding a value that the job has shown so far would only restart the task.
        if (!value.includes('${') && before.includes(JSON.stringify({ [key]: value }).slice(1, -1)))
          return [key, value];
        const use = uses.get(key);
        return [key, this.#forJob(value, use?.value === value ? use : undefined, { earlier, escapes: true })];
      }),
    );
  }

  /** Returns a reference to a variable with this value, even if the files write it literally. `textIn` finds it in a service. */
  concealAlways(value: string, textIn: (section: YamlMapping) => string | undefined): string {
    const use = this.#context.marks.resolve(textIn(this.#marked) ?? '');
    return value === '' ? '' : this.#referenceTo(value, use.value === value ? use : undefined);
  }

  #forJob(word: string, use: Resolved | undefined, setting: { earlier: unknown; escapes: boolean }): string {
    const plain = setting.escapes
      ? word.replaceAll('${', () => '$${')
      : this.#withLiteralDollars(word, false);
    const shown = stringsIn(setting.earlier);
    // Hiding a fragment of a value that the job has shown so far would only restart the task.
    const isPublic = shown.includes(plain)
      ? !use || isLiteral(use)
      : isLiteral(use) && !mayConcealLiteral(shown, this.#context);
    // HCL would normalize the text.
    if (word !== '' && !(isPublic && isNormalized(word))) return this.#referenceTo(word, use);
    return setting.escapes ? plain : this.#withLiteralDollars(word);
  }

  /** The client expands a check twice. Only the last pass has a template's variables, so the `$` must be one of those. */
  #withLiteralDollars(text: string, isUsed = true): string {
    return text.replace(/\$(?=\{[\w.-]+\})/g, () => {
      if (isUsed) this.#items.set(dollarVariable, '$');
      return `\${${dollarVariable}}`;
    });
  }

  /**
   * Returns the words of a command that runs beside the task, given those with marks and those that the task has so far.
   * It prefers existing variables, since a new one restarts the task.
   */
  concealBeside(words: readonly string[], marked: () => string[], earlier: readonly string[]): string[] {
    const { marks, secrets, serviceName: service } = this.#context;
    const uses = marks.usesOf(words, marked);
    return words.map((word, at) => {
      const use = uses[at];
      const text =
        this.#inEarlierForm(word, use, earlier[at] ?? '') ??
        this.#withOwnVariables(use) ??
        this.#referenceTo(word, use);
      if (use) secrets.backupWords.push({ service, use, text });
      return text;
    });
  }

  /** Writes a word with the variables that the task has had in it, if that gives the same word. */
  #inEarlierForm(word: string, use: Resolved | undefined, earlier: string): string | undefined {
    const parts = earlier.split(reference);
    const isGenerated = (part: string, at: number): boolean =>
      at % 2 === 1 && part.startsWith(concealedPrefix);
    const pattern = parts.map((part, at) => {
      const text = at % 2 === 0 ? part : part === dollarVariable ? '$' : this.#items.get(part);
      if (text !== undefined && word.includes(text))
        return `(${text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&')})`;
      // The text of a variable that only this command uses is in the cluster, so it can be any.
      return isGenerated(part, at) ? '(.+?)' : '((?!))';
    });
    const texts =
      (parts.length > 1 || !use) &&
      RegExp(`^${pattern.join('')}$`, 's')
        .exec(word)
        ?.slice(1);
    if (!texts) return undefined;

    if (parts.includes(dollarVariable)) this.#items.set(dollarVariable, '$');
    const written = texts.map((text, at) => {
      if (isGenerated(parts[at] ?? '', at)) return this.#referenceTo(text, text === word ? use : undefined);
      return at % 2 === 0 ? text : `\${${parts[at]}}`;
    });
    return written.join('');
  }

  /** Writes a word with the service's variables in the place of its interpolated values, if it has one for each. */
  #withOwnVariables(use: Resolved | undefined): string | undefined {
    if (!use) return undefined;
    const own = [...this.#items].filter(([name]) => reference.test(`\${${name}}`));
    const parts: string[] = [];
    let at = 0;
    for (const { Name, Start, End } of use.spans.filter((span) => span.End > span.Start)) {
      const equal = own.flatMap(([name, value]) => (value === use.value.slice(Start, End) ? name : []));
      if (equal.length === 0) return undefined;
      parts.push(use.value.slice(at, Start), equal.includes(Name) ? Name : (equal[0] ?? ''));
      at = End;
    }
    parts.push(use.value.slice(at));
    if (!parts.every(isNormalized)) return undefined;
    return parts
      .map((part, index) => (index % 2 === 0 ? this.#withLiteralDollars(part) : `\${${part}}`))
      .join('');
  }

  /** Adds a variable for a text, and returns a reference to it. `use` says how the files write that text. */
  #referenceTo(value: string, use: Resolved | undefined): string {
    let variable = concealedPrefix;
    for (let count = 2; (this.#items.get(variable) ?? value) !== value; count++)
      variable = `${concealedPrefix}_${count}`;
    this.#items.set(variable, value);
    this.#context.secrets.words.push({ service: this.#context.serviceName, variable, use });
    return `\${${variable}}`;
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
  context: Pick<ServiceContext, 'envFile' | 'variable' | 'remark' | 'checkout'>,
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
    if (!read && !isOptional && isGitSource(context.checkout))
      throw new AppError(
        'invalid',
        `the cluster has no copy of its env_file ${path}: run "serai compose up" once with that file, or list its variables in "environment"`,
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
