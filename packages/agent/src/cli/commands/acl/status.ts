// SPDX-License-Identifier: MPL-2.0

import { type ACLTokenResponse, hasApiReason, routes, unlessStatus } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { type Api, connect } from '../../connection/api.ts';
import { formatUntil } from '../../output/format.ts';
import { formatKeyValue } from '../../output/ui.ts';

/** The `serai acl status` command. */
export const command = defineCommand({
  usage: 'acl status [options]',
  help: `
Shows whether ACLs are enabled and describes the current token: its expiry, policies and roles. With a management
token, it also counts the cluster's tokens, policies and roles.`,
  flags: {},
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const api = connect(context, flags);
    const policies = await policiesOrOff(api);
    if (!policies) {
      context.ui.output(
        formatKeyValue([['ACLs', 'disabled: anyone who can reach an agent has full access']]),
      );
      return 0;
    }
    const token = await unlessStatus([404], api.client.value(routes.aclTokens.self, {}));
    const rows: (readonly [string, string])[] = [['ACLs', 'enabled']];
    if (!token) {
      const anonymous =
        policies.length === 0 ? 'have no permissions' : 'have the permissions of the "anonymous" policy';
      rows.push(['Token', `none: you are anonymous and ${anonymous}`]);
    } else {
      const nowMs = context.clock.nowMs();
      const { ExpirationTime: expires } = token;
      rows.push(
        ['Token', `${token.Name || '<no name>'} (${token.AccessorID})`],
        ['Type', token.Type],
        ['Expires', expires === null ? 'never' : formatUntil(Date.parse(expires), nowMs)],
        ...(await holdings(api, token, policies)),
      );
    }
    context.ui.output(formatKeyValue(rows));
    return 0;
  },
});

/** Lists the policies visible to the token. Returns undefined if ACLs are disabled. */
async function policiesOrOff(api: Api): Promise<readonly { readonly Name: string }[] | undefined> {
  try {
    return (await api.client.value(routes.aclPolicies.list, {})) ?? [];
  } catch (error) {
    if (hasApiReason(error, 'acl-disabled')) return undefined;
    throw error;
  }
}

async function holdings(
  { client }: Api,
  token: ACLTokenResponse,
  policies: readonly { readonly Name: string }[],
): Promise<(readonly [string, string])[]> {
  const roles = (await client.value(routes.aclRoles.list, {})) ?? [];
  if (token.Type !== 'management') {
    return [
      ['Policies', policies.map(({ Name }) => Name).join(',')],
      ['Roles', roles.map(({ Name }) => Name).join(',')],
    ];
  }
  const tokens = (await client.value(routes.aclTokens.list, {})) ?? [];
  const management = tokens.filter(({ Type }) => Type === 'management').length;
  return [
    ['Tokens', `${tokens.length} (${management} management)`],
    ['Policies', String(policies.length)],
    ['Roles', String(roles.length)],
  ];
}
