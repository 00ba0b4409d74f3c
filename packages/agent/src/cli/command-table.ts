// SPDX-License-Identifier: MPL-2.0
// Derives the table of commands from their list, and looks up command lines in it. A command's module is loaded only
// when it runs.

import { closestMatch, must } from '#base';
import { type Command, commandName } from './command.ts';
import {
  agentCommands,
  commandList,
  deprecatedNames,
  type Group,
  hiddenCommands,
  type Load,
  legacyNames,
  shortcuts,
  unsupportedConsulCommands,
} from './command-list.ts';
import { composeEquivalent, withComposeCommandFirst } from './compose-line.ts';
import { destructiveCommands } from './destructive-commands.ts';

/** An entry in the table of CLI commands: the command's name, its one-line description, and how to load it. */
export interface CommandEntry {
  /** The words after `serai`, such as `job run`. */
  readonly name: string;
  readonly synopsis: string;
  /** False for a legacy name that works but is hidden from help. */
  readonly listed: boolean;
  /** Whether it runs an agent or works on its machine. */
  readonly needsLinux: boolean;
  /** Deprecation warning, printed before the command runs. */
  readonly deprecated?: string;
  readonly load: () => Promise<Command>;
}

const isGroup = (row: unknown): row is Group => typeof row === 'object' && row !== null && 'group' in row;

/** Returns the one-line description of a group of commands, such as `job`. Undefined if there is no such group. */
export function groupSynopsis(name: string): string | undefined {
  const row = commandList[name];
  return isGroup(row) ? row.group : undefined;
}

/** Returns the module of the nearest group around `name` that has one. */
function groupModule(name: string): Load | undefined {
  if (!name.includes(' ')) return undefined;
  const parent = name.slice(0, name.lastIndexOf(' '));
  const row = commandList[parent];
  return (isGroup(row) ? row.load : undefined) ?? groupModule(parent);
}

/** Loads a module and returns the command whose usage line starts with `name`. */
async function loadCommand(name: string, load = groupModule(name)): Promise<Command> {
  const exported: readonly Partial<Command>[] = Object.values(await must(load, `module of "${name}"`)());
  const found = exported.find(({ usage }) => usage !== undefined && commandName({ usage }) === name);
  const command = must(found, `command "${name}"`) as Command;
  const loss = destructiveCommands[name];
  return typeof loss === 'object' ? (await import('./guard.ts')).withGuard(command, loss) : command;
}

const commands = Object.entries(commandList).flatMap(([name, row]): CommandEntry[] => {
  if (isGroup(row)) return [];
  const [synopsis, load] = typeof row === 'string' ? [row] : row;
  const listed = !hiddenCommands.includes(name);
  const needsLinux = agentCommands.includes(name);
  return [{ name, synopsis, listed, needsLinux, load: () => loadCommand(name, load) }];
});

const aliases = Object.entries({ ...shortcuts, ...legacyNames, ...deprecatedNames })
  .sort(([a], [b]) => (a < b ? -1 : 1))
  .map(
    ([name, of]): CommandEntry => ({
      ...must(
        commands.find((command) => command.name === of),
        `command "${of}"`,
      ),
      name,
      listed: name in shortcuts,
      ...(name in deprecatedNames && { deprecated: `"serai ${name}" is an old name: use "serai ${of}"` }),
    }),
  );

/** All commands, including aliases and the Consul-compatible ones. */
export const commandTable: readonly CommandEntry[] = [...commands, ...aliases];

/** The result of looking up a command line: a command, a command group, an unsupported command, or no match. */
export type Resolution =
  | { readonly kind: 'command'; readonly entry: CommandEntry; readonly rest: readonly string[] }
  | {
      readonly kind: 'group';
      readonly name: string;
      readonly unknown: string | undefined;
      readonly suggestion: string;
    }
  /** A known command that is unsupported by design. `instead` names the alternative. */
  | { readonly kind: 'absent'; readonly name: string; readonly instead: string }
  | { readonly kind: 'none'; readonly suggestion: string };

/** Finds the command or group with the longest name that matches the start of `argv`. */
export function resolveCommand(given: readonly string[]): Resolution {
  const argv = withComposeCommandFirst(given);
  const absent = argv.slice(0, 2).join(' ');
  const instead = unsupportedConsulCommands.get(absent) ?? composeEquivalent(argv);
  if (instead !== undefined) return { kind: 'absent', name: absent, instead };
  const longest = Math.max(...commandTable.map((command) => command.name.split(' ').length));
  for (let words = Math.min(longest, argv.length); words > 0; words--) {
    const name = argv.slice(0, words).join(' ');
    const found = commandTable.find((command) => command.name === name);
    if (found) return { kind: 'command', entry: found, rest: argv.slice(words) };
    if (commandTable.some((command) => command.name.startsWith(`${name} `))) {
      return { kind: 'group', name, unknown: argv[words], suggestion: suggest(argv[words], `${name} `) };
    }
  }
  return { kind: 'none', suggestion: suggest(argv[0], '') };
}

/** Returns a "did you mean" suffix with the subcommand of `prefix` closest to `word`, or ''. */
function suggest(word: string | undefined, prefix: string): string {
  if (word === undefined) return '';
  const words = commandTable
    .filter((command) => command.name.startsWith(prefix))
    .map((command) => command.name.slice(prefix.length).split(' ')[0] ?? '');
  const near = closestMatch(word, [...new Set(words)]);
  return near === undefined ? '' : `; did you mean "${prefix}${near}"?`;
}
