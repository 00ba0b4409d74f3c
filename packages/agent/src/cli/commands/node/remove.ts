// SPDX-License-Identifier: MPL-2.0

import { ApiError, hasApiReason, routes } from '@serai/api';
import { retry } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting, CommandFailure, describeFailure } from '../../failure.ts';
import { confirmNamedLoss, guardFlags } from '../../guard.ts';

/**
 * Timeout in milliseconds for the servers to elect a leader during a removal. With one server gone, a stall of either of
 * the others ends the leader's term.
 */
const electionTimeoutMs = 60_000;

/** The `serai node remove` command. */
export const command = defineCommand({
  usage: 'node remove [options] <machine>',
  help: `
Removes a machine that is gone for good, by its name or by a prefix of its node ID or server ID. Its node is deleted,
its allocations are rescheduled, its server leaves the cluster, and its certificates are revoked. Its dynamic host
volumes stay registered, so their jobs wait until the machine joins again or you delete the volumes. The command shows
these effects first, and needs a management token.

A running machine is never removed, so a name also works after a replacement has taken it. "serai machine
remove" also retires a running machine, and deletes its keys.`,
  flags: guardFlags,
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the machine');
    const { client } = connect(context, flags);
    const whileElecting = {
      everyMs: 1_000,
      forMs: electionTimeoutMs,
      when: (error: unknown) => hasApiReason(error, 'no-leader'),
      onWait: (waits: number) => waits === 0 && context.ui.warn('Waiting for the servers to elect a leader'),
    };
    const call = (Machine: string, DryRun: boolean) =>
      attempting(
        'Error removing the machine',
        retry(context, whileElecting, () =>
          client.value(routes.nodes.removeMachine, { body: { Machine, DryRun } }),
        ),
      );
    const { ID, Name, Effects } = await call(args[0] ?? '', true);
    const effects = (Effects ?? []).map((effect) => `  ${effect}`);
    await confirmNamedLoss(context, [`Removing ${Name} (${ID}):`, ...effects], flags.bool('yes'));
    await call(ID, false).catch((error: unknown) => {
      const cause = error instanceof CommandFailure ? error.cause : undefined;
      if (!(cause instanceof ApiError) || cause.status < 500) throw error;
      const advice = 'The removal may be incomplete: run this command again.';
      throw new Error(`${describeFailure(error).message}\n${advice}`);
    });
    context.ui.output(`Machine ${Name} is removed.`);
    return 0;
  },
});
