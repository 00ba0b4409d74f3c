// SPDX-License-Identifier: MPL-2.0

import { contextJoinCommand, ensureRolePolicy, invitationAddress, namespaceRoles, routes } from '@serai/api';
import { AppError, UsageError } from '#base';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { isLoopbackUrl } from '../../connection/local-endpoint.ts';
import { apiSettings } from '../../connection/settings.ts';
import type { SavedContext } from '../../context/saved-context.ts';
import { attempting } from '../../failure.ts';
import { formatUntil } from '../../output/format.ts';

/** The `serai context invite` command. */
export const command = defineCommand({
  usage: 'context invite [options] <name>',
  help: `
Creates an invitation with which a user or machine gets its own CLI context: a certificate, and an ACL token with the
given policies and roles. It prints the "serai context join" command to run there. The name identifies the context in
the audit log, "serai acl token list" and "serai cert list".

-viewer and -deployer grant a ready-made role for a namespace, which becomes the context's default. The role is the
ACL policy serai-<role>-<namespace>, created on first use. If a different policy has that name, the command fails.

An invitation is a join token. It works once and expires. Until then, "serai join-token list" shows it and "serai
join-token delete" withdraws it. To end a context's access later, delete its ACL token.`,
  flags: {
    viewer: {
      kind: 'list',
      hint: 'namespace',
      help: 'Allow seeing its jobs and apps, without variables, logs or files.',
    },
    deployer: {
      kind: 'list',
      hint: 'namespace',
      help: 'Allow running its jobs and apps, with their variables, logs and volumes.',
    },
    policy: { kind: 'list', hint: 'name', help: 'ACL policy of the new token.' },
    role: { kind: 'list', hint: 'name', help: 'ACL role of the new token.' },
    management: { kind: 'bool', help: 'Give the context a management token, which can do everything.' },
    'rotate-token': {
      kind: 'bool',
      help: "Replace the token's secret whenever the context renews its certificate. Copies of the context stop working.",
    },
    ttl: { kind: 'duration', default: '15m', help: 'How long the invitation can be used, at most 24h.' },
    'token-ttl': {
      kind: 'duration',
      default: '0s',
      help: 'Lifetime of the ACL token. 0s means that it does not expire.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the name of the user or machine');
    if (flags.has('namespace'))
      throw new UsageError('-namespace limits nothing here: name the namespace in -viewer or -deployer');
    const Policies = [...flags.list('policy')];
    const Roles = flags.list('role');
    const Management = flags.bool('management');
    const readyMade = namespaceRoles.flatMap((role) =>
      flags.list(role).map((namespace) => ({ role, namespace })),
    );
    if (Management === readyMade.length + Policies.length + Roles.length > 0)
      throw new UsageError(
        'choose what the context may do: either -viewer, -deployer, -policy and -role, or -management',
      );
    const api = connect(context, flags);
    const { client } = api;
    for (const { role, namespace } of readyMade) {
      const outcome = await attempting(
        `Error creating the ${role} role`,
        ensureRolePolicy(client, role, namespace),
      );
      if ('problem' in outcome) throw new AppError('invalid', outcome.problem);
      Policies.push(outcome.policy);
    }
    const Grant = {
      Name: args[0] ?? '',
      Management,
      Policies,
      Roles,
      TokenTTL: flags.durationMs('token-ttl') * 1e6,
      ...(flags.bool('rotate-token') && { RotateToken: true }),
    };
    const body = {
      Role: 'cli',
      Grant,
      NodePool: '',
      NodeName: '',
      TTL: flags.durationMs('ttl') * 1e6,
      Uses: 1,
    };
    const server = await serverForInvitation(api, apiSettings(flags, context.env).saved);
    const { Token, Stub, Warnings } = await attempting(
      'Error creating the invitation',
      client.value(routes.pki.createJoinToken, { body }),
    );
    const namespace = flags.list('deployer')[0] ?? flags.list('viewer')[0];
    const expires = formatUntil(Date.parse(Stub?.Expires ?? ''), context.clock.nowMs());
    for (const warning of Warnings ?? []) context.ui.warn(`==> WARNING: ${warning}`);
    context.ui.warn(`Invitation ${Stub?.ID} works once and expires ${expires}. On the other machine, run:`);
    // Only the command goes to standard output, for scripts.
    context.ui.output(contextJoinCommand(Token, server, { region: Stub?.Region, namespace }));
    return 0;
  },
});

/** Returns a server address for an invitation. Prefers this CLI's own join address, which may be a DNS name no server knows. */
async function serverForInvitation(api: Api, saved: SavedContext | undefined): Promise<string> {
  const used = await api.reachableAddress();
  if (saved?.joinAddress && saved.address === used && !isLoopbackUrl(used)) return saved.joinAddress;
  return await invitationAddress(api.client, new URL(used).hostname);
}
