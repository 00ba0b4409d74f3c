// SPDX-License-Identifier: MPL-2.0

import { make, routes, SentinelPolicy, unlessStatus } from '@serai/api';
import { AppError, didYouMean, UsageError } from '#base';
import { builtinPolicies, nomadImport, nomadImportWarning, Policy } from '#sentinel';
import { type CommandContext, defineCommand } from '../../command.ts';
import { readDocument } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { confirmUnnamedLoss, guardFlags, guardWrite } from '../../guard.ts';

const imports = new Map([['nomad', nomadImport]]);

/** Compiles a Sentinel policy, warning if it uses the `nomad` import. @throws AppError with the line and column */
function compilePolicy(context: Pick<CommandContext, 'ui'>, name: string, text: string): Policy {
  const policy = new Policy(name, text, { imports });
  if (policy.imports.includes('nomad')) context.ui.warn(`${name}: ${nomadImportWarning}`);
  return policy;
}

/** Reads and checks a Sentinel policy file and returns its source. The path defaults to `<name>.sentinel`. */
async function readPolicyFile(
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
function builtinPolicySource(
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

/** The `serai sentinel apply` command. */
export const command = defineCommand({
  usage: 'sentinel apply [options] <name> [<file>]',
  help: `
Creates or updates a Sentinel policy. It is evaluated for every job that is submitted, planned, scaled, dispatched or
reverted. The file defaults to <name>.sentinel; use "-" for standard input.

With -namespace, the policy applies only to jobs in that namespace and is named <name>-<namespace>. With -builtin, no
file is needed; "sentinel list -builtin" lists the built-in policies.`,
  flags: {
    ...guardFlags,
    description: { kind: 'text', help: 'Description of the policy.' },
    level: {
      kind: 'text',
      hint: 'level',
      help: 'Enforcement level: "advisory" warns, "soft-mandatory" rejects the job unless -policy-override is set, and "hard-mandatory" always rejects it. Default: that of the existing policy, else hard-mandatory with -builtin, else advisory.',
    },
    'enforcement-level': { kind: 'text', hint: 'level', help: 'Alias of -level.' },
    scope: { kind: 'text', help: 'Scope of the policy: "submit-job".' },
    builtin: { kind: 'bool', help: 'Use the built-in policy with this name.' },
    registry: {
      kind: 'list',
      hint: 'host',
      help: 'With -builtin image-registries: a registry to allow images from.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    const [name = '', path, ...more] = args;
    if (name === '' || more.length > 0)
      throw new AppError('invalid', 'This command takes the name of the policy, and its file');
    const isBuiltin = flags.bool('builtin');
    if (isBuiltin && path !== undefined) throw new UsageError('-builtin takes no file');
    if (!isBuiltin && flags.has('registry')) throw new UsageError('-registry requires -builtin');
    const [level, otherLevel] = new Set(
      [flags.text('level'), flags.text('enforcement-level')].filter(Boolean),
    );
    if (otherLevel) throw new UsageError('-level and -enforcement-level contradict each other');

    const found = isBuiltin
      ? builtinPolicySource(name, flags.list('registry'))
      : { text: await readPolicyFile(context, name, path), description: '' };
    const namespace = flags.has('namespace') ? flags.text('namespace') : '';
    const stored = namespace === '' ? name : `${name}-${namespace}`;
    const api = connect(context, flags);
    const { client } = api;
    const reading = unlessStatus([404], client.value(routes.sentinel.get, { params: { name: stored } }));
    const before = await attempting('Error reading Sentinel policy', reading);
    const policy = make(SentinelPolicy, {
      Name: stored,
      Namespace: namespace,
      Description: flags.textOr('description', before?.Description || found.description),
      Scope: flags.text('scope') || before?.Scope || 'submit-job',
      EnforcementLevel: level || before?.EnforcementLevel || (isBuiltin ? 'hard-mandatory' : 'advisory'),
      Policy: found.text,
    });
    const namespaces =
      namespace === '' ? undefined : await client.value(routes.namespaces.list, {}).catch(() => undefined);
    const names = namespaces?.map(({ Name }) => Name);
    // A policy may be put in place before its namespace is created, so only a likely misspelling is guarded.
    const isMissing = names?.includes(namespace) === false;
    const missing = `The namespace ${JSON.stringify(namespace)} does not exist, so this policy applies to no job until it is created.`;
    const hint = isMissing && !before ? didYouMean(namespace, names) : '';
    if (hint) await confirmUnnamedLoss(context, [missing + hint], flags.bool('yes'));
    else if (isMissing) context.ui.warn(missing);
    // Only -level can lower the level, but a name can also collide with that of another namespace's policy.
    await guardWrite({ ...context, api, flags }, 'sentinel', policy, (before?.Namespace ?? '') === namespace);
    await attempting(
      'Error writing Sentinel policy',
      client.value(routes.sentinel.put, { params: { name: stored }, body: policy }),
    );
    context.ui.output(`Successfully wrote ${JSON.stringify(stored)} Sentinel policy!`);
    if (namespace === '') return 0;
    context.ui.output(`It applies only to jobs in the namespace ${JSON.stringify(namespace)}.`);
    return 0;
  },
});
