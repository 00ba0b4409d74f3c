// SPDX-License-Identifier: MPL-2.0
// Runs a command line: finds the command, parses its flags, runs it and reports errors.

import { isatty } from 'node:tty';
import { installPaths, localPlatform, stripEnvCarriageReturns, systemClock, UsageError } from '#base';
import { apiFlags } from './api-flags.ts';
import type { Command, CommandContext } from './command.ts';
import { type CommandEntry, commandTable, resolveCommand } from './command-table.ts';
import { composeFlagEquivalent, selectingFlags } from './compose-line.ts';
import { FlagError, type FlagSpecs, type Flags, parseFlags } from './flags.ts';
import { commandHelp, groupHelp, mainHelp } from './help.ts';
import { ask, readBytes, readInput, stdinIsPiped } from './input.ts';
import { checkDataFlags } from './output/data.ts';
import { TerminalUi } from './output/ui.ts';

/** Exit codes that all commands share. */
export const exitCode = { ok: 0, error: 1, unknownCommand: 127 } as const;

const remoteClusterHint =
  'To connect this CLI to a cluster, run "serai context invite" on a server, and then the command that it prints on this machine.';

const helpFlags = new Set(['-h', '-help', '--help']);

/** Runs the CLI in this process and returns its exit code. */
export async function runCli(argv: readonly string[]): Promise<number> {
  Object.assign(process.env, localPlatform.env);
  const ui = new TerminalUi({ out: process.stdout, err: process.stderr }, colorChoice(argv));
  const abort = new AbortController();
  const interrupt = (): void => abort.abort();
  process.once('SIGINT', interrupt);
  process.once('SIGTERM', interrupt);
  const found = resolveCommand(argv);
  const endsWithReader = found.kind === 'command' && (await found.entry.load()).endsWithReader;
  // A closed pipe (`| head`) is not an error.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' && endsWithReader) process.exit(0);
  });
  // With `2>&1 | tee`, Ctrl-C closes stderr, too. An unhandled write error would abort the rollback.
  if (!endsWithReader) process.stderr.on('error', () => {});
  const hasTerminal = isatty(0) && process.stderr.isTTY === true;
  const isTyped = isatty(0) ? await (await import('./typed-command.ts')).wasTyped() : false;
  const code = await dispatch(argv, {
    ui,
    env: stripEnvCarriageReturns(process.env),
    cwd: process.cwd(),
    clock: systemClock,
    signal: abort.signal,
    readInput,
    readBytes,
    stdinIsPiped: stdinIsPiped(),
    program: installPaths.launcher,
    ask: (isTyped ?? hasTerminal) ? ask : undefined,
    prompt: hasTerminal ? ask : undefined,
  });
  process.off('SIGINT', interrupt);
  process.off('SIGTERM', interrupt);
  return code;
}

function colorChoice(argv: readonly string[]): { noColor: boolean; forceColor: boolean } {
  const positional = (flag: RegExp): boolean => argv.some((arg) => flag.test(arg));
  return {
    noColor:
      positional(/^--?no-color(=true)?$/) ||
      isSet(process.env['NOMAD_CLI_NO_COLOR']) ||
      isSet(process.env['NO_COLOR']),
    forceColor: positional(/^--?force-color(=true)?$/) || isSet(process.env['NOMAD_CLI_FORCE_COLOR']),
  };
}

function isSet(value: string | undefined): boolean {
  return value !== undefined && value !== '';
}

/**
 * Runs the CLI command that the arguments name, with the given output streams, environment and clock, and returns its
 * exit code. Tests call it with their own.
 */
export async function dispatch(argv: readonly string[], context: CommandContext): Promise<number> {
  const { ui } = context;
  const [first] = argv;
  if (first === undefined) {
    ui.output(mainHelp(commandTable));
    return exitCode.unknownCommand;
  }
  const autocomplete = /^--?autocomplete-(install|uninstall)$/.exec(first)?.[1];
  if (autocomplete !== undefined) {
    const { changeCompletion } = await import('./completion/install.ts');
    return changeCompletion(context, autocomplete === 'install');
  }
  if (first === 'help' || helpFlags.has(first)) return help(argv.slice(1), context);
  const found = resolveCommand(argv);
  switch (found.kind) {
    case 'command':
      return runCommand(found.entry, found.rest, context);
    case 'group': {
      const text = groupHelp(found.name, commandTable);
      if (found.unknown === undefined || helpFlags.has(found.unknown)) {
        ui.output(text);
        return found.unknown === undefined ? exitCode.error : exitCode.ok;
      }
      ui.error(`unknown command "${found.name} ${found.unknown}"${found.suggestion}`);
      ui.error(text);
      return exitCode.unknownCommand;
    }
    case 'absent':
      ui.error(`"${found.name}" is not supported: ${found.instead}`);
      return exitCode.error;
    case 'none':
      ui.error(`unknown command "${first}"${found.suggestion}`);
      ui.error(mainHelp(commandTable));
      return exitCode.unknownCommand;
  }
}

/** `help`, `help job`, `help job run` */
async function help(words: readonly string[], context: CommandContext): Promise<number> {
  const topic = words.filter((word, at) => !helpFlags.has(word) && (at > 0 || word !== 'help'));
  if (topic.length > 0) return dispatch([...topic, '-help'], context);
  context.ui.output(mainHelp(commandTable));
  return exitCode.ok;
}

const specsOf = (command: Command): FlagSpecs =>
  command.usesApi ? { ...apiFlags, ...command.flags } : command.flags;

async function runCommand(
  entry: CommandEntry,
  argv: readonly string[],
  context: CommandContext,
): Promise<number> {
  const command = await entry.load();
  const specs = specsOf(command);
  if (wantsHelp(argv, specs)) {
    context.ui.output(commandHelp(command));
    return exitCode.ok;
  }
  const { platform = localPlatform } = context;
  if (entry.needsLinux && !platform.runsAgents) {
    context.ui.error(`"serai ${entry.name}" is not available on ${platform.name}: agents run only on Linux.`);
    context.ui.error(remoteClusterHint);
    return exitCode.error;
  }
  if (entry.deprecated !== undefined) context.ui.warn(entry.deprecated);
  let positional: readonly string[] = [];
  let parsed: Flags<string> | undefined;
  let hasAddress = Boolean(context.env['NOMAD_ADDR']);
  try {
    const { flags, args } = parseFlags(specs, argv, {
      anywhere: command.flagsAnywhere ?? false,
      combinesLetters: entry.name.startsWith('compose '),
      equivalentOf: (flag) => composeFlagEquivalent(entry.name, flag),
    });
    positional = args;
    parsed = flags;
    hasAddress ||= flags.has('address');
    if (command.rejectsLateFlags) rejectLateFlags(argv, args);
    if (command.flags['t']?.kind === 'text') await checkDataFlags(flags);
    const composeFlags = entry.name.startsWith('compose ') && selectingFlags(flags);
    return await command.run(composeFlags ? { ...context, composeFlags } : context, flags, args);
  } catch (error) {
    const at = { entry, command, args: positional, flags: parsed, hasAddress, context };
    return await reportError(error, at);
  }
}

/** Throws if one of `args`, the arguments at the end of `argv`, looks like a flag and they don't follow `--`. */
function rejectLateFlags(argv: readonly string[], args: readonly string[]): void {
  if (argv[argv.length - args.length - 1] === '--') return;
  const late = args.find((arg) => /^--?[^-=]/.test(arg));
  if (late === undefined) return;
  // The value may be a secret.
  const [name] = late.split('=');
  throw new FlagError(
    `Flags come before arguments: ${name} was found after the first argument. If it is not a flag, put -- before the arguments.`,
  );
}

/** Whether a help flag appears before the first argument or `--`. */
function wantsHelp(argv: readonly string[], specs: FlagSpecs): boolean {
  let valueFollows = false;
  for (const arg of argv) {
    if (helpFlags.has(arg)) return true;
    if (!valueFollows && (!arg.startsWith('-') || arg === '--')) return false;
    const name = arg.replace(/^--?/, '');
    const spec = specs[name] ?? Object.values(specs).find(({ alias }) => alias === name);
    valueFollows = !valueFollows && spec !== undefined && spec.kind !== 'bool';
  }
  return false;
}

async function reportError(
  error: unknown,
  at: {
    entry: CommandEntry;
    command: Command;
    args: readonly string[];
    flags: Flags<string> | undefined;
    hasAddress: boolean;
    context: CommandContext;
  },
): Promise<number> {
  const { ui, env, platform = localPlatform } = at.context;
  const { connectionProblem, describeFailure, isCanceled, isUnknownToken } = await import('./failure.ts');
  // The user interrupted the command, so no message is needed.
  if (isCanceled(error)) return exitCode.error;
  const { asQueryFailure } = await import('./query-failure.ts');
  const usesDefaultAddress = at.command.usesApi && !at.hasAddress && !at.context.transport;
  const target =
    usesDefaultAddress && connectionProblem(error) ? (await import('#bootstrap')).defaultAgent(env) : 'given';
  const { message, hint } = describeFailure(
    at.command.usesApi
      ? asQueryFailure(error, { usage: at.command.usage, hasArgument: at.args.length > 0 })
      : error,
    target,
    { showsStatus: !/^(compose|backup) /.test(at.entry.name) },
  );
  ui.error(message);
  if (error instanceof UsageError) {
    const late = lateFlag(at.command, at.args);
    if (late !== '') ui.error(late);
  }
  if (error instanceof FlagError || error instanceof UsageError)
    ui.error(`For additional help try 'serai ${at.entry.name} -help'`);
  // The usual hints are about starting an agent on this machine.
  const isRemote = !platform.runsAgents && connectionProblem(error) === 'refused';
  if (isRemote && !at.hasAddress) ui.error(remoteClusterHint);
  const ofSavedToken =
    at.command.usesApi && at.flags && isUnknownToken(error)
      ? (await import('./connection/unknown-token.ts')).savedTokenHint(at.flags, env)
      : undefined;
  const advice = ofSavedToken ?? hint;
  if (!isRemote && advice !== '') ui.error(advice);
  return at.command.errorExitCode ?? exitCode.error;
}

/** Returns a hint if one of the command's flags follows its arguments, where it is parsed as an argument. */
function lateFlag(command: Command, args: readonly string[]): string {
  if (command.flagsAnywhere) return '';
  const specs = specsOf(command);
  const late = args.find((arg) => Object.hasOwn(specs, /^--?([^-=][^=]*)/.exec(arg)?.[1] ?? ''));
  return late === undefined
    ? ''
    : `Flags come before arguments: ${late} was found after ${JSON.stringify(args[0])}.`;
}
