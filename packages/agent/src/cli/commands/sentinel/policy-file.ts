// SPDX-License-Identifier: MPL-2.0
// Where the text of a policy comes from, and what is said of it before it goes anywhere.

import { AppError } from '#base';
import { builtinPolicies, nomadImport, nomadImportWarning, Policy } from '#sentinel';
import type { CommandContext } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';

const imports = new Map([['nomad', nomadImport]]);

/** @throws AppError with line and column */
export function readPolicyText(context: Pick<CommandContext, 'ui'>, name: string, text: string): Policy {
  const policy = new Policy(name, text, { imports });
  if (policy.imports.includes('nomad')) context.ui.warn(`${name}: ${nomadImportWarning}`);
  return policy;
}

/** Without a path it is `<name>.sentinel`, as guides leave it out. */
export async function policyFile(
  context: CommandContext,
  name: string,
  path: string | undefined,
): Promise<string> {
  const file = path ?? `${name}.sentinel`;
  const text = await readDocument(context, file, 'policy file');
  readPolicyText(context, file === '-' ? 'stdin' : file, text);
  return text;
}

/** One that comes with the program; `registries` for the one that asks for them. */
export function builtinText(
  name: string,
  registries: readonly string[],
): { text: string; description: string } {
  const found = Object.hasOwn(builtinPolicies, name) ? builtinPolicies[name] : undefined;
  if (!found)
    throw new AppError(
      'invalid',
      `there is no built-in policy ${JSON.stringify(name)}: ${Object.keys(builtinPolicies).join(', ')}`,
    );
  const line = 'param registries default ["docker.io"]';
  if (registries.length === 0) return found;
  if (!found.text.includes(line)) throw new AppError('invalid', `policy ${name} asks for no registries`);
  return {
    ...found,
    text: found.text.replace(line, () => `param registries default ${JSON.stringify(registries)}`),
  };
}
