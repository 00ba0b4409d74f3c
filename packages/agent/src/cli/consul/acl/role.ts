// SPDX-License-Identifier: MPL-2.0
// `consul acl role …`

import { list as listOf } from '@serai/api';
import { attempting } from '../../failure.ts';
import type { FlagSpecs } from '../../flags.ts';
import { consulCommand } from '../api.ts';
import { formatFlags, printFormatted } from '../format.ts';
import { grantFlags, grantsOf, idFromFlags, Role } from './objects.ts';
import { rolesText, roleText } from './show.ts';

const selectorFlags = {
  id: { kind: 'text', hint: 'id', help: 'ID or ID prefix of the role.' },
  name: { kind: 'text', hint: 'name', help: 'Name of the role.' },
} satisfies FlagSpecs;
const description = {
  description: { kind: 'text', hint: 'text', help: 'What the role is for.' },
} satisfies FlagSpecs;

/** The `serai consul acl role create` command. */
export const create = consulCommand({
  usage: 'acl role create -name=<name> [options]',
  help: 'Creates a role: a named set of policies and identities to attach to tokens.',
  flags: {
    name: { kind: 'text', hint: 'name', help: 'Name of the role.' },
    ...description,
    ...grantFlags,
    ...formatFlags,
  },
  run: async (call) => {
    const { api, flags } = call;
    if (flags.text('name') === '') throw new Error("Missing required '-name' flag");
    const { Roles: _, ...grants } = await attempting('Failed to create new role', grantsOf(api, flags));
    const body = { Name: flags.text('name'), Description: flags.text('description'), ...grants };
    printFormatted(
      call,
      await attempting('Failed to create new role', api.write(Role, 'acl/role', { body })),
      roleText,
    );
    return 0;
  },
});

/** The `serai consul acl role read` command. */
export const read = consulCommand({
  usage: 'acl role read -id=<id>|-name=<name> [options]',
  help: 'Shows a role.',
  flags: { ...selectorFlags, ...formatFlags },
  run: async (call) => {
    const id = await attempting('Error determining role ID', idFromFlags(call.api, 'role', call.flags));
    printFormatted(
      call,
      await attempting('Error reading role', call.api.read(Role, `acl/role/${id}`)),
      roleText,
    );
    return 0;
  },
});

/** The `serai consul acl role list` command. */
export const list = consulCommand({
  usage: 'acl role list [options]',
  help: 'Lists the roles.',
  flags: formatFlags,
  run: async (call) => {
    const roles = await attempting(
      'Failed to retrieve the role list',
      call.api.read(listOf(Role), 'acl/roles'),
    );
    printFormatted(call, roles ?? [], rolesText);
    return 0;
  },
});

/** The `serai consul acl role update` command. */
export const update = consulCommand({
  usage: 'acl role update -id=<id>|-name=<name> [options]',
  help: 'Updates a role. Policies and identities are added to the existing ones unless -no-merge is set.',
  flags: {
    ...selectorFlags,
    ...description,
    ...grantFlags,
    ...formatFlags,
    'no-merge': { kind: 'bool', help: 'Replace all settings except the ID instead of merging.' },
  },
  run: async (call) => {
    const { api, flags } = call;
    const ID = await attempting('Error determining role ID', idFromFlags(api, 'role', flags));
    const before = await attempting('Error when retrieving current role', api.read(Role, `acl/role/${ID}`));
    const keep = !flags.bool('no-merge');
    const { Roles: _, ...grants } = await attempting(
      'Error updating role',
      grantsOf(api, flags, keep ? before : {}),
    );
    const body = {
      ID,
      Name: flags.text('name') || before.Name,
      Description: flags.has('description') || !keep ? flags.text('description') : before.Description,
      ...grants,
    };
    printFormatted(
      call,
      await attempting('Error updating role', api.write(Role, `acl/role/${ID}`, { body })),
      roleText,
    );
    return 0;
  },
});

/** The `serai consul acl role delete` command. */
export const remove = consulCommand({
  usage: 'acl role delete -id=<id>|-name=<name>',
  help: 'Deletes a role. Tokens that reference it lose its permissions.',
  flags: selectorFlags,
  run: async ({ api, flags, print }) => {
    const id = await attempting('Error determining role ID', idFromFlags(api, 'role', flags));
    await attempting(`Error deleting role ${JSON.stringify(id)}`, api.delete(`acl/role/${id}`));
    print(`Role ${JSON.stringify(id)} deleted successfully`);
    return 0;
  },
});
