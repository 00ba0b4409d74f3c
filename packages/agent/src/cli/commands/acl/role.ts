// SPDX-License-Identifier: MPL-2.0
// The `acl role` commands.

import { ACLRole, make, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findRoleId } from '../../connection/find-acl.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { guardDeletion, guardFlags, guardWrite } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { changeCommand, listCommand, showCommand } from '../../verbs.ts';
import { policyNames, roleText } from './show.ts';

/** The flags of `acl role create` and `update`. */
const roleFlags = {
  name: { kind: 'text', help: 'Name of the role: letters, digits and "-".' },
  description: { kind: 'text', help: 'Description of the role.' },
  policy: { kind: 'list', hint: 'name', help: 'Policy to attach to the role.' },
} satisfies FlagSpecs;

/** The `serai acl role create` command. */
export const create = showCommand({
  usage: 'acl role create [options]',
  help: 'Creates an ACL role: a named set of policies for tokens and logins.',
  flags: { ...roleFlags, ...guardFlags },
  attempt: 'Error creating ACL role',
  route: routes.aclRoles.create,
  input: async (call) => {
    const body = merged(make(ACLRole, {}), call.flags);
    await guardWrite(call, 'role', body);
    return { body };
  },
  text: roleText,
});

/** The `serai acl role delete` command. */
export const remove = changeCommand({
  usage: 'acl role delete [options] <id>',
  help: 'Deletes an ACL role with its binding rules. Tokens that have the role remain, but lose its permissions.',
  flags: guardFlags,
  argument: 'the id of the role',
  attempt: 'Error deleting ACL role',
  change: async (call) => {
    const { api, argument } = call;
    const id = await findRoleId(api, argument);
    await guardDeletion(call, 'role', id);
    await api.client.value(routes.aclRoles.delete, { params: { id }, query: { cascade: true } });
    return `ACL role ${id} successfully deleted`;
  },
});

/** The `serai acl role info` command. */
export const info = defineCommand({
  usage: 'acl role info [options] <id>',
  help: 'Shows an ACL role.',
  flags: {
    'by-name': { kind: 'bool', help: 'Look up the role by name instead of by ID.' },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the id of the role, or its name with -by-name');
    const input = args[0] ?? '';
    const api = connect(context, flags);
    const role = await attempting(
      'Error reading ACL role',
      flags.bool('by-name')
        ? api.client.value(routes.aclRoles.byName, { params: { name: input } })
        : findRoleId(api, input).then((id) => api.client.value(routes.aclRoles.get, { params: { id } })),
    );
    if (await printData(context, flags, { value: role, schema: schemaOf(routes.aclRoles.get) })) return 0;
    context.ui.output(roleText(role));
    return 0;
  },
});

/** The `serai acl role list` command. */
export const list = listCommand({
  usage: 'acl role list [options]',
  help: 'Lists ACL roles. A management token sees all roles; other tokens see their own.',
  route: routes.aclRoles.list,
  empty: 'No ACL roles found',
  columns: {
    ID: (role) => role.ID,
    Name: (role) => role.Name,
    Description: (role) => role.Description,
    Policies: policyNames,
  },
});

/** The `serai acl role update` command. */
export const update = defineCommand({
  usage: 'acl role update [options] <id>',
  help: 'Updates an ACL role. Fields without a flag are unchanged, and policies are added to the existing ones.',
  flags: {
    ...roleFlags,
    'no-merge': {
      kind: 'bool',
      help: 'Replace the role instead of merging: fields without a flag are cleared.',
    },
    ...dataFlags,
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the id of the role');
    const api = connect(context, flags);
    const { client } = api;
    const params = { id: await attempting('Error reading ACL role', findRoleId(api, args[0] ?? '')) };
    const known = await attempting('Error reading ACL role', client.value(routes.aclRoles.get, { params }));
    const body = flags.bool('no-merge')
      ? merged(make(ACLRole, { ID: known.ID }), flags)
      : merged(known, flags);
    const role = await attempting(
      'Error updating ACL role',
      client.value(routes.aclRoles.put, { params, body }),
    );
    if (await printData(context, flags, { value: role, schema: schemaOf(routes.aclRoles.put) })) return 0;
    context.ui.output(roleText(role));
    return 0;
  },
});

function merged(role: ACLRole, flags: Flags<'name' | 'description' | 'policy'>): ACLRole {
  return {
    ...role,
    Name: flags.textOr('name', role.Name),
    Description: flags.textOr('description', role.Description),
    Policies: [...(role.Policies ?? []), ...flags.list('policy').map((Name) => ({ Name }))],
  };
}
