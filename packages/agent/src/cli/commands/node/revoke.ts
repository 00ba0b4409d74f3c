// SPDX-License-Identifier: MPL-2.0

import { routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findNodeByName } from '../../connection/find.ts';
import { attempting } from '../../failure.ts';
import { confirmEvidentLoss, guardFlags } from '../../guard.ts';

/** The `serai node revoke` command. */
export const command = defineCommand({
  usage: 'node revoke [options] <node>',
  help: `
Revokes a node that is no longer trusted, by name or ID. All servers reject its certificates and close its connections
within seconds, it can neither renew nor rejoin, and its allocations are rescheduled. Tasks still running on the machine
can no longer be controlled, so power it off. To readmit the machine, run "serai reset" on it and join with a new token.

-stolen also replaces the keys that the machine held, revokes its Vault tokens with your VAULT_ADDR and VAULT_TOKEN, and lists
the secrets that it could read. It takes a client or a server, by name or ID. The servers finish the lockout even if the
command is interrupted. Run it again to resume after a failure, or to see the secrets again.`,
  flags: {
    stolen: {
      kind: 'bool',
      help: 'Also replace everything that the machine held. It shows the steps first.',
    },
    ...guardFlags,
    reason: { kind: 'text', hint: 'text', help: 'Reason for the revocation, stored with the certificates.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the node');
    if (flags.bool('stolen')) {
      await (await import('./stolen.ts')).revokeStolen(context, flags, args[0] ?? '');
      return 0;
    }
    const api = connect(context, flags);
    const node = await findNodeByName(api, args[0] ?? '');
    await confirmEvidentLoss(
      context,
      `This revokes node ${node.Name} for good, and reschedules its allocations.`,
      flags.bool('yes'),
    );
    await attempting(
      'Error revoking the node',
      api.client.value(routes.pki.revoke, {
        body: { Serial: '', NodeID: node.ID, Holder: '', Reason: flags.text('reason') },
      }),
    );
    context.ui.output(
      `Node ${node.ID} (${node.Name}) is revoked: its certificates are rejected, and its allocations are rescheduled.`,
    );
    context.ui.warn(
      `Its Vault tokens, keys and secrets still work. If it was compromised: serai node revoke -stolen ${node.ID}`,
    );
    return 0;
  },
});
