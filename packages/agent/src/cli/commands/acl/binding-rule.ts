// SPDX-License-Identifier: MPL-2.0
// The `acl binding-rule` commands.

import { ACLBindingRule, make, routes } from '@serai/api';
import { defineCommand } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { connect } from '../../connection/api.ts';
import { findBindingRuleId } from '../../connection/find-acl.ts';
import { attempting } from '../../failure.ts';
import type { FlagSpecs, Flags } from '../../flags.ts';
import { confirmUnnamedLoss, type Guarded, guardDeletion, guardFlags } from '../../guard.ts';
import { dataFlags, printData, schemaOf } from '../../output/data.ts';
import { changeCommand, listCommand, showCommand } from '../../verbs.ts';
import { bindingRuleText } from './show.ts';

/** The flags of `acl binding-rule create` and `update`. */
const bindingRuleFlags = {
  description: { kind: 'text', help: 'Description of the rule.' },
  selector: {
    kind: 'text',
    hint: 'expression',
    help: 'Expression that selects identities, such as \'"admins" in list.groups\'. Empty matches every login.',
  },
  'bind-type': { kind: 'text', help: 'What the rule grants: role, policy or management.' },
  'bind-name': {
    kind: 'text',
    hint: 'name',
    help: 'Name of the role or policy. ${value.name} interpolates a mapped claim.',
  },
} satisfies FlagSpecs;

/** The `serai acl binding-rule create` command. */
export const create = showCommand({
  usage: 'acl binding-rule create [options]',
  help: `
Creates a binding rule, which grants a role, a policy or a management token to users who log in with an auth method.
All rules whose selector matches apply.`,
  flags: {
    'auth-method': { kind: 'text', hint: 'name', help: 'Auth method that the rule applies to.' },
    ...bindingRuleFlags,
    ...guardFlags,
  },
  attempt: 'Error creating ACL binding rule',
  route: routes.aclBindingRules.create,
  input: async (call) => {
    const body = merged(make(ACLBindingRule, { AuthMethod: call.flags.text('auth-method') }), call.flags);
    await guardOpenRule(call, body);
    return { body };
  },
  text: bindingRuleText,
});

/** The `serai acl binding-rule delete` command. */
export const remove = changeCommand({
  usage: 'acl binding-rule delete [options] <id>',
  help: 'Deletes a binding rule and the tokens of the logins that it matched.',
  flags: guardFlags,
  argument: 'the id of the binding rule',
  attempt: 'Error deleting ACL binding rule',
  change: async (call) => {
    const { api, argument } = call;
    const id = await findBindingRuleId(api, argument);
    await guardDeletion(call, 'binding-rule', id);
    await api.client.value(routes.aclBindingRules.delete, { params: { id } });
    return `ACL binding rule ${id} successfully deleted`;
  },
});

/** The `serai acl binding-rule info` command. */
export const info = showCommand({
  usage: 'acl binding-rule info [options] <id>',
  help: 'Shows a binding rule.',
  argument: 'the id of the binding rule',
  attempt: 'Error reading ACL binding rule',
  route: routes.aclBindingRules.get,
  input: async ({ api, argument }) => ({ params: { id: await findBindingRuleId(api, argument) } }),
  text: bindingRuleText,
});

/** The `serai acl binding-rule list` command. */
export const list = listCommand({
  usage: 'acl binding-rule list [options]',
  help: 'Lists the binding rules.',
  route: routes.aclBindingRules.list,
  empty: 'No ACL binding rules found',
  columns: {
    ID: (rule) => rule.ID,
    Description: (rule) => rule.Description,
    'Auth Method': (rule) => rule.AuthMethod,
  },
});

/** The `serai acl binding-rule update` command. */
export const update = defineCommand({
  usage: 'acl binding-rule update [options] <id>',
  help: 'Updates a binding rule. Fields without a flag are unchanged. The auth method cannot be changed.',
  flags: {
    ...bindingRuleFlags,
    ...guardFlags,
    ...dataFlags,
    'no-merge': {
      kind: 'bool',
      help: 'Replace the rule instead of merging: fields without a flag are cleared.',
    },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 1, 'the id of the binding rule');
    const api = connect(context, flags);
    const { client } = api;
    const params = {
      id: await attempting('Error reading ACL binding rule', findBindingRuleId(api, args[0] ?? '')),
    };
    const known = await attempting(
      'Error reading ACL binding rule',
      client.value(routes.aclBindingRules.get, { params }),
    );
    const base = flags.bool('no-merge')
      ? make(ACLBindingRule, { ID: known.ID, AuthMethod: known.AuthMethod })
      : known;
    const body = merged(base, flags);
    if (!admitsEveryone(known)) await guardOpenRule({ ...context, flags }, body);
    const route = routes.aclBindingRules.put;
    const rule = await attempting('Error updating ACL binding rule', client.value(route, { params, body }));
    if (await printData(context, flags, { value: rule, schema: schemaOf(route) })) return 0;
    context.ui.output(bindingRuleText(rule));
    return 0;
  },
});

/** A name with a claim in it selects too, since a login gets only a role or policy that exists. */
const admitsEveryone = ({ Selector, BindName }: ACLBindingRule): boolean =>
  Selector === '' && !BindName.includes('${');

/** Requires confirmation for a binding rule that matches every account of its identity provider. */
async function guardOpenRule(call: Omit<Guarded, 'api'>, rule: ACLBindingRule): Promise<void> {
  // A rule without an auth method or bind type needs no confirmation, because the servers reject it.
  if (rule.AuthMethod === '' || rule.BindType === '' || !admitsEveryone(rule)) return;
  const grant =
    rule.BindType === 'management' ? 'a management token' : `the ${rule.BindType} "${rule.BindName}"`;
  const line = `Without -selector, every account that can log in at the provider of "${rule.AuthMethod}" gets ${grant}.`;
  await confirmUnnamedLoss(call, [line], call.flags.bool('yes'));
}

function merged(base: ACLBindingRule, flags: Flags<keyof typeof bindingRuleFlags>): ACLBindingRule {
  return {
    ...base,
    Description: flags.textOr('description', base.Description),
    Selector: flags.textOr('selector', base.Selector),
    BindType: flags.textOr('bind-type', base.BindType),
    BindName: flags.textOr('bind-name', base.BindName),
  };
}
