// SPDX-License-Identifier: MPL-2.0

import { ACLToken, make, routes } from '@serai/api';
import type { Command } from '../../../command.ts';
import { exactArgs } from '../../../common-flags.ts';
import { connect } from '../../../connection/api.ts';
import { attempting } from '../../../failure.ts';
import { dataFlags, printData, schemaOf } from '../../../output/data.ts';
import { tokenText } from '../show.ts';
import { roleLinks } from './role-links.ts';

export const command: Command = {
  usage: 'acl token create [options]',
  help: `
Makes an ACL token with the rights of its policies and roles. Its secret is shown now and never again: the servers keep no more
than what recognises it.`,
  flags: {
    name: { kind: 'text', help: 'For people.' },
    type: {
      kind: 'text',
      default: 'client',
      help: 'What it is: client, or management, which may do everything.',
    },
    policy: { kind: 'list', hint: 'name', help: 'A policy of the token. May be given several times.' },
    'role-id': { kind: 'list', hint: 'id', help: 'A role of the token. May be given several times.' },
    'role-name': { kind: 'list', hint: 'name', help: 'The same by name.' },
    global: { kind: 'bool', default: false, help: 'Counts in all regions.' },
    ttl: {
      kind: 'duration',
      alias: 'expire',
      help: 'How long it can be used, such as 8h. Without it the token never expires.',
    },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const body = make(ACLToken, {
      Name: flags.text('name'),
      Type: flags.text('type'),
      Policies: flags.list('policy'),
      Roles: roleLinks(flags),
      Global: flags.bool('global'),
      ExpirationTTL: flags.durationMs('ttl') * 1e6,
    });
    const { client } = connect(context, flags);
    const { Warnings, ...token } = await attempting(
      'Error creating token',
      client.value(routes.aclTokens.create, { body }),
    );
    for (const warning of Warnings ?? []) context.ui.warn(warning);
    if (await printData(context, flags, { value: token, schema: schemaOf(routes.aclTokens.create) }))
      return 0;
    context.ui.output(tokenText(token, context.ui));
    return 0;
  },
};
