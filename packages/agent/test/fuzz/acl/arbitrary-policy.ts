// SPDX-License-Identifier: MPL-2.0
// Generates policies over a few names, so that their rules overlap, and the actions that they cover.

import fc from 'fast-check';
import { type Action, type ParsedPolicy, parseAction, parsePolicy } from '#acl';

/** Names that are prefixes of one another, and patterns that match several of them. */
export const names = ['a', 'ab', 'abc', 'b', 'ba', 'aab'] as const;
const patterns = [...names, '*', 'a*', '*b', 'a*c', '*a*', 'ab*', '**'] as const;

interface Words {
  readonly policies: readonly string[];
  readonly capabilities: readonly string[];
}
const labelled: Readonly<Record<string, Words>> = {
  namespace: {
    policies: ['deny', 'read', 'write', 'scale'],
    capabilities: ['deny', 'read-job', 'submit-job', 'alloc-node-exec'],
  },
  node_pool: { policies: ['deny', 'read', 'write'], capabilities: ['deny', 'read', 'write', 'delete'] },
  host_volume: {
    policies: ['deny', 'read', 'write'],
    capabilities: ['deny', 'mount-readonly', 'mount-readwrite'],
  },
};
const variableWords = ['deny', 'list', 'read', 'write', 'destroy'] as const;
const coarse = ['agent', 'node', 'operator', 'quota', 'plugin', 'keyring', 'sentinel'] as const;

const listText = (words: readonly string[]): string => `capabilities = ${JSON.stringify(words)}`;

const variables = fc
  .dictionary(fc.constantFrom(...patterns), fc.subarray([...variableWords], { minLength: 1, maxLength: 2 }), {
    minKeys: 1,
    maxKeys: 3,
    noNullPrototype: true,
  })
  .map((paths) => {
    const texts = Object.entries(paths).map(([path, words]) => `path "${path}" { ${listText(words)} }`);
    return `variables {\n${texts.join('\n')}\n}`;
  });

const named = Object.entries(labelled).map(([type, words]) =>
  fc
    .record({
      policy: fc.option(fc.constantFrom(...words.policies), { nil: undefined }),
      capabilities: fc.option(fc.subarray([...words.capabilities], { maxLength: 2 }), { nil: undefined }),
      variables: type === 'namespace' ? fc.option(variables, { nil: undefined }) : fc.constant(undefined),
      name: fc.constantFrom(...patterns),
    })
    .map((block) => ({
      key: `${type} "${block.name}"`,
      body: [
        block.policy === undefined ? '' : `policy = "${block.policy}"`,
        block.capabilities ? listText(block.capabilities) : '',
        block.variables ?? '',
      ].join('\n'),
    })),
);
const coarseBlock = fc
  .record({ type: fc.constantFrom(...coarse), policy: fc.constantFrom('deny', 'read', 'write') })
  .map(({ type, policy }) => ({ key: type as string, body: `policy = "${policy}"` }));

/** The text of a valid policy. */
export const policyText: fc.Arbitrary<string> = fc
  .uniqueArray(fc.oneof(...named, coarseBlock), {
    selector: (block) => block.key,
    minLength: 1,
    maxLength: 6,
  })
  .map((blocks) => blocks.map(({ key, body }) => `${key} {\n${body}\n}\n`).join(''));

export const policyList: fc.Arbitrary<readonly ParsedPolicy[]> = fc
  .array(policyText, { maxLength: 4 })
  .map((texts) => texts.map((text, index) => parsePolicy(text, { name: `p${index}` })));

/** Every action that can be checked for these names. */
export const allActions: readonly Action[] = [
  ...[...names, '*'].flatMap((name) => [
    ...['read-job', 'submit-job', 'scale-job', 'alloc-node-exec'].map(
      (word) => `${word} on namespace ${name}`,
    ),
    `any capability on namespace ${name}`,
    ...[...names, '*'].flatMap((path) =>
      ['list', 'read', 'write', 'destroy'].map((word) => `${word} on variable ${path} of namespace ${name}`),
    ),
  ]),
  ...names.flatMap((name) => [
    ...['read', 'write', 'delete'].map((word) => `${word} on node pool ${name}`),
    ...['mount-readonly', 'mount-readwrite'].map((word) => `${word} on host volume ${name}`),
  ]),
  ...coarse.flatMap((each) => ['read', 'write'].map((word) => `${word} on ${each}`)),
  'list on plugin',
  'management',
].map((text) => parseAction(text));

export const anyAction: fc.Arbitrary<Action> = fc.constantFrom(...allActions);
