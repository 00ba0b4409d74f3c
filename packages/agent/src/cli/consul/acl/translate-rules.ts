// SPDX-License-Identifier: MPL-2.0
// `consul acl translate-rules`: converts the legacy rule syntax from before Consul 1.4.

import { UsageError } from '#base';
import type { Range } from '#hcl';
import { consulCommand, given } from '../api.ts';

/** The `serai consul acl translate-rules` command. */
export const translateRules = consulCommand({
  usage: 'acl translate-rules <rules|@file|->',
  help: `
Translates legacy rules from before Consul 1.4 into the current syntax. For example, key "app" matched every key with that prefix
and becomes key_prefix "app". Everything else is left unchanged.`,
  run: async ({ context, args, print }) => {
    const [source = '', ...rest] = args;
    if (source === '' || rest.length > 0)
      throw new UsageError('Give the rules, @file, or - for standard input');
    print((await translate(await given(context, source))).trimEnd());
    return 0;
  },
});

/** Converts legacy Consul ACL rules to the `_prefix` syntax. @throws AppError `invalid` if they can't be parsed */
export async function translate(text: string): Promise<string> {
  const { namedResources, parseRules } = await import('#consul');
  const { Diagnostics, parseHcl } = await import('#hcl');
  parseRules(text, 'rules');
  const { body } = parseHcl({ name: 'rules', text }, { diagnostics: new Diagnostics(), dialect: 'hcl1' });
  const { attributes, blocks } = body.everything();
  const names = [
    ...attributes.map(({ name, nameRange }): [string, Range] => [name, nameRange]),
    ...blocks.map(({ type, typeRange }): [string, Range] => [type, typeRange]),
  ];
  let translated = text;
  // Replace from the end so that earlier offsets stay valid.
  for (const [name, range] of names.sort(([, a], [, b]) => b.start - a.start))
    if (namedResources.some((each) => each === name))
      translated =
        translated.slice(0, range.start) +
        range.text.replace(name, `${name}_prefix`) +
        translated.slice(range.end);
  return translated;
}
