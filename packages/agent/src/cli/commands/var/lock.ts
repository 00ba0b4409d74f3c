// SPDX-License-Identifier: MPL-2.0

import { ApiError, parseDuration, routes, type Variable } from '@serai/api';
import { type Timer, UsageError } from '#base';
import { type CommandContext, defineCommand, type FlagsOf } from '../../command.ts';
import { type Api, connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import type { Flags } from '../../flags.ts';
import { type HeldLock, runLocked } from '../../run-locked.ts';
import { variableFromArgs } from './arguments.ts';

/** Number of renewals per lock TTL. */
const renewFraction = 3;
const nsPerMs = 1e6;

/** The `serai var lock` command. */
export const command = defineCommand({
  usage: 'var lock [options] <path | @file> <command> [arguments …]',
  help: `
Runs a command while holding the lock on a variable, so that only one such command runs at a time. It waits for the
lock, renews it while the command runs, and then releases it. If the lock is lost, or cannot be renewed within its
TTL, the command and, on Linux, its child processes receive SIGTERM, and are waited for. Exits with the command's exit
code, or with 128 if a signal ended it.`,
  flags: {
    ttl: {
      kind: 'text',
      default: '15s',
      hint: 'duration',
      help: 'Time after which the lock expires if it is not renewed.',
    },
    delay: {
      kind: 'text',
      default: '15s',
      hint: 'duration',
      help: 'Time during which an expired lock cannot be acquired.',
    },
    'max-retry': {
      kind: 'int',
      default: 0,
      help: 'Maximum number of attempts to acquire the lock. 0 means unlimited.',
    },
    'early-return': { kind: 'bool', help: 'Exit with 0, without running the command, if the lock is held.' },
    backoff: {
      kind: 'text',
      default: '2s',
      hint: 'duration',
      help: 'Time between attempts to acquire the lock.',
    },
    shell: { kind: 'bool', default: true, help: 'Run the command in a shell if it is a single argument.' },
    verbose: { kind: 'bool', help: 'Print progress messages.' },
  },
  usesApi: true,
  run: async (context, flags, args): Promise<number> => {
    const [target, ...program] = args;
    if (target === undefined || program.length === 0)
      throw new UsageError('specify the path of a variable and a command to run');
    const TTL = durationOf(flags, 'ttl');
    const LockDelay = durationOf(flags, 'delay');
    const arg = await variableFromArgs(context, [target], '');
    // Loaded now, because an upgrade may remove the module's file while the command runs.
    const processes = await import('#supervisor');
    const api = connect(context, flags);
    const lockRequest = { ...arg, Lock: { ID: '', TTL, LockDelay } };
    const id = await acquire(context, flags, { api, lockRequest });
    if (id === undefined) return 0;
    const held = holdVariableLock(context, api, {
      ...lockRequest,
      Items: null,
      Lock: { ID: id, TTL, LockDelay },
    });
    try {
      const shell = flags.bool('shell');
      const exit = await runLocked(context, held, { argv: program, shell, stdio: 'inherit', processes });
      if ('error' in exit) throw new Error(`cannot run the command: ${exit.error.message}`);
      return 'code' in exit ? exit.code : 128;
    } finally {
      await held.release();
    }
  },
});

function durationOf<Name extends string>(flags: Flags<Name>, name: Name): number {
  const value = parseDuration(flags.text(name));
  if (value === undefined || value < 0) throw new UsageError(`-${name} takes a duration, like 30s`);
  return value;
}

/** Returns the lock's ID, or undefined if `-early-return` gave up. */
async function acquire(
  { clock, signal, ui }: CommandContext,
  flags: FlagsOf<typeof command>,
  of: { readonly api: Api; readonly lockRequest: Variable },
): Promise<string | undefined> {
  const retryMs = durationOf(flags, 'backoff') / nsPerMs;
  const most = flags.int('max-retry');
  for (let attempt = 1; ; attempt++) {
    try {
      const reply = await of.api.client.value(routes.variables.put, {
        params: { path: of.lockRequest.Path },
        query: { 'lock-acquire': true },
        body: of.lockRequest,
        signal,
      });
      return reply.Lock?.ID ?? '';
    } catch (error) {
      if (!(error instanceof ApiError) || error.status !== 409)
        return await attempting('Error acquiring the lock', Promise.reject(error));
      if (flags.bool('early-return')) {
        ui.error('The lock is held by another process: the command was not run');
        return undefined;
      }
      if (most > 0 && attempt >= most)
        throw new Error(`the lock on ${JSON.stringify(of.lockRequest.Path)} is held by another process`);
      if (flags.bool('verbose')) ui.error('The lock is held by another process: waiting');
      await clock.sleep(retryMs, signal);
    }
  }
}

/** Renews an acquired lock until it is released or lost. */
export function holdVariableLock(
  { clock, ui }: CommandContext,
  { client }: Pick<Api, 'client'>,
  body: Variable,
): HeldLock {
  const lost = new AbortController();
  const released = new AbortController();
  const signal = AbortSignal.any([lost.signal, released.signal]);
  const lose = (reason: string): void => lost.abort(`${reason}: terminating the command`);
  const input = { params: { path: body.Path }, body };
  const ttlMs = (body.Lock?.TTL ?? 0) / nsPerMs;
  // Without a renewal, the servers may give the lock to another caller.
  const expireAt = (atMs: number): Timer =>
    clock.after(atMs - clock.monotonicMs(), () => lose('The lock could not be renewed in time'));
  let expiry = expireAt(clock.monotonicMs() + ttlMs);
  const renewing = (async () => {
    for (;;) {
      await clock.sleep(ttlMs / renewFraction, signal);
      const sentMs = clock.monotonicMs();
      try {
        await client.value(routes.variables.put, { ...input, query: { 'lock-renew': true }, signal });
        expiry.cancel();
        expiry = expireAt(sentMs + ttlMs);
      } catch (error) {
        if (error instanceof ApiError && error.status < 500) return lose('The lock was lost');
      }
    }
  })()
    .catch(() => {})
    .finally(() => expiry.cancel());
  const release = async (): Promise<void> => {
    released.abort();
    await renewing;
    await client
      .value(routes.variables.put, { ...input, query: { 'lock-release': true } })
      .catch(() => ui.error('The lock could not be released: it will expire'));
  };
  return { lost: lost.signal, release };
}
