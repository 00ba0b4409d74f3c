// SPDX-License-Identifier: MPL-2.0
// ACL.ListBindingRules, ACL.GetBindingRule, ACL.UpsertBindingRules, ACL.DeleteBindingRules.

import {
  ACL_DeleteBindingRules,
  ACL_GetBindingRule,
  ACL_ListBindingRules,
  ACL_UpsertBindingRules,
  type ACLBindingRule,
} from '@serai/api';
import { AppError } from '#base';
import { validateBindingRule } from '#model';
import { deleteBindingRules, upsertBindingRules } from '#state';
import { contentHash } from '../../core/content-hash.ts';
import type { CoreContext } from '../../core/context.ts';
import type { Endpoint } from '../../core/endpoint.ts';
import { query } from '../../core/query.ts';
import { aclEndpoint, requireAclObjects, throwIfAclObjectInvalid } from '../acl-endpoint.ts';
import { bindNameError } from './bindings.ts';

/** Returns the RPC endpoints that read and write ACL binding rules. */
export function bindingRuleEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    aclEndpoint(context, ACL_ListBindingRules, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('aclBindingRules');
        const ACLBindingRules = [...snapshot.list('aclBindingRules', { prefix: args.Prefix })].map(
          ({ ID, Description, AuthMethod, Hash, CreateIndex, ModifyIndex }) => ({
            ID,
            Description,
            AuthMethod,
            Hash,
            CreateIndex,
            ModifyIndex,
          }),
        );
        return { index: snapshot.tableIndex('aclBindingRules'), value: { ACLBindingRules } };
      }),
    ),
    aclEndpoint(context, ACL_GetBindingRule, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('aclBindingRules', args.ACLBindingRuleID);
        const found = snapshot.get('aclBindingRules', args.ACLBindingRuleID);
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('aclBindingRules'),
          value: { ACLBindingRule: found ?? null },
        };
      }),
    ),
    aclEndpoint(context, ACL_UpsertBindingRules, async (args) => {
      const rules = requireAclObjects(args.ACLBindingRules, 'binding rule').map((rule, at) =>
        prepareBindingRule(context, rule, at),
      );
      const { index, result } = await context.writes.write('upsert binding rules', (tx) =>
        upsertBindingRules(tx, rules),
      );
      return { ACLBindingRules: result, Index: index };
    }),
    aclEndpoint(context, ACL_DeleteBindingRules, async (args) => {
      const ids = requireAclObjects(args.ACLBindingRuleIDs, 'binding rule');
      const { index } = await context.writes.write('delete binding rules', (tx) =>
        deleteBindingRules(tx, ids),
      );
      return { Index: index };
    }),
  ];
}

function prepareBindingRule(
  { clock, random, store }: CoreContext,
  rule: ACLBindingRule,
  at: number,
): ACLBindingRule {
  const existing = rule.ID === '' ? undefined : store.snapshot().get('aclBindingRules', rule.ID);
  if (rule.ID !== '' && !existing) throw new AppError('invalid', `cannot find binding rule ${rule.ID}`);
  // An update that omits the auth method keeps the existing one.
  const complete = { ...rule, AuthMethod: rule.AuthMethod || (existing?.AuthMethod ?? '') };
  const problem = bindNameError(rule.BindName);
  throwIfAclObjectInvalid('binding rule', at, [
    ...validateBindingRule(complete),
    ...(problem === undefined ? [] : [`bind name is invalid: ${problem}`]),
  ]);
  const nowIso = clock.nowIso();
  return {
    ...complete,
    ID: rule.ID || random.uuid(),
    Hash: contentHash({ ...complete, CreateTime: '', ModifyTime: '' }),
    CreateTime: nowIso,
    ModifyTime: nowIso,
  };
}
