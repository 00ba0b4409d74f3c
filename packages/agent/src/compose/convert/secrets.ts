// SPDX-License-Identifier: MPL-2.0
// The job's variable, which holds the environment, secrets and configs of a Compose project. Pure.

import { createHash } from 'node:crypto';
import { shellQuote } from '#base';
import { minSearchedLength } from '#model';
import { attribute, block, type HclNode } from './hcl.ts';
import type { Resolved } from './marks.ts';

/** Where the value of an item is: known now, in a file, or in a shell variable that the user must set. */
export type ComposeSecretSource =
  | { readonly value: string }
  | { readonly file: string }
  | { readonly variable: string };

/** The top-level sections of a Compose file whose entries own items. */
type ItemSection = 'services' | 'secrets' | 'configs';

/** The names in each of those sections. */
type DeclaredNames = Readonly<Record<ItemSection, readonly string[]>>;

const wordOf = (name: string): string => name.replace(/\W/g, '_');

/** Names such as `Keys` are methods of a variable in templates, and the servers use the suffix `__v2`. */
const keyOf = (name: string): string =>
  wordOf(name)
    .replace(/^(?=\d|[A-Z][a-z]|$)/, '_')
    .replace(/__v\d+$/, '$&_');

/** The items of a project's variable. A key names its owner, such as `web__TOKEN`. */
export class ComposeSecrets {
  /** The words of backup commands, each with the text that stands for it in the job. */
  readonly backupWords: { service: string; use: Resolved; text: string }[] = [];
  /** The variables that stand for words, each with how the files write that word, if that is known. */
  readonly words: { service: string; variable: string; use: Resolved | undefined }[] = [];
  /** The absolute path of each mounted file that is an item, by its key. */
  readonly mountedFiles: Map<string, string> = new Map();
  /** The keys of the secrets whose files are empty, and which therefore have no item. */
  readonly emptyKeys: Set<string> = new Set();
  readonly #path: string;
  readonly #items = new Map<string, ComposeSecretSource>();
  /** What each key stands for. */
  readonly #owners = new Map<string, string>();
  readonly #keys = new Map<string, string>();
  readonly #declared: DeclaredNames;

  constructor(job: string, declared: DeclaredNames) {
    this.#path = `nomad/jobs/${job}`;
    this.#declared = declared;
  }

  /** The items by key. */
  get items(): ReadonlyMap<string, ComposeSecretSource> {
    return this.#items;
  }

  /** Adds a top-level secret or config, and returns the key of its item. */
  add(section: 'secrets' | 'configs', name: string, source: ComposeSecretSource): string {
    return this.#add(section, this.#ownerName(section, name), source);
  }

  /** Records that a secret's file is empty. */
  addEmpty(name: string): void {
    this.emptyKeys.add(keyOf(this.#ownerName('secrets', name)));
  }

  /** Adds a value of one service, such as an environment variable, and returns the key of its item. */
  addOwn(service: string, name: string, source: ComposeSecretSource): string {
    return this.#add('services', `${this.#ownerName('services', service)}__${name}`, source);
  }

  /** Returns the key of the item of a secret, a config, or a service's `variable`, if it has one. */
  find(section: ItemSection, name: string, variable?: string): string | undefined {
    const suffix = variable === undefined ? '' : `__${variable}`;
    return this.#keys.get(`${section}/${this.#ownerName(section, name)}${suffix}`);
  }

  /** Returns those of the values that are part of an item, without being one. */
  partsAmong(values: readonly string[]): string[] {
    const whole = new Set([...this.#items.values()].flatMap((item) => ('value' in item ? item.value : [])));
    const text = [...whole].join('\n');
    return [...new Set(values).difference(whole)].filter(
      (value) => value.length >= minSearchedLength && text.includes(value),
    );
  }

  /** Returns the name, with a hash if another entry would get the same key, as `a-b` and `a_b` would. */
  #ownerName(section: ItemSection, name: string): string {
    const { services, secrets, configs } = this.#declared;
    const names = section === 'services' ? services : [...secrets, ...configs];
    if (names.filter((each) => wordOf(each) === wordOf(name)).length < 2) return name;
    return `${name}_${createHash('sha256').update(`${section}/${name}`).digest('hex').slice(0, 6)}`;
  }

  /** Adds an item and returns its key, which is unique and valid as a field in a template. */
  #add(section: ItemSection, name: string, source: ComposeSecretSource): string {
    const owner = `${section}/${name}`;
    let base = keyOf(name);
    for (let count = 2; (this.#owners.get(base) ?? owner) !== owner; count++)
      base = `${keyOf(name)}_${count}`;
    this.#owners.set(base, owner);
    this.#keys.set(owner, base);
    this.#items.set(base, source);
    return base;
  }

  /** Returns a template that renders `body` with the items. The task fails if an item is missing. */
  template(destination: string, body: string, options: readonly HclNode[] = []): HclNode {
    // A final line break makes it a heredoc.
    const data = `{{ with nomadVar "${this.#path}" }}${body}{{ end }}${body.includes('\n') ? '\n' : ''}`;
    return block(
      'template',
      [],
      [
        ...attribute('destination', destination),
        ...attribute('error_on_missing_key', true),
        ...options,
        ...attribute('data', data),
      ],
    );
  }

  /** Returns the items whose values are known as a file for `var put`, or undefined if there are none. */
  fileText(): string | undefined {
    const known = [...this.#items].flatMap(([key, item]) => ('value' in item ? [[key, item.value]] : []));
    return known.length === 0
      ? undefined
      : `${JSON.stringify({ Items: Object.fromEntries(known) }, null, 2)}\n`;
  }

  /** Returns the command that stores all items, if there are any. A second `var put` would replace the first. */
  commands(secretsFile: string): string[] {
    if (this.#items.size === 0) return [];
    const file = this.fileText() === undefined ? [] : [shellQuote(`@${secretsFile}`)];
    const pairs = [...this.#items].flatMap(([key, item]) => {
      if ('file' in item) return [shellQuote(`${key}=@${item.file}`)];
      if ('value' in item) return [];
      const name = /^[A-Za-z_]\w*$/.test(item.variable) ? item.variable : key;
      return [`${key}="\${${name}:?set it to the secret}"`];
    });
    return [['serai var put', shellQuote(this.#path), ...file, ...pairs].join(' ')];
  }
}
