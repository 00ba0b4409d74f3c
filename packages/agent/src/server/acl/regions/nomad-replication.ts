// SPDX-License-Identifier: MPL-2.0
// Replication from an authoritative region that runs Nomad. Nomad has no ACL.Replicate, so each table is read separately.

import {
  ACL_GetAuthMethods,
  ACL_GetBindingRules,
  ACL_GetPolicies,
  ACL_GetRolesByID,
  ACL_GetTokens,
  ACL_ListAuthMethods,
  ACL_ListBindingRules,
  ACL_ListPolicies,
  ACL_ListRoles,
  ACL_ListTokens,
  type ACLToken,
  Namespace_ListNamespaces,
  NodePool_List,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
} from '@serai/api';
import { type AclTokenRow, builtInNodePools, type GlobalAcl, secretHash } from '#state';

/** A function that calls an RPC method in the authoritative region with the ACL replication token. */
export type RegionCall = <M extends RpcMethod>(method: M, args: Partial<RequestOf<M>>) => Promise<ReplyOf<M>>;

const all = <T>(found: Readonly<Record<string, T | null>> | null): T[] =>
  Object.values(found ?? {}).filter((each) => each !== null);

/** Reads all objects that ACL replication copies from an authoritative region that runs Nomad. */
export async function fetchGlobalAclFromNomad(ask: RegionCall): Promise<Partial<GlobalAcl>> {
  const [policies, tokens, roles, methods, rules, namespaces, pools] = await Promise.all([
    ask(ACL_ListPolicies, {}),
    ask(ACL_ListTokens, { GlobalOnly: true }),
    ask(ACL_ListRoles, {}),
    ask(ACL_ListAuthMethods, {}),
    ask(ACL_ListBindingRules, {}),
    ask(Namespace_ListNamespaces, {}),
    ask(NodePool_List, {}),
  ]);
  const Names = (policies.Policies ?? []).map(({ Name }) => Name);
  const AccessorIDS = (tokens.Tokens ?? []).map(({ AccessorID }) => AccessorID);
  const ACLRoleIDs = (roles.ACLRoles ?? []).map(({ ID }) => ID);
  const methodNames = (methods.AuthMethods ?? []).map(({ Name }) => Name);
  const ACLBindingRuleIDs = (rules.ACLBindingRules ?? []).map(({ ID }) => ID);
  const builtIn = new Set(builtInNodePools.map(({ Name }) => Name));
  return {
    policies: Names.length === 0 ? [] : all((await ask(ACL_GetPolicies, { Names })).Policies),
    tokens:
      AccessorIDS.length === 0
        ? []
        : all((await ask(ACL_GetTokens, { AccessorIDS })).Tokens).map(tokenRowFromNomad),
    roles: ACLRoleIDs.length === 0 ? [] : all((await ask(ACL_GetRolesByID, { ACLRoleIDs })).ACLRoles),
    authMethods:
      methodNames.length === 0
        ? []
        : all((await ask(ACL_GetAuthMethods, { Names: methodNames })).AuthMethods),
    bindingRules:
      ACLBindingRuleIDs.length === 0
        ? []
        : all((await ask(ACL_GetBindingRules, { ACLBindingRuleIDs })).ACLBindingRules),
    namespaces: namespaces.Namespaces ?? [],
    nodePools: (pools.NodePools ?? []).filter(({ Name }) => !builtIn.has(Name)),
  };
}

/** Converts a Nomad ACL token to a stored row, replacing its secret with a hash. */
export function tokenRowFromNomad({ SecretID, ...token }: ACLToken): AclTokenRow {
  return { ...token, SecretHash: secretHash(SecretID) };
}
