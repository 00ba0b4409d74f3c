// SPDX-License-Identifier: MPL-2.0
// Loads and checks the source of a Sentinel policy before it is submitted.

import { AppError } from '#base';
import { builtinPolicies, nomadImport, nomadImportWarning, Policy } from '#sentinel';
import type { CommandContext } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';

const imports = new Map([['nomad', nomadImport]]);

/** Compiles a Sentinel policy, warning if it uses the `nomad` import. @throws AppError with the line and column */
export function compilePolicy(context: Pick<CommandContext, 'ui'>, name: string, text: string): Policy {
  const policy = new Policy(name, text, { imports });
  if (policy.imports.includes('nomad')) context.ui.warn(`${name}: ${nomadImportWarning}`);
  return policy;
}

/** Reads and checks a Sentinel policy file and returns its source. The path defaults to `<name>.sentinel`. */
export async function readPolicyFile(
  context: CommandContext,
  name: string,
  path: string | undefined,
): Promise<string> {
  const file = path ?? `${name}.sentinel`;
  const text = await readDocument(context, file, 'policy file');
  compilePolicy(context, file === '-' ? 'stdin' : file, text);
  return text;
}

/** Returns a built-in Sentinel policy, with `registries` as the default of its `registries` parameter if given. */
export function builtinPolicySource(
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
  if (!found.text.includes(line)) throw new AppError('invalid', `policy ${name} has no registries parameter`);
  return {
    ...found,
    text: found.text.replace(line, () => `param registries default ${JSON.stringify(registries)}`),
  };
}
