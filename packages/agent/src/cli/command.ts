// SPDX-License-Identifier: MPL-2.0
// The interface of a CLI command. Each is defined under commands/ or consul/, and has a row in command-list.ts.

import type { ApiTransport } from '@serai/api';
import type { Clock, Platform } from '#base';
import type { ApiFlag } from './api-flags.ts';
import type { FlagName, FlagSpecs, Flags } from './flags.ts';
import type { LocalTerminal, Ui } from './terminal.ts';

/** The exit code of a command whose change is stored or partly done, but not in effect. */
export const incompleteExitCode = 2;

/** The process environment that a command runs in: terminal, clock, input and signals. Tests pass their own. */
export interface CommandContext {
  readonly ui: Ui;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly clock: Clock;
  /** Aborts on SIGINT or SIGTERM, for commands that follow something. */
  readonly signal: AbortSignal;
  /** Reads a file, or standard input for `-`, as UTF-8. Throws if it exceeds `maxBytes` or is not valid UTF-8. */
  readonly readInput: (path: string, maxBytes?: number) => Promise<string>;
  /** Reads a file, or standard input for `-`, as bytes. Throws if it exceeds `maxBytes`. */
  readonly readBytes: (path: string, maxBytes?: number) => Promise<Uint8Array>;
  /** Whether standard input is a pipe or a file. */
  readonly stdinIsPiped: boolean;
  /** Asks the person who typed the command. Undefined in a script, also one that runs on a terminal. */
  readonly ask?: ((question: string, warning?: string) => Promise<string>) | undefined;
  /** Prompts on any terminal, for input that the command line calls for, as `-batch-wait=ask` does. */
  readonly prompt?: ((question: string) => Promise<string>) | undefined;
  /** Absolute path of the `serai` executable, for shell completion. */
  readonly program?: string | undefined;
  /** In a Compose command: the flags that have selected its project, as shell words. */
  readonly composeFlags?: readonly string[];
  /** Replaces the process's terminal, for tests. */
  readonly terminal?: LocalTerminal;
  /** Replaces the operating system in the choice of the commands that can run, for tests. */
  readonly platform?: Platform;
  /** Replaces the HTTP connection to the agent, for tests. */
  readonly transport?: ApiTransport;
}

/** A CLI command: its help, its flags and its implementation, which can read the flags in `Name`. */
export interface Command<Name extends string = string> {
  /** First line of the help text, after "Usage: serai". */
  readonly usage: string;
  /** Description for `-help`. Paragraphs are separated by an empty line and rewrapped unless indented. */
  readonly help: string;
  readonly flags: FlagSpecs;
  /** Adds -address, -region, -namespace, -token and the TLS flags. */
  readonly usesApi: boolean;
  /** Flags may follow arguments. */
  readonly flagsAnywhere?: boolean;
  /**
   * Rejects an argument that looks like a flag, unless the arguments follow `--`. Set it if the command changes state and
   * takes any number of arguments: it would otherwise act without a misplaced flag, for example in the wrong namespace.
   */
  readonly rejectsLateFlags?: boolean;
  /**
   * Whether it exits with 0 as soon as its output is closed, as by `| head`. Set it only if it prints a stream that may
   * never end. All other commands finish their work, and return their own exit code.
   */
  readonly endsWithReader?: boolean;
  /** Exit code for an error that is thrown, including an invalid flag. Default: 1. */
  readonly errorExitCode?: number;
  /** Returns the exit code. */
  readonly run: (context: CommandContext, flags: Flags<Name>, args: readonly string[]) => Promise<number>;
}

type Definition<Specs, UsesApi> = Command<FlagName<Specs> | (UsesApi extends true ? ApiFlag : never)> & {
  readonly flags: Specs;
  readonly usesApi: UsesApi;
};

/** Defines a command. Reading a flag that it does not declare is a type error. */
export const defineCommand = <Specs extends FlagSpecs, UsesApi extends boolean>(
  command: Definition<Specs, UsesApi>,
): Definition<Specs, UsesApi> => command;

/**
 * All flags of a command, for its helper functions: `FlagsOf<typeof command>`. The command's `run` must then declare
 * its return type, or the command's type would depend on itself.
 */
export type FlagsOf<Of extends Pick<Command, 'run'>> = Parameters<Of['run']>[1];

/** Returns a command's name, such as `job run`: the words of its usage line before the first flag or argument. */
export const commandName = ({ usage }: Pick<Command, 'usage'>): string => usage.replace(/ [^a-z].*/, '');
