// SPDX-License-Identifier: MPL-2.0
// The guard for losses and weakenings. A person who typed the command is asked. A script goes on if the command line names
// the loss, and is otherwise refused unless a flag accepts it.

import {
  ApiError,
  type ChangeImpact,
  hasApiReason,
  type Impact,
  needsConsent,
  type ProposedChange,
  routes,
  unlessStatus,
} from '@serai/api';
import { AppError } from '#base';
import type { Command, CommandContext } from './command.ts';
import type { Api } from './connection/api.ts';
import type { Loss } from './destructive-commands.ts';
import type { FlagSpecs } from './flags.ts';

/** The flag of commands that have the guard. */
export const guardFlags = {
  yes: {
    kind: 'bool',
    help: 'Accept what this destroys or which restrictions it lifts, without being asked.',
  },
} as const satisfies FlagSpecs;

type Asking = Pick<CommandContext, 'ui' | 'ask'>;

/** What the guard needs of a command. */
export interface Guarded extends Asking {
  readonly api: Api;
  readonly flags: { bool(name: 'yes'): boolean };
}

/**
 * Warns of a destructive effect that the command explicitly requests. Unless `isAccepted`, a person must confirm it.
 * A script (no `ask`) continues. @throws Error if the answer is no
 */
export async function confirmNamedLoss(
  { ui, ask }: Asking,
  lines: readonly string[],
  isAccepted: boolean,
): Promise<void> {
  if (lines.length === 0) return;
  const warning = lines.join('\n');
  ui.warn(warning);
  if (ask && !isAccepted && !/^y(es)?$/i.test((await ask('Continue? [y/N] ', warning)).trim()))
    throw new Error('Canceled: nothing was changed');
}

/** Guards a named loss whose description adds nothing to the command line, so that it is printed only with the question. */
export async function confirmEvidentLoss(context: Asking, line: string, isAccepted: boolean): Promise<void> {
  if (context.ask && !isAccepted) await confirmNamedLoss(context, [line], false);
}

/**
 * Warns of a destructive or security-weakening side effect that the command doesn't explicitly request. Unless `isAccepted`,
 * a person must confirm it, and a script (no `ask`) fails with a hint to pass `flag`. @throws Error without consent
 */
export async function confirmUnnamedLoss(
  context: Asking,
  lines: readonly string[],
  isAccepted: boolean,
  flag = '-yes',
): Promise<void> {
  await confirmNamedLoss(context, lines, isAccepted);
  if (lines.length > 0 && !isAccepted && !context.ask)
    throw new Error(`Nothing was changed. To accept this, pass ${flag}.`);
}

/** Adds `-yes` and the question to a command that names its loss, which is always the same. */
export function withGuard(command: Command, { effect, flag, isEvident }: Loss): Command {
  return {
    ...command,
    flags: { ...command.flags, ...guardFlags },
    run: async (context, flags, args) => {
      const line = `This ${effect}.`;
      if (flag === undefined || flags.bool(flag))
        await (isEvident
          ? confirmEvidentLoss(context, line, flags.bool('yes'))
          : confirmNamedLoss(context, [line], flags.bool('yes')));
      return await command.run(context, flags, args);
    },
  };
}

/** Returns a preview of a loss. One that fails may hide an unnamed loss, and is guarded like one. */
export async function previewLoss<T>(
  context: Asking,
  reading: Promise<T>,
  isAccepted: boolean,
): Promise<T | undefined> {
  try {
    return await reading;
  } catch (error) {
    const { code, message } = AppError.from(error);
    // Without a response, the change itself would fail, and the connection's error has the better advice.
    if (code === 'canceled' || (!(error instanceof ApiError) && !isAccepted)) throw error;
    const line = `Could not determine what this deletes or changes: ${message}`;
    await confirmUnnamedLoss(context, [line], isAccepted);
    return undefined;
  }
}

/** Sends a request that the servers reject for a destructive side effect, and resends it unchecked once the user accepts. */
export async function sendGuarded<T>(
  context: Asking,
  send: (isGuarded: boolean) => Promise<T>,
  isAccepted: boolean,
): Promise<T> {
  try {
    return await send(true);
  } catch (error) {
    if (!(error instanceof ApiError && hasApiReason(error, 'unnamed-loss'))) throw error;
    await confirmUnnamedLoss(context, [error.text], isAccepted);
    return await send(false);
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
    !Cascade && ['token', 'user'].includes(Kind) ? ' (-cascade removes them, also afterwards)' : '';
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
    ...section('This cuts off connections:', impact.CutOff),
    ...(impact.MissingHistory ? [impact.MissingHistory] : []),
    ...exposedLines(impact),
    ...restartLines(Restarts),
  ];
}

function preview(call: Guarded, body: ProposedChange): Promise<ChangeImpact | undefined> {
  const reading = call.api.client.value(routes.overview.changeImpact, { body });
  // A cascade needs its preview. A token that may not preview a change can't lose anything unnamed by it.
  return body.Cascade ? reading : previewLoss(call, unlessStatus([403], reading), call.flags.bool('yes'));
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
  if (!Cascade && impact?.InUse?.length) return impact;

  const lines = impact ? impactLines(impact, change) : [];
  const yes = call.flags.bool('yes');
  if (impact && needsConsent(impact, change)) await confirmUnnamedLoss(call, lines, yes);
  else if (lines.length > 0 || Cascade || Kind === 'user') await confirmNamedLoss(call, lines, yes);
  else
    await confirmEvidentLoss(
      call,
      `This deletes the ${Kind.replace('-', ' ')} ${JSON.stringify(Name)}.`,
      yes,
    );
  return impact;
}

/** Guards the creation or replacement of an object. `isNamed` says that flags name the restrictions that it lifts. */
export async function guardWrite(
  call: Guarded,
  Kind: string,
  object: { readonly Name: string },
  isNamed = false,
): Promise<void> {
  const change = { Kind, Name: object.Name, Cascade: false, Spec: JSON.stringify(object) };
  const impact = await preview(call, change);
  if (!impact) return;
  const isUnnamed = needsConsent(isNamed ? { ...impact, Weakened: null } : impact, change);
  const confirm = isUnnamed ? confirmUnnamedLoss : confirmNamedLoss;
  await confirm(call, impactLines(impact, change), call.flags.bool('yes'));
}
