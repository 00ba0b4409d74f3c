// SPDX-License-Identifier: MPL-2.0
// ACL.May, ACL.Who and ACL.CheckPolicy: permission checks for many actions, for all tokens, and for an unsaved policy.

import { ACL_CheckPolicy, ACL_May, ACL_Who, type ACLExplanation, type ACLPolicyCheck } from '@serai/api';
import { compileAcl, type Decision, type ParsedPolicy, parsePolicy } from '#acl';
import { AppError } from '#base';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { aclEndpoint } from '../acl-endpoint.ts';
import type { AclContext } from '../context.ts';
import { decideAction } from './explain-endpoint.ts';
import { whoMay } from './who.ts';

/** Maximum number of actions in one permission check. */
const maxActions = 200;

/**
 * Returns the RPC endpoints that check ACL permissions without performing the action: ACL.May, ACL.CheckPolicy and
 * ACL.Who.
 */
export function permissionCheckEndpoints(context: AclContext): readonly Endpoint[] {
  return [
    endpoint(ACL_May, (args, { guard }) => {
      const actions = args.Actions ?? [];
      if (actions.length > maxActions)
        throw new AppError(
          'limit',
          `too many actions in one request: ${actions.length} (the limit is ${maxActions})`,
        );
      const { caller } = guard;
      const isKnown = caller.kind === 'token';
      const namespace = namespaceOf(args);
      const Answers = actions.map((action): ACLExplanation => {
        const { allowed, needed, rule, remedy } = decideAction(caller.acl, action, namespace);
        return {
          Allowed: allowed,
          AccessorID: isKnown ? caller.id : '',
          TokenName: isKnown ? caller.name : '',
          Needed: needed,
          // Anonymous callers don't get to see the anonymous policy.
          Rule: rule && isKnown ? ruleOf(rule) : null,
          Remedy: isKnown ? remedy : '',
        };
      });
      return { Answers, Grantors: null, ...queryMetaAt(context.store.snapshot().index) };
    }),
    aclEndpoint(context, ACL_CheckPolicy, (args, { guard }) => {
      if (guard.caller.kind === 'anonymous') guard.demand({ on: 'management' });
      const actions = args.Actions ?? [];
      if (actions.length > maxActions)
        throw new AppError(
          'limit',
          `too many actions in one request: ${actions.length} (the limit is ${maxActions})`,
        );
      const Check = checkPolicy(args.Rules, { actions, namespace: namespaceOf(args) });
      return { Check, ...queryMetaAt(context.store.index) };
    }),
    aclEndpoint(context, ACL_Who, (args) => {
      const state = context.store.snapshot();
      return {
        Who: whoMay(context, state, { action: args.Action, namespace: namespaceOf(args) }),
        ...queryMetaAt(state.index),
      };
    }),
  ];
}

function checkPolicy(
  text: string,
  { actions, namespace }: { readonly actions: readonly string[]; readonly namespace: string },
): ACLPolicyCheck {
  let policy: ParsedPolicy;
  try {
    policy = parsePolicy(text, { name: 'policy' });
  } catch (error) {
    return { Problem: AppError.from(error).message, Warnings: null, Rules: null, Answers: null };
  }
  const acl = compileAcl([policy]);
  return {
    Problem: '',
    Warnings: policy.warnings,
    Rules: policy.rules.map(({ block, line, grants }) => ({ Block: block, Line: line, Grants: [...grants] })),
    Answers: actions.map((action) => {
      const { allowed, needed, rule, remedy } = decideAction(acl, action, namespace);
      const Rule = rule ? ruleOf(rule) : null;
      return { Allowed: allowed, AccessorID: '', TokenName: '', Needed: needed, Rule, Remedy: remedy };
    }),
  };
}

const ruleOf = (rule: NonNullable<Decision['rule']>): NonNullable<ACLExplanation['Rule']> => ({
  Policy: rule.policy,
  Block: rule.block,
  Line: rule.line,
  Grants: [...rule.grants],
});
