// SPDX-License-Identifier: MPL-2.0
// ACL.May, ACL.Who and ACL.CheckPolicy: permission checks for many actions, for all tokens, and for an unsaved policy.

import {
  ACL_CheckPolicy,
  ACL_May,
  ACL_Who,
  type ACLExplanation,
  type ACLPolicyCheck,
  type ACLWho,
} from '@serai/api';
import { type Acl, compileAcl, type Decision, type ParsedPolicy, parsePolicy } from '#acl';
import { AppError } from '#base';
import type { StateSnapshot } from '#state';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, queryMetaAt } from '../../core/query.ts';
import { aclEndpoint } from '../acl-endpoint.ts';
import type { AclContext } from '../context.ts';
import { decideAction } from './explain-endpoint.ts';

/** Maximum number of actions in one permission check. */
const maxActions = 200;
/** Maximum number of tokens listed as allowed to perform an action. */
const maxListedTokens = 200;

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

interface ActionQuery {
  readonly action: string;
  readonly namespace: string;
}

function whoMay(context: AclContext, state: StateSnapshot, { action, namespace }: ActionQuery): ACLWho {
  // Many tokens share one compiled ACL.
  const decisions = new Map<Acl, Decision>();
  const decisionOf = (acl: Acl): Decision => {
    const known = decisions.get(acl) ?? decideAction(acl, action, namespace);
    decisions.set(acl, known);
    return known;
  };
  const nowMs = context.clock.nowMs();
  const Tokens: NonNullable<ACLWho['Tokens']>[number][] = [];
  let More = false;
  for (const { AccessorID, Name, Type, ExpirationTime } of state.list('aclTokens')) {
    const caller = context.authorizer.byAccessor(AccessorID);
    if (!caller || (caller.expiresMs !== undefined && caller.expiresMs <= nowMs)) continue;
    const decision = decisionOf(caller.acl);
    if (!decision.allowed) continue;
    More = Tokens.length === maxListedTokens;
    if (More) break;
    Tokens.push({ AccessorID, Name, Type, ExpirationTime, Policy: decision.rule?.policy ?? '' });
  }
  const Policies = [...state.list('aclPolicies')].flatMap(({ Name, Rules, JobACL }) => {
    const decision = decideAlone({ name: Name, rules: Rules }, { action, namespace });
    const Job = JobACL ? `${JobACL.Namespace}/${JobACL.JobID || '*'}` : '';
    return decision?.allowed ? [{ Name, Block: decision.rule?.block ?? '', Job }] : [];
  });
  const names = new Set(Policies.map(({ Name }) => Name));
  const Roles = [...state.list('aclRoles')]
    .filter((role) => (role.Policies ?? []).some(({ Name }) => names.has(Name)))
    .map(({ Name }) => Name);
  return { Needed: decideAction(compileAcl([]), action, namespace).needed, Tokens, More, Roles, Policies };
}

/** Evaluates one policy in isolation. Returns undefined if it doesn't parse. */
function decideAlone(
  { name, rules }: { readonly name: string; readonly rules: string },
  { action, namespace }: ActionQuery,
): Decision | undefined {
  let acl: Acl;
  try {
    acl = compileAcl([parsePolicy(rules, { name })]);
  } catch {
    return undefined;
  }
  return decideAction(acl, action, namespace);
}
