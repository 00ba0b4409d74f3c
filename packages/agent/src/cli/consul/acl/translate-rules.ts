// SPDX-License-Identifier: MPL-2.0
// `consul acl translate-rules`: the words that rules had before Consul 1.4.

import type { Range } from '#hcl';
import { UsageError } from '../../command.ts';
import { consulCommand, given } from '../api.ts';

export const translateRules = consulCommand({
  usage: 'acl translate-rules <rules|@file|->',
  help: `
Prints rules of the time before Consul 1.4 as they are written today. Then, key "app" was about every key that begins with app:
that is key_prefix "app" now. Everything else in the text stays as it is.`,
  run: async ({ context, args, say }) => {
    const [source = '', ...rest] = args;
    if (source === '' || rest.length > 0)
      throw new UsageError('Give the rules, @file, or - for standard input');
    say((await translate(await given(context, source))).trimEnd());
    return 0;
  },
});

/** @throws AppError `invalid` for what are no rules */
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
  // From the end: what stands before keeps its place.
  for (const [name, range] of names.sort(([, a], [, b]) => b.start - a.start))
    if (namedResources.some((each) => each === name))
      translated =
        translated.slice(0, range.start) +
        range.text.replace(name, `${name}_prefix`) +
        translated.slice(range.end);
  return translated;
}
