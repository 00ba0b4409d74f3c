// SPDX-License-Identifier: MPL-2.0

import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { make, Namespace, NamespaceCapabilities, routes, unlessStatus } from '@serai/api';
import { systemRandom, UsageError } from '#base';
import { parseNamespace } from '#jobspec';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { exactArgs, readDocument } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { guardFlags, guardWrite } from '../../guard.ts';

/** The `serai namespace apply` command. */
export const command = defineCommand({
  usage: 'namespace apply [options] <input>',
  help: `
Creates or updates a namespace. The input is either an HCL file ("-" for standard input) with the full specification,
or a name. With a name, only the fields given as flags are changed.`,
  flags: {
    ...guardFlags,
    description: { kind: 'text', help: 'Description of the namespace. Not valid with a file.' },
    quota: { kind: 'text', help: 'Quota to attach to the namespace. Not valid with a file.' },
    'allowed-users': {
      kind: 'text',
      help: 'Comma-separated host accounts that confined raw_exec tasks may run as. Not valid with a file.',
    },
    'enabled-task-drivers': {
      kind: 'text',
      help: "Comma-separated task drivers that jobs may use. Confined jobs need raw_exec by name, as in '*,raw_exec'. Not valid with a file.",
    },
    json: { kind: 'bool', help: "Parse the file as JSON in the HTTP API's format." },
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the name of the namespace, or a file');
    const input = args[0] ?? '';
    const api = connect(context, flags);
    const path = resolve(context.cwd, input);
    const isFile = input === '-' || (existsSync(path) && !statSync(path).isDirectory());
    const namespace = isFile ? await fromFile(context, flags, input) : await fromFlags(api, flags, input);
    await guardWrite({ ...context, api, flags }, 'namespace', namespace, !isFile);
    await attempting(
      'Error applying namespace',
      api.client.value(routes.namespaces.put, { params: { name: namespace.Name }, body: namespace }),
    );
    context.ui.output(`Successfully applied namespace ${JSON.stringify(namespace.Name)}!`);
    return 0;
  },
});

async function fromFile(
  context: CommandContext,
  flags: FlagsOf<typeof command>,
  path: string,
): Promise<Namespace> {
  for (const name of ['description', 'quota', 'allowed-users', 'enabled-task-drivers'] as const) {
    if (flags.has(name)) throw new UsageError(`-${name} cannot be used with a file: set it in the file`);
  }
  const source = await readDocument(context, path, 'namespace file');
  const filename = path === '-' ? 'stdin' : path;
  return parseNamespace(
    { source, filename, json: flags.bool('json'), warn: (text) => context.ui.warn(text) },
    systemRandom,
  );
}

const namePattern = /^[a-zA-Z0-9-]{1,128}$/;

async function fromFlags(
  api: Api,
  flags: Flags<'json' | 'description' | 'quota' | 'allowed-users' | 'enabled-task-drivers'>,
  name: string,
): Promise<Namespace> {
  if (!namePattern.test(name)) {
    const why = /[./]/.test(name) ? 'there is no such file' : 'it may contain only letters, digits and "-"';
    throw new UsageError(`${JSON.stringify(name)} is not a valid namespace name: ${why}`);
  }
  if (flags.bool('json')) throw new UsageError(`-json requires a file, but there is none named ${name}`);
  const known = await unlessStatus([404], api.client.value(routes.namespaces.get, { params: { name } }));
  const namespace = known ?? make(Namespace, { Name: name });
  const names = (flag: 'allowed-users' | 'enabled-task-drivers'): string[] =>
    flags.text(flag).match(/[^,\s]+/g) ?? [];
  const changed = {
    ...(flags.has('allowed-users') && { AllowedUsers: names('allowed-users') }),
    ...(flags.has('enabled-task-drivers') && { EnabledTaskDrivers: names('enabled-task-drivers') }),
  };
  return {
    ...namespace,
    Capabilities:
      Object.keys(changed).length > 0
        ? make(NamespaceCapabilities, { ...namespace.Capabilities, ...changed })
        : namespace.Capabilities,
    Description: flags.textOr('description', namespace.Description),
    Quota: flags.textOr('quota', namespace.Quota),
  };
}
