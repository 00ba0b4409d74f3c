// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { defineCommand, incompleteExitCode } from '../../command.ts';
import { connect } from '../../connection/api.ts';
import { confirmNamedLoss } from '../../guard.ts';
import { followOperation, outcomeOf } from '../../operations/follow.ts';
import { shortId } from '../../output/format.ts';
import { explainRefusal } from './cluster.ts';

/** The `serai machine reboot` command. */
export const command = defineCommand({
  usage: 'machine reboot [options] [<name>...]',
  help: `
Reboots the named machines, or all that are up, one at a time and with the leader last. It first says which services
will be down, and asks on a terminal. Each machine is drained, and the next begins once it and its services are back.
Services with data on the machine stay there. If a machine stays away, no other is rebooted.
Without names, it exits with 2 if it has left out a machine, such as one that is down.

The servers do the work, so it continues if this command ends. It needs a management token, and agents that run as root
in the systemd unit serai.service.`,
  flags: {
    'if-needed': { kind: 'bool', help: 'Reboot only the machines that await a reboot.' },
    'dry-run': { kind: 'bool', help: 'Show the order and what would be down, and reboot nothing.' },
    yes: { kind: 'bool', help: 'Do not ask before rebooting.' },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, names) => {
    const { ui } = context;
    const api = connect(context, flags);
    const request = (Machines: readonly string[], DryRun: boolean) => {
      const body = { Machines, All: Machines.length === 0, IfNeeded: flags.bool('if-needed'), DryRun };
      return api.client.value(routes.machine.reboot, { body }).catch(explainRefusal);
    };

    const plan = await request(names, true);
    const machines = plan.Machines ?? [];
    const warnings = plan.Warnings ?? [];
    const order = `This reboots ${machines.map(({ Name }) => Name).join(', then ')}`;
    const code = plan.LeftOut?.length && !flags.bool('dry-run') ? incompleteExitCode : 0;
    const nothingToDo = plan.LeftOut?.length ? 'No machine is rebooted' : 'No machine needs a reboot';
    if (machines.length === 0 || flags.bool('dry-run')) {
      ui.output([machines.length === 0 ? nothingToDo : order, ...warnings].join('\n'));
      return code;
    }
    await confirmNamedLoss(context, [order, ...warnings], flags.bool('yes'));

    const { Operation: operation, Warnings } = await request(
      machines.map(({ ID }) => ID),
      false,
    );
    for (const line of Warnings ?? []) if (!warnings.includes(line)) ui.warn(line);
    if (!operation) {
      ui.output(nothingToDo);
      return code;
    }

    ui.output(
      `==> Started. If this command ends early, run "serai operation follow ${shortId(operation.ID)}"`,
    );
    const ended = await followOperation(context, api, { operation });
    if (ended.Status !== 'succeeded') throw new Error(outcomeOf(ended));
    ui.output(outcomeOf(ended));
    return code;
  },
});
