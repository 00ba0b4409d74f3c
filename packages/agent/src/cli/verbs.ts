// SPDX-License-Identifier: MPL-2.0
// Defines the commands that make one API call and print its result: showing an object, listing objects, and changing one.

import type { ResponseOf, Route, RouteInput } from '@serai/api';
import type { ApiFlag } from './api-flags.ts';
import { type Command, type CommandContext, commandName } from './command.ts';
import { exactArgs, nextPageText, pageOptions } from './common-flags.ts';
import { type Api, connect } from './connection/api.ts';
import { attempting } from './failure.ts';
import type { FlagName, FlagSpecs, Flags } from './flags.ts';
import { dataFlags, printData, schemaOf } from './output/data.ts';
import { formatList } from './output/ui.ts';

/** What the functions of a command's definition receive. */
interface Call<Specs> extends CommandContext {
  readonly api: Api;
  readonly flags: Flags<FlagName<Specs> | ApiFlag>;
  /** The command's argument, or '' if it takes none. */
  readonly argument: string;
}

interface Verb<Specs> extends Pick<Command, 'usage' | 'help' | 'flagsAnywhere'> {
  readonly flags?: Specs;
  /** Describes the command's one argument in errors, such as "the name of the policy". Omit it if there is none. */
  readonly argument?: string;
  /** Prefix of the errors of the command's requests, such as "Error deleting token". */
  readonly attempt?: string;
}

/** `input` returns the parameters, query and body of the request. It is required if the route's path has parameters. */
type Request<Specs, R> = { readonly route: R } & (Record<never, never> extends RouteInput<R>
  ? Partial<Input<Specs, R>>
  : Input<Specs, R>);

interface Input<Specs, R> {
  readonly input: (call: Call<Specs>) => RouteInput<R> | Promise<RouteInput<R>>;
}

type Items<R> = NonNullable<ResponseOf<R>>;
type Item<R> = Items<R> extends readonly (infer T)[] ? T : never;

/** Formats a list as a table, given the function that computes each column by its heading, or as any other text. */
type ListFormat<Specs, R> =
  | { readonly columns: Readonly<Record<string, (item: Item<R>, call: Call<Specs>) => string>> }
  | { readonly text: (items: Items<R>, call: Call<Specs>) => string };

function define(
  verb: Verb<FlagSpecs>,
  flags: FlagSpecs,
  run: (call: Call<unknown> & { readonly flags: Flags<string> }) => Promise<void>,
): Command {
  return {
    usage: verb.usage,
    help: verb.help,
    flags: { ...flags, ...verb.flags },
    usesApi: true,
    ...(verb.flagsAnywhere && { flagsAnywhere: true }),
    run: async (context, flags, args) => {
      exactArgs(args, verb.argument === undefined ? 0 : 1, verb.argument ?? '');
      await run({ ...context, api: connect(context, flags), flags, argument: args[0] ?? '' });
      return 0;
    },
  };
}

const attempted = <T>({ attempt }: Verb<unknown>, work: Promise<T>): Promise<T> =>
  attempt === undefined ? work : attempting(attempt, work);

async function inputOf<Specs, R>(verb: Request<Specs, R>, call: Call<Specs>): Promise<RouteInput<R>> {
  return (await verb.input?.(call)) ?? ({} as RouteInput<R>);
}

/** Defines a command that prints a route's response with `text`, or as `-json` or `-t` ask. */
export function showCommand<Specs extends FlagSpecs, R extends Route>(
  verb: Verb<Specs> &
    Request<Specs, R> & { readonly text: (value: ResponseOf<R>, call: Call<Specs>) => string },
): Command {
  return define(verb, dataFlags, async (call) => {
    const read = inputOf<Specs, R>(verb, call).then((input) => call.api.client.value(verb.route, input));
    const value = await attempted(verb, read);
    if (!(await printData(call, call.flags, { value, schema: schemaOf(verb.route) })))
      call.ui.output(verb.text(value, call));
  });
}

/**
 * Defines a command that prints the list that a route returns, or `empty` if it has no items. It accepts `-json` and
 * `-t`, and is paginated if it declares `pageFlags`.
 */
export function listCommand<Specs extends FlagSpecs, R extends Route>(
  verb: Verb<Specs> & Request<Specs, R> & ListFormat<Specs, R> & { readonly empty: string },
): Command {
  const isPaginated = verb.flags?.['page-token'] !== undefined;
  const format = (items: readonly Item<R>[], call: Call<Specs>): string => {
    if ('text' in verb) return verb.text(items as Items<R>, call);
    const rows = items.map((item) => Object.values(verb.columns).map((cell) => cell(item, call)));
    return formatList([Object.keys(verb.columns), ...rows]);
  };
  return define(verb, dataFlags, async (call) => {
    const { api, flags, ui, argument } = call;
    const read = inputOf<Specs, R>(verb, call).then((input) =>
      api.client.request(verb.route, {
        ...input,
        options: { ...input.options, ...(isPaginated && pageOptions(flags)) },
      }),
    );
    const { value, meta } = await attempted(verb, read);
    const items = (value ?? []) as readonly Item<R>[];
    if (await printData(call, flags, { value: items, schema: schemaOf(verb.route) })) return;
    ui.output(items.length === 0 ? verb.empty : format(items, call));
    if (isPaginated && meta.NextToken !== '')
      ui.output(nextPageText(`${commandName(verb)} ${argument}`.trimEnd(), meta.NextToken));
  });
}

/** Defines a command that changes or deletes an object, and prints the message that `change` returns. */
export function changeCommand<Specs extends FlagSpecs>(
  verb: Verb<Specs> & { readonly change: (call: Call<Specs>) => Promise<string> },
): Command {
  return define(verb, {}, async (call) => call.ui.output(await attempted(verb, verb.change(call))));
}
