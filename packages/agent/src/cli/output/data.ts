// SPDX-License-Identifier: MPL-2.0
// -json and -t: the API object itself instead of what a command makes of it.

import type { ResponseSpec, Schema } from '@serai/api';
import type { CommandContext } from '../command.ts';
import { UsageError } from '../command.ts';
import { jsonFlag } from '../common-flags.ts';
import type { FlagSpecs, Flags } from '../flags.ts';
import { formatJson } from './format.ts';

export const templateFlag: FlagSpecs = {
  t: { kind: 'text', hint: 'template', help: 'Print the API object with this Go template.' },
};
export const dataFlags: FlagSpecs = { ...jsonFlag, ...templateFlag };

export interface Data {
  readonly value: unknown;
  /** Makes a field that the object can't have an error in a template. */
  readonly schema?: Schema | undefined;
}

/** The schema of what a route answers. */
export function schemaOf(route: { readonly response: ResponseSpec }): Schema | undefined {
  return route.response.kind === 'json' ? route.response.schema : undefined;
}

/** True when a flag asked for the object, and it was printed. */
export async function printData(
  { ui }: Pick<CommandContext, 'ui'>,
  flags: Flags,
  data: Data,
): Promise<boolean> {
  if (flags.has('t')) {
    ui.output(await templateText(flags.text('t'), data));
    return true;
  }
  if (!wantsJson(flags)) return false;
  ui.output(formatJson(data.value));
  return true;
}

function wantsJson(flags: Flags): boolean {
  return flags.knows('json') && flags.bool('json');
}

async function templateText(text: string, { value, schema }: Data): Promise<string> {
  const { GoTemplate, toTemplateValue } = await import('#template');
  return GoTemplate.parse('format', text).run(toTemplateValue(value, schema));
}

/** Before anything is asked: flags that don't go together, a template that can't be read. */
export async function checkDataFlags(flags: Flags): Promise<void> {
  if (!flags.has('t')) return;
  if (wantsJson(flags)) throw new UsageError('Both json and template formatting are not allowed');
  const text = flags.text('t');
  if (text === '') throw new UsageError("template needs to be specified in golang's text/template format.");
  const { GoTemplate } = await import('#template');
  GoTemplate.parse('format', text);
}
