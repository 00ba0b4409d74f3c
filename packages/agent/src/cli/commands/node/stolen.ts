// SPDX-License-Identifier: MPL-2.0
// `serai node revoke -stolen`: starts the lockout of a machine, and follows it.

import { ApiError, type Operation, routes } from '@serai/api';
import { retry } from '#base';
import type { ApiFlag } from '../../api-flags.ts';
import type { CommandContext } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { renewContext } from '../../connection/renewal.ts';
import { apiSettings } from '../../connection/settings.ts';
import type { Flags } from '../../flags.ts';
import { confirmNamedLoss, restartLines } from '../../guard.ts';
import { followLockout, takeVaultStep } from '../../operations/lockout.ts';

/** How a request is repeated during a leader change. */
const outage = {
  everyMs: 2_000,
  forMs: 10_000,
  when: (error: unknown) => !(error instanceof ApiError) || error.status >= 500,
};

/** Locks out a stolen machine, or resumes that. @throws Error if a step fails */
export async function revokeStolen(
  context: CommandContext,
  flags: Flags<ApiFlag | 'reason' | 'yes'>,
  input: string,
): Promise<void> {
  const { ui } = context;
  const call = (Machine: string, Advance: boolean) =>
    connect(context, flags).client.value(routes.pki.revokeStolen, {
      body: { Machine, Advance, Reason: flags.text('reason') },
    });
  let status = await call(input, false);
  const plan = (status.Pending ?? []).map((step) => `  ${step}`);
  const restarts = restartLines(status.Restarts);
  const why = status.MissingHistory ? [status.MissingHistory] : [];
  if (status.Holder.startsWith('server/') && apiSettings(flags, context.env).saved)
    why.push(
      'If you interrupt this command, run it again: otherwise this CLI context misses the new CA too, and needs a new invitation.',
    );
  await confirmNamedLoss(
    context,
    plan.length > 0 ? [`To lock out ${status.Name} (${status.Holder}):`, ...plan, ...restarts, ...why] : [],
    flags.bool('yes'),
  );
  const unprinted = [...(status.Pending ?? [])];
  // The last step of a server drops the root of this context's certificate.
  const renew = async (): Promise<void> => {
    const { saved } = apiSettings(flags, context.env);
    if (saved && status.Holder.startsWith('server/')) await renewContext(saved, context);
  };
  if (unprinted.length === 1) await renew();
  const announce = async (pending: readonly string[]): Promise<void> => {
    while (unprinted[0] !== undefined && pending.indexOf(unprinted[0]) < 1) {
      ui.output(`==> ${unprinted.shift()}`);
      if (unprinted.length === 0) await renew();
    }
  };
  const onState = ({ Steps, Position }: Operation) =>
    announce((Steps ?? []).slice(Position).map(({ Description }) => Description));
  status = await retry(context, outage, () => call(status.Holder, true));
  // Only now is the lockout stored, so that whoever sees a step may close the terminal.
  await announce(status.Pending ?? []);
  if (status.OperationID) {
    await followLockout(context, connect(context, flags), { id: status.OperationID, onState });
    status = await retry(context, outage, () => call(status.Holder, false));
  }
  if (status.Pending?.length)
    throw new Error(`Still waiting for ${status.Waiting}. Run this command again to resume.`);
  for (const line of restarts) ui.output(line);
  const remaining = (status.Remaining ?? []).map((line) => `  ${line}`);
  if (remaining.length > 0) ui.output(['Replace or do these yourself:', ...remaining].join('\n'));
  const jobs = status.VaultJobs ?? [];
  const mounts = status.VaultMounts ?? [];
  const matches = (namespace: string, jobId: string): boolean =>
    jobId === '' || jobs.includes('*') || jobs.includes(`${namespace}/${jobId}`);
  await takeVaultStep(context, connect(context, flags), {
    mounts,
    matches,
    address: status.VaultAddress,
    operationId: status.OperationID,
    recheck: () => call(status.Holder, true),
  });
  ui.output(`${status.Name} is locked out.`);
}
