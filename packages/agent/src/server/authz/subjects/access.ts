// SPDX-License-Identifier: MPL-2.0
// What the audit log says about changes of access: whom they concern, and what they grant and revoke. Pure.

import {
  ACL_Bootstrap,
  ACL_DeleteAuthMethods,
  ACL_DeleteBindingRules,
  ACL_DeleteRolesByID,
  ACL_DeleteTokens,
  ACL_ExchangeOneTimeToken,
  ACL_Login,
  ACL_OIDCCompleteAuth,
  ACL_RotateToken,
  ACL_UpsertBindingRules,
  ACL_UpsertPolicies,
  ACL_UpsertRoles,
  ACL_UpsertTokens,
  type ACLPolicy,
  type ACLToken,
  CatalogACL_Apply,
  CatalogACL_Bootstrap,
  CatalogACL_Login,
  Join_Claim,
  type JoinTokenStub,
  Pki_CreateJoinToken,
  type ReplyOf,
  ServerJoin_OperatorToken,
} from '@serai/api';
import { parsePolicy } from '#acl';
import {
  aclPolicy,
  aclToken,
  aclTokenBySecretHash,
  affectedBy,
  machineTokenId,
  type Referenced,
  type StateReader,
  secretHash,
  usersOf,
} from '#state';
import {
  type Describer,
  describer,
  type Effect,
  named,
  type States,
  type Subject,
  sentence,
  stringsAt,
} from './describer.ts';

type Grants = Pick<ACLToken, 'Type' | 'Policies' | 'Roles'>;

function grantsOf({ Type, Policies, Roles }: Grants, state: StateReader): string[] {
  if (Type === 'management') return ['management'];
  return [
    ...(Policies ?? []).map((name) => `policy ${name}`),
    ...(Roles ?? []).map(({ ID, Name }) => `role ${Name || state.get('aclRoles', ID)?.Name || ID}`),
  ];
}

/** Says what an object has gained and lost. */
function difference(before: readonly string[], after: readonly string[]): string {
  const without = (these: readonly string[], those: readonly string[]): string[] => [
    ...new Set(these).difference(new Set(those)),
  ];
  return sentence(named('grants', without(after, before)), named('revokes', without(before, after)));
}

/** Returns the names of a token's person. */
function namesOf(
  { AccessorID, Name }: Pick<ACLToken, 'AccessorID' | 'Name'>,
  { before, after }: States,
): readonly string[] {
  const row = aclToken(after, AccessorID) ?? aclToken(before, AccessorID);
  return row ? usersOf(row) : [Name];
}

const tokenObject = (tokens: readonly Pick<ACLToken, 'AccessorID' | 'Name'>[], states: States): Subject => ({
  object: tokens.map(({ AccessorID }) => AccessorID).join(' '),
  objectName: [...new Set(tokens.flatMap((token) => namesOf(token, states)))].join(', '),
});

type Token = Grants & Pick<ACLToken, 'AccessorID' | 'Name' | 'ExpirationTime'>;

function tokenSubject(tokens: readonly Token[], states: States): Subject {
  const { before } = states;
  const changeOf = (token: Token): string => {
    const stored = aclToken(before, token.AccessorID);
    return sentence(
      difference(stored ? grantsOf(stored, before) : [], grantsOf(token, before)),
      stored && stored.Name !== token.Name && `renamed from ${stored.Name}`,
      !stored && token.ExpirationTime && `expires ${token.ExpirationTime}`,
    );
  };
  return { ...tokenObject(tokens, states), detail: sentence(...tokens.map(changeOf)) };
}

/** Returns the event of a token that a call has created on the side, if it has. */
function creation(token: Token | undefined, cause: string, states: States): Effect[] {
  if (!token || aclToken(states.before, token.AccessorID)) return [];
  const { detail, ...subject } = tokenSubject([token], states);
  return [{ ...subject, kind: 'access', operation: 'token.create', detail: sentence(cause, detail) }];
}

/** Maximum number of tokens that are deleted with another object and get an audit event each. The others share one. */
const maxRecordedDependents = 1_000;

/** Returns the audit events of the tokens that were deleted along with `targets`, except for the `known` tokens. */
function deletedWith(targets: readonly Referenced[], states: States, known: readonly Token[] = []): Effect[] {
  const { before, after } = states;
  if (before.tableIndex('aclTokens') === after.tableIndex('aclTokens')) return [];
  const cascadeToAllTokens = { nowMs: 0, spared: '' };
  const deleted = targets.flatMap((target) =>
    affectedBy(before, target, cascadeToAllTokens).flatMap(({ is }) => {
      const token = is?.kind === 'token' && !aclToken(after, is.name) && aclToken(before, is.name);
      return token && !known.includes(token) ? [{ token, cause: `with ${target.kind} ${target.name}` }] : [];
    }),
  );
  const event = { kind: 'access', operation: 'token.delete' } as const;
  const rest = deleted.length - maxRecordedDependents;
  return [
    ...deleted.slice(0, maxRecordedDependents).map(({ token, cause }) => ({
      ...event,
      ...tokenObject([token], states),
      detail: sentence(cause, difference(grantsOf(token, before), [])),
    })),
    ...(rest > 0 ? [{ ...event, object: '*', objectName: '', detail: `${rest} more tokens` }] : []),
  ];
}

const targetsOf = (kind: Referenced['kind'], names: readonly string[] | null): Referenced[] =>
  (names ?? []).map((name) => ({ kind, name }));

function loginSubject(token: ACLToken | null | undefined, detail: string, states: States): Subject {
  if (!token) return {};
  const subject = tokenSubject([token], states);
  const caller = { accessorId: token.AccessorID, name: token.Name, users: namesOf(token, states) };
  return { ...subject, caller, detail: sentence(detail, subject.detail) };
}

/** Describes whom a join token admits. For a person, that is an invitation. */
function admission({ Role, NodeName, Grant }: Pick<JoinTokenStub, 'Role' | 'NodeName' | 'Grant'>): Subject {
  if (!Grant?.Name) return { objectName: NodeName, detail: `admits a ${Role}` };
  const policies = (Grant.Policies ?? []).map((name) => `policy ${name}`);
  const roles = (Grant.Roles ?? []).map((name) => `role ${name}`);
  return {
    objectName: Grant.Name,
    detail: named('grants', Grant.Management ? ['management'] : [...policies, ...roles]),
  };
}

function catalogSubject({
  Token,
  Policy,
  Role,
  AuthMethod,
}: Partial<ReplyOf<typeof CatalogACL_Apply>>): Subject {
  const links = (noun: string, field: string): string[] =>
    stringsAt(Token ?? Role, [field, 'Name']).map((name) => `${noun} ${name}`);
  return {
    object: Token?.AccessorID ?? Policy?.ID ?? Role?.ID ?? AuthMethod?.Name ?? '',
    objectName: Token?.Description ?? Policy?.Name ?? Role?.Name,
    detail: named('grants', [...links('policy', 'Policies'), ...links('role', 'Roles')]),
  };
}

/** Lists a policy's rules as `namespace "prod" (read-job submit-job)`, and the job that it is attached to. */
function rulesOf(policy: Pick<ACLPolicy, 'Name' | 'Rules' | 'JobACL'> | undefined): Map<string, string[]> {
  if (!policy) return new Map();
  const { rules } = parsePolicy(policy.Rules, { name: policy.Name });
  const { Namespace, JobID, Group, Task } = policy.JobACL ?? {};
  const job = [Namespace, JobID, Group, Task].filter(Boolean).join('/');
  const byBlock = Map.groupBy(rules, ({ block }) => block);
  return new Map([
    ...[...byBlock].map(([block, same]): [string, string[]] => [
      block,
      same.flatMap(({ grants }) => [...grants]),
    ]),
    ...(job ? [['attached to', [job]] satisfies [string, string[]]] : []),
  ]);
}

function policyChange(policy: ACLPolicy, before: StateReader): string {
  const old = rulesOf(aclPolicy(before, policy.Name));
  const now = rulesOf(policy);
  const changes = [...new Set([...now.keys(), ...old.keys()])].map((block) => {
    const change = difference(old.get(block) ?? [], now.get(block) ?? []);
    return change && `${block} ${change}`;
  });
  return sentence(...changes);
}

/** The describers of the methods that change who may do what. */
export const accessDescribers: readonly (readonly [string, Describer])[] = [
  describer(ACL_UpsertTokens, (facts) => tokenSubject(facts.reply?.Tokens ?? facts.args.Tokens ?? [], facts)),
  describer(ACL_Bootstrap, (facts) => tokenSubject(facts.reply?.Tokens ?? [], facts)),
  describer(ACL_Login, (facts) =>
    loginSubject(facts.reply?.ACLToken, `through ${facts.args.AuthMethodName}`, facts),
  ),
  describer(ACL_OIDCCompleteAuth, (facts) =>
    loginSubject(facts.reply?.ACLToken, `through ${facts.args.AuthMethodName}`, facts),
  ),
  describer(ACL_ExchangeOneTimeToken, (facts) =>
    loginSubject(facts.reply?.Token, 'with a one-time token', facts),
  ),
  describer(ACL_RotateToken, (facts) => (facts.reply?.Token ? tokenObject([facts.reply.Token], facts) : {})),
  describer(ACL_DeleteTokens, (facts) => {
    const {
      args: { AccessorIDs, User },
      before,
    } = facts;
    const tokens = User
      ? [...before.list('aclTokens').filter((token) => usersOf(token).includes(User))]
      : (AccessorIDs ?? []).flatMap((id) => aclToken(before, id) ?? []);
    const revoked = tokens.flatMap((token) => grantsOf(token, before));
    return {
      ...tokenObject(tokens, facts),
      ...(User && { objectName: User }),
      detail: difference(revoked, []),
      effects: deletedWith(User ? targetsOf('user', [User]) : targetsOf('token', AccessorIDs), facts, tokens),
    };
  }),
  describer(ACL_DeleteAuthMethods, (facts) => ({
    effects: deletedWith(targetsOf('auth-method', facts.args.Names), facts),
  })),
  describer(ACL_DeleteBindingRules, (facts) => ({
    effects: deletedWith(targetsOf('binding-rule', facts.args.ACLBindingRuleIDs), facts),
  })),
  describer(ACL_UpsertPolicies, ({ args, reply, before }) => ({
    // The rules of a rejected policy may not parse.
    detail: reply && sentence(...(args.Policies ?? []).map((policy) => policyChange(policy, before))),
  })),
  describer(ACL_UpsertRoles, ({ args, reply, before }) => {
    const policiesOf = (role?: {
      readonly Policies: readonly { readonly Name: string }[] | null;
    }): string[] => (role?.Policies ?? []).map(({ Name }) => `policy ${Name}`);
    const changes = (reply?.ACLRoles ?? args.ACLRoles ?? []).map((role) =>
      difference(policiesOf(before.get('aclRoles', role.ID)), policiesOf(role)),
    );
    return { detail: sentence(...changes) };
  }),
  describer(ACL_DeleteRolesByID, ({ args, before }) => ({
    objectName: (args.ACLRoleIDs ?? []).flatMap((id) => before.get('aclRoles', id)?.Name ?? []).join(', '),
  })),
  describer(ACL_UpsertBindingRules, ({ args, reply }) => {
    const rules = reply?.ACLBindingRules ?? args.ACLBindingRules ?? [];
    const texts = rules.map(
      ({ AuthMethod, Selector, BindType, BindName }) =>
        `grants ${`${BindType} ${BindName}`.trim()} to logins through ${AuthMethod}${Selector && ` where ${Selector}`}`,
    );
    return { object: rules.map(({ ID }) => ID).join(' '), detail: sentence(...texts) };
  }),
  describer(CatalogACL_Apply, ({ args, reply }) =>
    args.Op.includes('delete') ? { ...catalogSubject(args), detail: '' } : catalogSubject(reply ?? args),
  ),
  describer(CatalogACL_Bootstrap, ({ reply }) => catalogSubject(reply ?? {})),
  describer(CatalogACL_Login, ({ args, reply }) => {
    if (!reply?.Token) return { object: args.AuthMethod };
    const caller = { accessorId: reply.Token.AccessorID, name: reply.Token.Description };
    return { ...catalogSubject(reply), caller };
  }),
  describer(Pki_CreateJoinToken, ({ args, reply }) => ({
    object: reply?.Stub?.ID ?? '',
    ...admission(args),
  })),
  describer(Join_Claim, (facts) => {
    const { args, reply, before, after } = facts;
    const token = before.get('joinTokens', args.TokenID);
    if (!token) return {};
    const secret = reply?.Context?.SecretID;
    const made = secret ? aclTokenBySecretHash(after, secretHash(secret)) : undefined;
    const effects = creation(made, `for invitation ${args.TokenID}`, facts);
    return { ...admission({ ...token, NodeName: args.NodeName }), effects };
  }),
  describer(ServerJoin_OperatorToken, (facts) => ({
    effects: creation(
      aclToken(facts.after, machineTokenId(facts.args.ServerID)),
      `for server ${facts.args.Name}`,
      facts,
    ),
  })),
];
