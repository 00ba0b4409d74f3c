// SPDX-License-Identifier: MPL-2.0
// `consul acl policy …`

import { list as listOf } from '@serai/api';
import { attempting } from '../../failure.ts';
import type { FlagSpecs } from '../../flags.ts';
import { type ConsulCall, consulCommand, given } from '../api.ts';
import { formatFlags, printFormatted } from '../format.ts';
import { idFromFlags, Policy } from './objects.ts';
import { policiesText, policyText } from './show.ts';

const contentFlags = {
  name: { kind: 'text', hint: 'name', help: 'Name of the policy: letters, digits, - and _.' },
  description: { kind: 'text', hint: 'text', help: 'What the policy is for.' },
  rules: {
    kind: 'text',
    hint: 'rules',
    help: 'The rules, @file to read them from a file, or - for standard input.',
  },
  'valid-datacenter': {
    kind: 'list',
    hint: 'name',
    help: 'Datacenter in which the policy is valid. Default: all.',
  },
} satisfies FlagSpecs;
const selectorFlags = {
  id: { kind: 'text', hint: 'id', help: 'ID or ID prefix of the policy.' },
  name: { kind: 'text', hint: 'name', help: 'Name of the policy.' },
} satisfies FlagSpecs;

/** Reads the -rules flag and prints lint warnings for it. */
async function rulesOf({ context, flags }: ConsulCall<'rules'>): Promise<string> {
  const rules = await given(context, flags.text('rules'));
  const { parseRules } = await import('#consul');
  try {
    for (const warning of parseRules(rules, 'rules').warnings) context.ui.warn(`==> WARNING: ${warning}`);
  } catch {
    // The agent reports syntax errors.
  }
  return rules;
}

/** The `serai consul acl policy create` command. */
export const create = consulCommand({
  usage: 'acl policy create -name=<name> [options]',
  help: 'Creates a policy, and warns about rules that probably do not match what was intended.',
  flags: { ...contentFlags, ...formatFlags },
  run: async (call) => {
    const { api, flags } = call;
    if (flags.text('name') === '') throw new Error("Missing required '-name' flag");
    const body = {
      Name: flags.text('name'),
      Description: flags.text('description'),
      Datacenters: flags.list('valid-datacenter'),
      Rules: await rulesOf(call),
    };
    printFormatted(
      call,
      await attempting('Failed to create new policy', api.write(Policy, 'acl/policy', { body })),
      policyText,
    );
    return 0;
  },
});

/** The `serai consul acl policy read` command. */
export const read = consulCommand({
  usage: 'acl policy read -id=<id>|-name=<name> [options]',
  help: 'Shows a policy.',
  flags: { ...selectorFlags, ...formatFlags },
  run: async (call) => {
    const id = await attempting('Error determining policy ID', idFromFlags(call.api, 'policy', call.flags));
    const policy = await attempting(
      `Error reading policy ${JSON.stringify(id)}`,
      call.api.read(Policy, `acl/policy/${id}`),
    );
    printFormatted(call, policy, policyText);
    return 0;
  },
});

/** The `serai consul acl policy list` command. */
export const list = consulCommand({
  usage: 'acl policy list [options]',
  help: 'Lists the policies.',
  flags: formatFlags,
  run: async (call) => {
    const policies = await attempting(
      'Failed to retrieve the policy list',
      call.api.read(listOf(Policy), 'acl/policies'),
    );
    printFormatted(call, policies ?? [], policiesText);
    return 0;
  },
});

/** The `serai consul acl policy update` command. */
export const update = consulCommand({
  usage: 'acl policy update -id=<id>|-name=<name> [options]',
  help: 'Updates a policy. Omitted settings keep their values unless -no-merge is set.',
  flags: {
    ...contentFlags,
    ...selectorFlags,
    ...formatFlags,
    'no-merge': { kind: 'bool', help: 'Replace all settings except the ID instead of merging.' },
  },
  run: async (call) => {
    const { api, flags } = call;
    const ID = await attempting('Error determining policy ID', idFromFlags(api, 'policy', flags));
    const before = await attempting(
      'Error when retrieving current policy',
      api.read(Policy, `acl/policy/${ID}`),
    );
    const keep = !flags.bool('no-merge');
    const value = <T>(flag: keyof typeof contentFlags, now: T, old: T): T =>
      keep && !flags.has(flag) ? old : now;
    const body = {
      ID,
      Name: value('name', flags.text('name'), before.Name),
      Description: value('description', flags.text('description'), before.Description),
      Datacenters: value('valid-datacenter', flags.list('valid-datacenter'), before.Datacenters ?? []),
      Rules: flags.has('rules') || !keep ? await rulesOf(call) : before.Rules,
    };
    const policy = await attempting('Error updating policy', api.write(Policy, `acl/policy/${ID}`, { body }));
    printFormatted(call, policy, policyText);
    return 0;
  },
});

/** The `serai consul acl policy delete` command. */
export const remove = consulCommand({
  usage: 'acl policy delete -id=<id>|-name=<name>',
  help: 'Deletes a policy. Tokens and roles that reference it lose its permissions.',
  flags: selectorFlags,
  run: async ({ api, flags, print }) => {
    const id = await attempting('Error determining policy ID', idFromFlags(api, 'policy', flags));
    await attempting(`Error deleting policy ${JSON.stringify(id)}`, api.delete(`acl/policy/${id}`));
    print(`Policy ${JSON.stringify(id)} deleted successfully`);
    return 0;
  },
});
