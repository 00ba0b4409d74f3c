// SPDX-License-Identifier: MPL-2.0
// `consul config …`

import { list as listOf, opt, str, struct } from '@serai/api';
import { UsageError } from '#base';
import { exactArgs } from '../common-flags.ts';
import { attempting } from '../failure.ts';
import { type ConsulCall, consulCommand } from './api.ts';

const kind = {
  kind: 'text',
  hint: 'kind',
  help: 'Kind of the entry. Only service-intentions is supported.',
} as const;
const name = {
  kind: 'text',
  hint: 'name',
  help: 'Name of the entry: a service, as name or namespace/name.',
} as const;

const casFlags = {
  cas: { kind: 'bool', help: 'Change the entry only if its ModifyIndex equals -modify-index.' },
  'modify-index': {
    kind: 'int',
    help: 'Index that -cas compares with. 0 means that the entry must not exist.',
  },
} as const;

function casQuery({ flags }: ConsulCall<'cas' | 'modify-index'>): { readonly cas?: string } {
  if (flags.bool('cas') !== flags.has('modify-index'))
    throw new UsageError('-cas and -modify-index must be used together');
  return flags.bool('cas') ? { cas: String(flags.int('modify-index')) } : {};
}

async function requireApplied(
  { flags }: ConsulCall<'modify-index'>,
  response: Promise<unknown>,
): Promise<void> {
  if ((await response) === false)
    throw new Error(`its ModifyIndex is not ${flags.int('modify-index')}: read it again`);
}

function pathOf<Part extends string>({ flags }: ConsulCall<NoInfer<Part>>, parts: readonly Part[]): string {
  for (const part of parts)
    if (flags.text(part) === '') throw new UsageError(`Must specify the -${part} parameter`);
  return ['config', ...parts.map((part) => encodeURIComponent(flags.text(part)))].join('/');
}

/** The `serai consul config write` command. */
export const write = consulCommand({
  usage: 'config write [options] <file>',
  help: 'Writes a service-intentions entry from an HCL or JSON file, or from standard input with "-". It replaces all stored intentions of that destination.',
  flags: casFlags,
  run: async (call) => {
    const { context, api, args, print } = call;
    exactArgs(args, 1, '<file>');
    const { parseConsul } = await import('#consul');
    const text = await context.readInput(args[0] ?? '');
    const { config } = parseConsul({
      name: text.trimStart().startsWith('{') ? 'entry.json' : 'entry.hcl',
      text,
    });
    const field = (key: string): unknown => config[key] ?? config[key.toLowerCase()];
    const entry = `${field('Kind')}/${field('Name')}`;
    await attempting(
      `Error writing config entry ${entry}`,
      requireApplied(call, api.put('config', { body: config, query: casQuery(call) })),
    );
    print(`Config entry written: ${entry}`);
    return 0;
  },
});

/** The `serai consul config read` command. */
export const read = consulCommand({
  usage: 'config read [options]',
  help: 'Prints a configuration entry as JSON.',
  flags: { kind, name },
  run: async (call) => {
    call.print(
      JSON.stringify(
        await attempting('Error reading config entry', call.api.get(pathOf(call, ['kind', 'name']))),
        undefined,
        4,
      ),
    );
    return 0;
  },
});

/** The `serai consul config list` command. */
export const list = consulCommand({
  usage: 'config list [options]',
  help: 'Lists the names of the configuration entries of one kind.',
  flags: { kind },
  run: async (call) => {
    const Entry = struct('Entry', { Name: str, Namespace: opt(str) });
    const entries = call.api.read(listOf(Entry), pathOf(call, ['kind']));
    for (const { Name, Namespace } of (await attempting('Error listing config entries', entries)) ?? [])
      call.print(Namespace === undefined ? Name : `${Namespace}/${Name}`);
    return 0;
  },
});

/** The `serai consul config delete` command. */
export const remove = consulCommand({
  usage: 'config delete [options]',
  help: 'Deletes a configuration entry.',
  flags: { kind, name, ...casFlags },
  run: async (call) => {
    await attempting(
      'Error deleting config entry',
      requireApplied(call, call.api.delete(pathOf(call, ['kind', 'name']), { query: casQuery(call) })),
    );
    call.print(`Config entry deleted: ${call.flags.text('kind')}/${call.flags.text('name')}`);
    return 0;
  },
});
