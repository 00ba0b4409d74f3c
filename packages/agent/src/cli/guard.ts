// SPDX-License-Identifier: MPL-2.0
// The guard for destructive changes: it shows the loss, and asks the person who typed the command. A script goes on.

import { ApiError, type ChangeImpact, type Impact, type ProposedChange, routes } from '@serai/api';
import { AppError } from '#base';
import type { Command, CommandContext } from './command.ts';
import type { Api } from './connection/api.ts';
import type { Loss } from './destructive-commands.ts';
import type { FlagSpecs } from './flags.ts';

/** The flag of commands that have the guard. */
export const guardFlags = {
  yes: {
    kind: 'bool',
    help: 'Do not ask before a change that destroys something or lifts a restriction.',
  },
} as const satisfies FlagSpecs;

/** What the guard needs of a command. */
export interface Guarded extends Pick<CommandContext, 'ui' | 'ask'> {
  readonly api: Api;
  readonly flags: { bool(name: 'yes'): boolean };
}

/** Prints a loss to standard error, and asks a person unless `isConfirmed`. @throws Error if the answer is no */
export async function confirmLoss(
  { ui, ask }: Pick<CommandContext, 'ui' | 'ask'>,
  lines: readonly string[],
  isConfirmed: boolean,
): Promise<void> {
  if (lines.length === 0) return;
  const warning = lines.join('\n');
  ui.warn(warning);
  if (ask && !isConfirmed && !/^y(es)?$/i.test((await ask('Continue? [y/N] ', warning)).trim()))
    throw new Error('Canceled: nothing was changed');
}

/**
 * Guards a loss or weakening that the command line doesn't name: a person is asked, and a script is refused unless
 * `isAccepted`. `flag` is the flag that accepts it. @throws Error without consent
 */
export async function confirmUnnamedLoss(
  context: Pick<CommandContext, 'ui' | 'ask'>,
  lines: readonly string[],
  isAccepted: boolean,
  flag = '-yes',
): Promise<void> {
  await confirmLoss(context, lines, isAccepted);
  if (lines.length > 0 && !isAccepted && !context.ask)
    throw new Error(`Nothing was changed. To accept this, pass ${flag}.`);
}

/** The same for a question that Serai 0.4.0 did not ask, and that must not stop what may be a script. */
export const confirmNewLoss = (
  context: Pick<CommandContext, 'ui' | 'ask' | 'mayBeScript'>,
  lines: readonly string[],
  isConfirmed: boolean,
): Promise<void> => confirmLoss(context, lines, isConfirmed || context.mayBeScript === true);

/** Asks a person about a loss that the command line already states. A script prints nothing. */
export async function confirmEvidentLoss(
  context: Pick<CommandContext, 'ui' | 'ask' | 'mayBeScript'>,
  line: string,
  isConfirmed: boolean,
): Promise<void> {
  if (context.ask && !context.mayBeScript && !isConfirmed) await confirmLoss(context, [line], false);
}

/** Adds `-yes` and the question to a command whose loss is always the same. */
export function withGuard(command: Command, { effect, flag, isEvident }: Loss): Command {
  return {
    ...command,
    flags: { ...command.flags, ...guardFlags },
    run: async (context, flags, args) => {
      const line = `This ${effect}.`;
      if (flag === undefined || flags.bool(flag))
        await (isEvident
          ? confirmEvidentLoss(context, line, flags.bool('yes'))
          : confirmNewLoss(context, [line], flags.bool('yes')));
      return await command.run(context, flags, args);
    },
  };
}

/**
 * Returns a preview of a loss. If that fails, a person is asked whether to go on without it. A script goes on, as it does
 * after any preview, and is warned unless only its token or the servers' release rules the preview out.
 */
export async function previewLoss<T>(
  context: Pick<CommandContext, 'ui' | 'ask'>,
  reading: Promise<T>,
  isConfirmed: boolean,
): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    const { code, message } = AppError.from(error);
    if (code === 'canceled') throw error;
    const line = `Could not determine what this deletes or changes: ${message}`;
    await (error instanceof ApiError && error.status < 500
      ? confirmEvidentLoss(context, line, isConfirmed)
      : confirmNewLoss(context, [line], isConfirmed));
    return undefined;
  }
}

/** Says how many tasks restart because their workload identities are replaced, if any. */
export const restartLines = (count = 0): string[] =>
  count === 0
    ? []
    : [
        `${count} running ${count === 1 ? 'task restarts to get its' : 'tasks restart to get their'} new workload identity. Without change_mode = "restart", the instances of a service take turns.`,
      ];

const section = (title: string, lines: readonly string[] | null | undefined): string[] =>
  lines?.length ? [title, ...lines.map((line) => `  ${line}`)] : [];

/** Lists the ingress routes that stopping a job would close. */
export const closedRouteLines = (impact: Impact | undefined): string[] =>
  section("This closes ingress routes that need the job's middlewares or login:", impact?.ClosedRoutes);

/** Lists the secrets that an off-boarded person could read. */
const exposedLines = ({ Exposed }: ChangeImpact): string[] =>
  section('They could read these, which you have to replace:', Exposed);

/** Formats the impact of a deletion or write. */
export function impactLines(impact: ChangeImpact, { Kind, Spec, Cascade }: ProposedChange): string[] {
  const { Removed, Kept, InUse, Weakened, Restarts } = impact;
  const hint =
    !Cascade && ['namespace', 'policy', 'token', 'user'].includes(Kind)
      ? ' (-cascade removes them, also afterwards)'
      : '';
  const stopped = (InUse ?? []).filter((line) => Cascade && line.startsWith('running '));
  return [
    ...section('This stops:', stopped),
    ...section(
      Cascade ? 'These keep it until you delete them:' : 'Still in use by:',
      (InUse ?? []).filter((line) => !stopped.includes(line)),
    ),
    ...section('This also deletes:', Removed),
    ...section(
      Spec === ''
        ? `These remain${hint}:`
        : `These name a deleted ${Kind} of that name, and will apply to the new one:`,
      Kept,
    ),
    ...section('This lifts restrictions:', Weakened),
    ...(impact.MissingHistory ? [impact.MissingHistory] : []),
    ...exposedLines(impact),
    ...restartLines(Restarts),
  ];
}

function preview(call: Guarded, body: ProposedChange): Promise<ChangeImpact | undefined> {
  const reading = call.api.client.value(routes.overview.changeImpact, { body });
  // A server without previews would ignore the cascade.
  return body.Cascade ? reading : previewLoss(call, reading, call.flags.bool('yes'));
}

/** Guards the deletion of an object, and returns its impact. */
export async function guardDeletion(
  call: Guarded,
  Kind: string,
  Name: string,
  cascade: boolean | 'full-access' = false,
): Promise<ChangeImpact | undefined> {
  const Cascade = cascade !== false;
  const change = { Kind, Name, Cascade, Spec: '', ...(cascade === 'full-access' && { FullAccess: true }) };
  const impact = await preview(call, change);
  // The deletion is about to be rejected.
  const isRejected = !Cascade && Boolean(impact?.InUse?.length);
  if (!impact || isRejected) return impact;
  const lines = impactLines(impact, change);
  const yes = call.flags.bool('yes');
  if (lines.length > 0 || Cascade || Kind === 'user') await confirmLoss(call, lines, yes);
  else
    await confirmEvidentLoss(
      call,
      `This deletes the ${Kind.replace('-', ' ')} ${JSON.stringify(Name)}.`,
      yes,
    );
  return impact;
}

/**
 * Guards the creation or replacement of an object. The servers' preview needs a management token, so `compare` lists the
 * lifted restrictions for a token that may only write the object.
 */
export async function guardWrite(
  call: Guarded,
  Kind: string,
  object: { readonly Name: string },
  compare?: () => Promise<string[]>,
): Promise<void> {
  const yes = call.flags.bool('yes');
  const body = { Kind, Name: object.Name, Cascade: false, Spec: JSON.stringify(object) };
  const reading = call.api.client
    .value(routes.overview.changeImpact, { body })
    .catch(async (error: unknown): Promise<ChangeImpact> => {
      if (!compare || !(error instanceof ApiError) || error.status !== 403) throw error;
      return { Removed: null, Kept: null, InUse: null, Weakened: await compare(), IsNewWarning: true };
    });

  const impact = await previewLoss(call, reading, yes);
  if (impact)
    await (impact.IsNewWarning ? confirmNewLoss : confirmLoss)(call, impactLines(impact, body), yes);
}
