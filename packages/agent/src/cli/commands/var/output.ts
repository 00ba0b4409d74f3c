// SPDX-License-Identifier: MPL-2.0
// Output formats of the `var` commands.

import { routes, type VariableResponse } from '@serai/api';
import { UsageError } from '#base';
import type { CommandContext } from '../../command.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { schemaOf } from '../../output/data.ts';
import { formatJson, formatUnixNano } from '../../output/format.ts';
import { formatKeyValue, heading } from '../../output/ui.ts';
import type { Ui } from '../../terminal.ts';

const formats = ['go-template', 'hcl', 'json', 'none', 'table'];

/** The `-out` and `-template` flags of the `var` commands. */
export const variableOutputFlags = {
  out: {
    kind: 'text',
    hint: formats.join('|'),
    help: 'Output format. Default: table on a terminal, otherwise json.',
  },
  template: { kind: 'text', help: 'Template for -out go-template.' },
} satisfies FlagSpecs;

/** The same flags for the commands that write a variable. */
export const variableWriteFlags = {
  ...variableOutputFlags,
  out: {
    ...variableOutputFlags.out,
    help: 'Print the variable with its values in this format. Default: only its metadata and item names.',
  },
} satisfies FlagSpecs;

/** Returns the validated output format of a `var` command. Call it before sending any request. */
export function variableOutputFormat(
  { ui }: Pick<CommandContext, 'ui'>,
  flags: Flags<'out' | 'template'>,
  known = formats,
): string {
  const input = flags.text('out');
  const out =
    input !== '' ? input : flags.has('template') ? 'go-template' : ui.interactive ? 'table' : 'json';
  if (!known.includes(out)) throw new UsageError(`-out takes one of: ${known.join(', ')}`);
  if ((out === 'go-template') !== flags.has('template'))
    throw new UsageError('-out go-template and -template must be used together');
  return out;
}

/** Returns the output format of a write, which is `names` unless a flag asks for the values. */
export const variableWriteFormat: typeof variableOutputFormat = (context, flags) =>
  flags.text('out') === '' && !flags.has('template') ? 'names' : variableOutputFormat(context, flags);

/** Prints a Nomad variable for a `var` command, in the format `out` that the `-out` flag selected. */
export async function printVariable(
  context: Pick<CommandContext, 'ui'>,
  flags: Flags<'template'>,
  of: { readonly out: string; readonly variable: VariableResponse },
): Promise<void> {
  const { ui } = context;
  const { out, variable } = of;
  if (out === 'none') return;
  const items = Object.entries(variable.Items ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const ItemNames = items.map(([name]) => name);
  if (out === 'names' && !ui.interactive) ui.output(formatJson({ ...variable, Items: undefined, ItemNames }));
  else if (out === 'names') ui.output(tableOf(ui, variable, ItemNames.join('\n')));
  else if (out === 'table') ui.output(tableOf(ui, variable, formatKeyValue(items)));
  else if (out === 'hcl') ui.output(hclOf(variable));
  else if (out === 'json') ui.output(formatJson(variable));
  else ui.output(await renderGoTemplate(flags.text('template'), variable, schemaOf(routes.variables.get)));
}

/** Renders an HTTP API response through a user's Go template, for the output of the `var` commands. */
export async function renderGoTemplate(
  template: string,
  value: unknown,
  schema: ReturnType<typeof schemaOf>,
): Promise<string> {
  const { GoTemplate, toTemplateValue } = await import('#template');
  return GoTemplate.parse('format', template).run(toTemplateValue(value, schema));
}

function tableOf(ui: Ui, variable: VariableResponse, items: string): string {
  const { Lock: lock } = variable;
  const rows: [string, string][] = [
    ['Namespace', variable.Namespace],
    ['Path', variable.Path],
    ['Create Time', formatUnixNano(variable.CreateTime)],
  ];
  if (variable.ModifyTime !== variable.CreateTime)
    rows.push(['Modify Time', formatUnixNano(variable.ModifyTime)]);
  rows.push(['Check Index', String(variable.ModifyIndex)]);
  if (lock) rows.push(['Lock', lock.ID === '' ? `held, TTL ${lock.TTL}` : lock.ID]);
  return `${formatKeyValue(rows)}\n\n${heading(ui, 'Items')}\n${items}`;
}

/** Formats a variable as an HCL file that `var put` accepts. */
function hclOf(variable: VariableResponse): string {
  const text = (value: string): string =>
    JSON.stringify(value).replaceAll('${', '$${').replaceAll('%{', '%%{');
  const items = Object.entries(variable.Items ?? {}).map(([key, value]) => `  ${text(key)} = ${text(value)}`);
  return [
    `namespace = ${text(variable.Namespace)}`,
    `path      = ${text(variable.Path)}`,
    '',
    'items = {',
    ...items,
    '}',
  ].join('\n');
}
