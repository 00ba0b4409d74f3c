// SPDX-License-Identifier: MPL-2.0

import {
  type EgressGrant,
  egressOf,
  formatEgressGrant,
  type NamespaceEgress,
  parseEgressGrant,
  routes,
} from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { attempting } from '../../failure.ts';
import { formatKeyValue } from '../../output/ui.ts';

/** Formats a namespace's outbound rules. */
export const egressText = ({ Internet, Allow, ConfinedOnly }: NamespaceEgress): string =>
  formatKeyValue([
    ['Applies To', ConfinedOnly ? 'confined jobs' : 'all jobs'],
    ['Internet', String(Internet !== false)],
    ['Allowed', (Allow ?? []).map(formatEgressGrant).join(' ')],
  ]);

function changedGrants(before: readonly EgressGrant[], allow: readonly string[], revoke: readonly string[]) {
  const normal = (text: string): string => formatEgressGrant(parseEgressGrant(text));
  const grants = new Set(before.map(formatEgressGrant));
  for (const text of revoke)
    if (!grants.delete(normal(text)))
      throw new Error(
        `There is no grant "${text}" to revoke. The grants are: ${[...grants].join(' ') || 'none'}`,
      );
  for (const text of allow) grants.add(normal(text));
  return Array.from(grants, parseEgressGrant);
}

/** The `serai namespace egress` command. */
export const command = defineCommand({
  usage: 'namespace egress [options] <namespace>',
  help: `
Shows or changes where a namespace's tasks may connect. They always reach DNS, the ingress and their own namespace.
A destination is an IP address, a network, "private" or "nodes", with optional ports: 10.0.0.5:5432, 10.1.0.0/16,
nodes:80,8000-8100 or [fd00::/8]:53. A change applies to new connections within seconds, restarts nothing, and needs a
management token.`,
  flags: {
    allow: { kind: 'list', hint: 'destination', help: 'Allow a destination.' },
    revoke: {
      kind: 'list',
      hint: 'destination',
      help: 'Remove a grant, as this command shows it.',
    },
    internet: {
      kind: 'bool',
      help: 'Whether tasks reach public addresses. With -internet=false, the rules also start to apply to all jobs.',
    },
    'confined-only': {
      kind: 'bool',
      help: 'Whether only confined jobs obey the rules, as they do at first. With -confined-only=false, all jobs do.',
    },
  },
  usesApi: true,
  flagsAnywhere: true,
  run: async (context, flags, args): Promise<number> => {
    exactArgs(args, 1, 'the name of the namespace');
    const params = { name: args[0] ?? '' };
    const { client } = connect(context, flags);
    const namespace = await attempting(
      'Error reading namespace',
      client.value(routes.namespaces.get, { params }),
    );
    const before = egressOf(namespace);
    const endsInternet = flags.has('internet') && !flags.bool('internet');
    const Egress = {
      Internet: flags.has('internet') ? flags.bool('internet') : before.Internet !== false,
      Allow: changedGrants(before.Allow ?? [], flags.list('allow'), flags.list('revoke')),
      ConfinedOnly: flags.has('confined-only')
        ? flags.bool('confined-only')
        : before.ConfinedOnly && !endsInternet,
    };
    if ((['allow', 'revoke', 'internet', 'confined-only'] as const).some((name) => flags.has(name)))
      await attempting(
        'Error changing the outbound rules',
        client.value(routes.namespaces.put, { params, body: { ...namespace, Egress } }),
      );
    context.ui.output(egressText(Egress));
    return 0;
  },
});
