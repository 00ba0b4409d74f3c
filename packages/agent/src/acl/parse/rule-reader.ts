// SPDX-License-Identifier: MPL-2.0
// Converts the HCL blocks of an ACL policy into rules.

import { type Attribute, type Block, type Content, type Diagnostics, didYouMean, schemaOf } from '#hcl';
import { deny, operatorCapabilities, type ResourceType, vocabularies } from '../capabilities.ts';
import type { PolicyRule } from '../policy.ts';

const named: Readonly<Record<string, { on: ResourceType; what: string; pattern: RegExp }>> = {
  namespace: { on: 'namespace', what: 'namespace', pattern: /^[a-zA-Z0-9*-]{1,128}$/ },
  node_pool: { on: 'node-pool', what: 'node pool', pattern: /^[a-zA-Z0-9*_-]{1,128}$/ },
  host_volume: { on: 'host-volume', what: 'host volume', pattern: /^[a-zA-Z0-9*-]{1,128}$/ },
};

const namedSchema = schemaOf(['policy', 'capabilities']);
const namespaceSchema = schemaOf(['policy', 'capabilities'], { variables: [] });
const coarseSchema = schemaOf(['policy']);
const pathsSchema = schemaOf([], { path: ['path'] });
const pathSchema = schemaOf(['capabilities']);
/** The form that people write at the top: `variable { path = "*" capabilities = ["read"] }`. */
const topVariableSchema = schemaOf(['path', 'capabilities'], { path: ['path'] });

interface RuleTarget {
  readonly on: ResourceType;
  readonly name: string;
  readonly path: string;
}

/** Returns the namespaces in which a variable rule applies, which depends on whether it denies. */
type Namespaces = (denies: boolean) => readonly string[];

/** Converts the HCL blocks of an ACL policy into rules, and reports errors as diagnostics. */
export class RuleReader {
  readonly rules: PolicyRule[] = [];
  readonly #diagnostics: Diagnostics;
  readonly #seen = new Map<string, Block>();

  constructor(diagnostics: Diagnostics) {
    this.#diagnostics = diagnostics;
  }

  read(blocks: readonly Block[]): void {
    for (const block of blocks) {
      if (block.type === 'variable' || block.type === 'variables') continue;
      const kind = named[block.type];
      if (kind) this.#readNamed(block, kind);
      else this.#readCoarse(block);
    }
    for (const block of blocks) {
      if (block.type === 'variable' || block.type === 'variables') this.#readTopVariables(block);
    }
  }

  #readNamed(block: Block, kind: (typeof named)[string]): void {
    const name = block.labels[0]?.text ?? '';
    if (!kind.pattern.test(name)) {
      this.#diagnostics.error(
        `Invalid ${kind.what} name`,
        `${JSON.stringify(name)} does not match ${kind.pattern.source}.`,
        block.labels[0]?.range ?? block.headRange,
      );
    }
    const isNamespace = kind.on === 'namespace';
    const content = block.body.content(isNamespace ? namespaceSchema : namedSchema);
    const target: RuleTarget = { on: kind.on, name, path: '' };
    const grants = [...this.#policyWord(content, kind.on), ...this.#capabilities(content, kind.on)];
    this.#add(target, block, grants);
    const variables = isNamespace ? content.block('variables') : undefined;
    if (variables) this.#readPaths(variables, name);
  }

  #readCoarse(block: Block): void {
    const on = block.type as ResourceType;
    const content = block.body.content(on === 'operator' ? namedSchema : coarseSchema);
    const grants = [...this.#policyWord(content, on), ...this.#capabilities(content, on)];
    if (!content.attribute('policy') && grants.length === 0) {
      this.#diagnostics.error(
        'Missing required argument',
        `The block ${block.type} needs a policy: ${quotedList(Object.keys(vocabularies[on].policies))}.`,
        block.headRange,
      );
    }
    this.#add({ on, name: '', path: '' }, block, grants);
  }

  #readPaths(variables: Block, namespace: string): void {
    const paths = variables.body.content(pathsSchema).blocks;
    if (paths.length === 0) {
      this.#diagnostics.error(
        'Invalid variable policy',
        `no variable paths in namespace ${JSON.stringify(namespace)}. Write variables { path "…" { capabilities = ["read"] } }.`,
        variables.headRange,
      );
    }
    for (const block of paths) this.#readPath(block, () => [namespace]);
  }

  #readPath(block: Block, namespaces: Namespaces): void {
    const label = block.labels[0];
    const path = label?.text ?? '';
    this.#checkPath(path, label?.range ?? block.headRange);
    this.#addPath(block, { path, namespaces, content: block.body.content(pathSchema) });
  }

  #addPath(block: Block, rule: { path: string; namespaces: Namespaces; content: Content }): void {
    if (!rule.content.attribute('capabilities')) {
      this.#diagnostics.error(
        'Missing required argument',
        `The path ${JSON.stringify(rule.path)} needs capabilities: ${quotedList([...vocabularies.variable.capabilities, deny])}.`,
        block.headRange,
      );
    }
    const grants = this.#capabilities(rule.content, 'variable');
    // `read` implies `list`.
    if (grants.includes('read')) grants.push('list');
    for (const name of rule.namespaces(grants.includes(deny)))
      this.#add({ on: 'variable', name, path: rule.path }, block, grants);
  }

  #checkPath(path: string, range: Block['headRange']): void {
    if (path === '') {
      this.#diagnostics.error(
        'Invalid variable path',
        'The path is empty. Use "*" to match all paths.',
        range,
      );
    } else if (path.startsWith('/')) {
      this.#diagnostics.error(
        'Invalid variable path',
        `${JSON.stringify(path)} can never match, because variable paths do not start with "/".`,
        range,
      );
    }
  }

  /** Reads a top-level variables block. Nomad only allows one inside a namespace, so the namespace is inferred. */
  #readTopVariables(block: Block): void {
    const namespaces = this.#namespacesOfTopVariables();
    const granted = namespaces(false);
    this.#diagnostics.warning(
      'Unusual block',
      `Variables belong in a namespace: namespace "…" { variables { path "…" { capabilities = […] } } }. ${
        granted.length === 0
          ? 'This block grants nothing: it applies only to "default", to which the policy grants no access.'
          : 'This block applies only to "default".'
      }`,
      block.typeRange,
    );
    const content = block.body.content(topVariableSchema);
    const path = content.attribute('path');
    for (const each of content.blocksOf('path')) this.#readPath(each, namespaces);
    if (path) {
      const text = path.string() ?? '';
      this.#checkPath(text, path.valueRange);
      this.#addPath(block, { path: text, namespaces, content });
    } else if (content.blocksOf('path').length === 0) {
      this.#diagnostics.error(
        'Missing required argument',
        'A path is required. Use "*" to match all paths.',
        block.headRange,
      );
    }
  }

  /** Grants apply at most in `default`. Denials apply in every namespace to which the policy grants access. */
  #namespacesOfTopVariables(): Namespaces {
    const opened = this.rules.flatMap((each) =>
      each.on === 'namespace' && !each.grants.has(deny) ? [each.name] : [],
    );
    const all = opened.length === 0 ? ['default'] : opened;
    return (denies) => (denies ? all : all.filter((name) => name === 'default'));
  }

  #policyWord(content: Content, on: ResourceType): string[] {
    const attribute = content.attribute('policy');
    const word = attribute?.string();
    if (!attribute || word === undefined || word === null || word === '') return [];
    const { policies } = vocabularies[on];
    if (Object.hasOwn(policies, word)) return [...(policies[word] ?? [])];
    if (word === 'none') {
      attribute.warning('Unusual policy', '"none" is treated as "deny".');
      return [deny];
    }
    if (word === 'scale') {
      attribute.warning('Unusual policy', '"scale" applies only to namespaces. It grants nothing here.');
      return [];
    }
    attribute.error(
      `Invalid ${on.replace('-', ' ')} policy`,
      `${JSON.stringify(word)} is not one of ${quotedList(Object.keys(policies))}.${didYouMean(word, Object.keys(policies))}`,
    );
    return [];
  }

  #capabilities(content: Content, on: ResourceType): string[] {
    const attribute = content.attribute('capabilities');
    const words = attribute?.strings() ?? [];
    for (const word of words) if (attribute) checkCapability(word, on, attribute);
    return [...words];
  }

  #add(target: RuleTarget, block: Block, grants: readonly string[]): void {
    const key = `${target.on}\0${target.name}\0${target.path}`;
    const before = this.#seen.get(key);
    const title = titleOf(target);
    if (before) {
      this.#diagnostics.error(
        'Duplicate block',
        `${title} was already set at ${before.headRange}. Merge the two blocks.`,
        block.headRange,
      );
      return;
    }
    this.#seen.set(key, block);
    const line = block.headRange.startPosition.line;
    const set = grants.includes(deny) ? new Set([deny]) : new Set(grants);
    this.rules.push({ ...target, grants: set, block: title, line });
  }
}

function checkCapability(word: string, on: ResourceType, attribute: Attribute): void {
  const known = [...(on === 'operator' ? operatorCapabilities : vocabularies[on].capabilities), deny];
  if (known.includes(word)) return;
  const title = `Invalid ${on.replace('-', ' ')} capability`;
  attribute.error(
    title,
    `${JSON.stringify(word)} is not one of ${quotedList(known)}.${didYouMean(word, known)}`,
  );
}

/** Returns the label of a rule for messages and explanations, such as `namespace "prod"`. */
function titleOf(target: RuleTarget): string {
  const name = JSON.stringify(target.name);
  switch (target.on) {
    case 'namespace':
      return `namespace ${name}`;
    case 'variable':
      return `variable path ${JSON.stringify(target.path)} of namespace ${name}`;
    case 'node-pool':
      return `node_pool ${name}`;
    case 'host-volume':
      return `host_volume ${name}`;
    default:
      return target.on;
  }
}

function quotedList(words: readonly string[]): string {
  return words.map((each) => JSON.stringify(each)).join(', ');
}
