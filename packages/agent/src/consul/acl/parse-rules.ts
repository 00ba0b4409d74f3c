// SPDX-License-Identifier: MPL-2.0
// Parses a Consul policy in HCL or JSON into rules. As in Consul, an unknown resource name is accepted and grants
// nothing, but it produces a warning.

import { rejected500 } from '#base';
import {
  type Attribute,
  type Block,
  Body,
  type BodySchema,
  Diagnostics,
  didYouMean,
  formatHeadline,
  type HclLimits,
  inlineLimits,
  parseHcl,
  type Range,
  type RawBody,
  Scope,
  schemaOf,
} from '#hcl';
import type { AccessLevel } from './authorizer.ts';
import { lintRule } from './lint.ts';
import {
  namedResources,
  type ParsedConsulPolicy,
  type Resource,
  type Rule,
  unnamedResources,
} from './rule.ts';

/** Policies are read on the event loop of a server. */
const policyLimits: HclLimits = inlineLimits;

const blocks = namedResources.flatMap((name) => [name, `${name}_prefix`]);
const schema: BodySchema = {
  attributes: unnamedResources.map((name) => ({ name })),
  blocks: blocks.map((type) => ({ type, labels: ['name'] })),
};
const ruleSchema = schemaOf(['policy', 'intentions']);
const known = new Set<string>([...blocks, ...unnamedResources]);

/** Resources of Consul Enterprise, which grant nothing here. */
const others: Readonly<Record<string, string>> = {
  namespace:
    'Namespaces exist only in Consul Enterprise. If this is a Nomad policy, pass it to "serai acl policy apply"',
  namespace_prefix: 'Namespaces exist only in Consul Enterprise',
  partition: 'Partitions exist only in Consul Enterprise',
  partition_prefix: 'Partitions exist only in Consul Enterprise',
};

/** Parses a Consul policy's rules. @throws AppError `invalid` with Consul's message and, as in Consul, status 500 */
export function parseRules(text: string, name: string): ParsedConsulPolicy {
  const diagnostics = new Diagnostics();
  const file = parseHcl({ name, text }, { diagnostics, limits: policyLimits, dialect: 'hcl1' });
  if (diagnostics.hasErrors())
    throw rejected500(`Failed to parse ACL rules: ${diagnostics.toError().message}`);
  const scope = Scope.root({ diagnostics, limits: policyLimits });
  const reader = new RuleReader(diagnostics);
  reader.read(new Body(file.body, scope));
  if (diagnostics.hasErrors())
    throw rejected500(`Failed to parse ACL rules: ${diagnostics.toError().message}`);
  return { name, rules: reader.rules, warnings: diagnostics.warnings.map(formatHeadline) };
}

class RuleReader {
  readonly rules: Rule[] = [];
  readonly #diagnostics: Diagnostics;

  constructor(diagnostics: Diagnostics) {
    this.#diagnostics = diagnostics;
  }

  read(body: Body): void {
    this.#warnUnknown(body.raw);
    const content = body.partialContent(schema);
    for (const attribute of content.attributes.values()) this.#whole(attribute);
    for (const block of content.blocks) this.#named(block);
  }

  #whole(attribute: Attribute): void {
    const level = this.#level(attribute, { block: attribute.name, levels: ['read', 'write', 'deny'] });
    if (level === undefined) return;
    const on = attribute.name as Resource;
    const line = attribute.range.startPosition.line;
    this.rules.push({ on, name: '', isPrefix: false, level, block: on, line });
  }

  #named(block: Block): void {
    const isPrefix = block.type.endsWith('_prefix');
    const on = (isPrefix ? block.type.slice(0, -'_prefix'.length) : block.type) as Resource;
    const name = block.labels[0]?.text ?? '';
    this.#warnUnknownInside(block);
    const content = block.body.partialContent(ruleSchema);
    const levels = on === 'key' ? ['read', 'list', 'write', 'deny'] : ['read', 'write', 'deny'];
    const attribute = content.attribute('policy');
    const intentions = on === 'service' ? content.attribute('intentions') : undefined;
    const level = attribute ? this.#level(attribute, { block: block.type, levels }) : undefined;
    if (!attribute)
      throw rejected500(
        `Invalid ${block.type} policy: ${place(block)} has no policy. Write policy = "read".`,
      );
    if (level === undefined) return;
    const ofIntentions = intentions && this.#level(intentions, { block: `${block.type} intentions`, levels });
    this.rules.push({
      on,
      name,
      isPrefix,
      level,
      ...(ofIntentions ? { intentions: ofIntentions } : {}),
      block: `${block.type} ${JSON.stringify(name)}`,
      line: block.headRange.startPosition.line,
    });
    const warning = isPrefix ? undefined : lintRule(on, name);
    if (warning !== undefined) this.#diagnostics.warning('Unusual rule', warning, block.headRange);
  }

  #level(
    attribute: Attribute,
    at: { readonly block: string; readonly levels: readonly string[] },
  ): AccessLevel | undefined {
    const word = attribute.string();
    if (word === undefined) return undefined;
    if (word !== null && at.levels.includes(word)) return word as AccessLevel;
    const list = at.levels.map((each) => JSON.stringify(each)).join(', ');
    const { line } = attribute.range.startPosition;
    throw rejected500(
      `Invalid ${at.block} policy: ${JSON.stringify(word)} in line ${line} is not one of ${list}.${didYouMean(word ?? '', at.levels)}`,
    );
  }

  #warnUnknown(body: RawBody): void {
    const { attributes, blocks: found } = body.everything();
    const names = [
      ...attributes.map(({ name, nameRange }): [string, Range] => [name, nameRange]),
      ...found.map(({ type, typeRange }): [string, Range] => [type, typeRange]),
    ];
    for (const [name, range] of names) {
      if (known.has(name)) continue;
      const reason = Object.hasOwn(others, name) ? others[name] : 'There is no such resource';
      this.#diagnostics.warning(
        'Rule without effect',
        `${name} grants nothing. ${reason}.${didYouMean(name, known)}`,
        range,
      );
    }
  }

  #warnUnknownInside(block: Block): void {
    const { attributes, blocks: inner } = block.body.raw.everything();
    for (const name of [...attributes.map((each) => each.name), ...inner.map(({ type }) => type)]) {
      if (name === 'policy' || (name === 'intentions' && block.type.startsWith('service'))) continue;
      const detail =
        name === 'sentinel'
          ? 'Sentinel rules for keys exist only in Consul Enterprise: this one is not enforced.'
          : `${name} has no effect in ${block.type}.${didYouMean(name, ['policy', 'intentions'])}`;
      this.#diagnostics.warning('Argument without effect', detail, block.headRange);
    }
  }
}

const place = (block: Block): string =>
  `${block.type} ${JSON.stringify(block.labels[0]?.text ?? '')} in line ${block.headRange.startPosition.line}`;
