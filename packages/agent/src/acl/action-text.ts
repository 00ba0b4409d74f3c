// SPDX-License-Identifier: MPL-2.0
// Formats and parses ACL actions in policy terms, such as `submit-job on namespace "prod"`.

import { AppError } from '#base';
import { didYouMean } from '#hcl';
import { operatorCapabilities, type ResourceType, vocabularies } from './capabilities.ts';
import type { Action, Coarse } from './contract.ts';

/** Formats an ACL action as the permission that it requires, such as `submit-job on namespace "prod"`. */
export function describeAction(action: Action): string {
  switch (action.on) {
    case 'namespace':
      return `${action.capability} on ${namespaceText(action.namespace)}`;
    case 'any-of-namespace':
      return `any capability on ${namespaceText(action.namespace)}`;
    case 'variable': {
      const path = action.path === '*' ? 'any variable' : `variable ${JSON.stringify(action.path)}`;
      return `${action.capability} on ${path} of ${namespaceText(action.namespace)}`;
    }
    case 'node-pool':
      return `${action.capability} on node pool ${JSON.stringify(action.name)}`;
    case 'host-volume':
      return `${action.capability} on host volume ${JSON.stringify(action.name)}`;
    case 'management':
      return 'a management token';
    default:
      return `${action.access} on ${action.on}`;
  }
}

function namespaceText(namespace: string): string {
  return namespace === '*' ? 'any namespace' : `namespace ${JSON.stringify(namespace)}`;
}

const forms = `Write it as one of:
  submit-job on namespace prod
  read on variable app/db of namespace prod
  read on node pool gpu
  mount-readonly on host volume data
  write on agent (or node, operator, quota, plugin, keyring, sentinel)
  management`;

/**
 * Parses an action such as `submit-job on namespace "prod"`. Quotes, `on` and `of` are optional, and the namespace
 * defaults to `defaultNamespace`.
 * @throws AppError `invalid` that describes the syntax
 */
export function parseAction(text: string, defaultNamespace = 'default'): Action {
  const words = new ActionTokens(text);
  words.take('a');
  if (words.take('management')) {
    words.take('token');
    return words.end({ on: 'management' });
  }
  if (words.takeBoth('any', 'capability')) {
    words.take('on');
    return words.end({ on: 'any-of-namespace', namespace: namespaceOf(words, defaultNamespace) });
  }
  const capability = words.next('a capability');
  words.take('on');
  const object = objectOf(words, defaultNamespace);
  checkWord(capability, object.on, text);
  const key = vocabularies[object.on].capabilities.length > 0 ? 'capability' : 'access';
  return words.end({ ...object, [key]: capability } as Action);
}

type ActionObject = { readonly on: ResourceType; readonly [key: string]: string };

function objectOf(words: ActionTokens, defaultNamespace: string): ActionObject {
  const any = words.take('any');
  if (words.take('variable')) {
    const path = any ? '*' : words.next('the path of the variable');
    words.take('of');
    return { on: 'variable', namespace: namespaceOf(words, defaultNamespace), path };
  }
  if (any || words.atEnd || words.at('namespace')) {
    return { on: 'namespace', namespace: any ? anyNamespace(words) : namespaceOf(words, defaultNamespace) };
  }
  if (words.take('node_pool') || words.takeBoth('node', 'pool')) {
    return { on: 'node-pool', name: words.next('the name of the node pool') };
  }
  if (words.take('host_volume') || words.takeBoth('host', 'volume')) {
    return { on: 'host-volume', name: words.next('the name of the host volume') };
  }
  const coarse: readonly Coarse[] = ['agent', 'node', 'operator', 'quota', 'plugin', 'keyring', 'sentinel'];
  const on = coarse.find((each) => words.take(each));
  return on ? { on } : words.fail(`${words.shown} is not a resource type`);
}

function anyNamespace(words: ActionTokens): string {
  return words.take('namespace') ? '*' : words.fail('"any" must be followed by "namespace" or "variable"');
}

function namespaceOf(words: ActionTokens, defaultNamespace: string): string {
  if (words.atEnd) return defaultNamespace;
  if (words.take('any')) return anyNamespace(words);
  if (!words.take('namespace')) return words.fail(`"namespace" is expected, not ${words.shown}`);
  return words.next('the name of the namespace');
}

function checkWord(word: string, on: ResourceType, text: string): void {
  const { capabilities, policies } = vocabularies[on];
  const known =
    capabilities.length > 0 ? capabilities : Object.keys(policies).filter((each) => each !== 'deny');
  if (known.includes(word) || (on === 'operator' && operatorCapabilities.includes(word))) return;
  const hint = didYouMean(word, known) || ` Valid capabilities: ${known.join(', ')}.`;
  throw new AppError(
    'invalid',
    `invalid action ${JSON.stringify(text)}: ${on.replace('-', ' ')} has no capability ${JSON.stringify(word)}.${hint}`,
  );
}

class ActionTokens {
  readonly #text: string;
  readonly #words: readonly string[];
  #at = 0;

  constructor(text: string) {
    this.#text = text;
    this.#words = text.match(/(?<!\\)"(?:[^"\\]|\\.)*"|[^\s"]+|"/g) ?? [];
  }

  get atEnd(): boolean {
    return this.#at >= this.#words.length;
  }

  get shown(): string {
    return this.atEnd ? 'the end' : JSON.stringify(this.#words[this.#at]);
  }

  at(word: string): boolean {
    return this.#words[this.#at] === word;
  }

  take(word: string): boolean {
    if (!this.at(word)) return false;
    this.#at++;
    return true;
  }

  takeBoth(first: string, second: string): boolean {
    if (!this.at(first) || this.#words[this.#at + 1] !== second) return false;
    this.#at += 2;
    return true;
  }

  next(what: string): string {
    const word = this.#words[this.#at];
    if (word === undefined) return this.fail(`${what} is missing`);
    this.#at++;
    return word.startsWith('"') ? this.#unquoted(word) : word;
  }

  end(action: Action): Action {
    return this.atEnd ? action : this.fail(`unexpected ${this.shown} at the end`);
  }

  fail(reason: string): never {
    throw new AppError('invalid', `invalid action ${JSON.stringify(this.#text)}: ${reason}. ${forms}`);
  }

  #unquoted(word: string): string {
    try {
      return String(JSON.parse(word));
    } catch {
      return this.fail(`${word} is not a valid quoted string`);
    }
  }
}
