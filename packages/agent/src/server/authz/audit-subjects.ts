// SPDX-License-Identifier: MPL-2.0
// What the audit log says about a call's object, and about what it granted or changed. Fields are an allowlist, since
// requests and replies hold secrets. Pure.

import {
  ACL_Bootstrap,
  ACL_DeleteRolesByID,
  ACL_DeleteTokens,
  ACL_Login,
  ACL_OIDCCompleteAuth,
  ACL_RotateToken,
  ACL_UpsertBindingRules,
  ACL_UpsertPolicies,
  ACL_UpsertRoles,
  ACL_UpsertTokens,
  type ACLPolicy,
  type ACLToken,
  Allocations_Exec,
  CatalogACL_Apply,
  FileSystem_Stream,
  Job_Register,
  Job_Revert,
  Job_Scale,
  Node_UpdateDrain,
  Node_UpdateEligibility,
  Pki_CreateJoinToken,
  Project_Env,
  type ReplyOf,
  type RequestOf,
  type RpcMethod,
  Sentinel_UpsertPolicies,
  type StreamMethod,
  Variables_Apply,
  Variables_Read,
} from '@serai/api';
import { parsePolicy } from '#acl';
import type { AuditedCall } from '#audit';
import { aclPolicy, type StateReader } from '#state';

/** The parts of an audit event that depend on a call's arguments and reply. */
export type Subject = Partial<
  Pick<AuditedCall, 'object' | 'objectName' | 'namespace' | 'job' | 'program' | 'detail' | 'purge' | 'kind'>
>;

/** A call, its reply if it has succeeded, and the state before it. */
interface Facts<Args, Reply> {
  readonly args: Args;
  readonly reply: Reply | undefined;
  readonly before: StateReader;
}

type Describer = (facts: Facts<never, never>) => Subject;

function describer<M extends RpcMethod | StreamMethod>(
  method: M,
  describe: (facts: Facts<RequestOf<M>, M extends RpcMethod ? ReplyOf<M> : never>) => Subject,
): readonly [string, Describer] {
  return [method.name, describe];
}

/** The request fields that identify an object. The first that is set counts. */
const objectFields = [
  ...['Job.ID', 'AllocID', 'JobID', 'NodeID', 'EvalID', 'EvalIDs', 'DeploymentID', 'OperationID', 'Machine'],
  ...['AccessorID', 'AccessorIDs', 'Tokens.AccessorID', 'Policies.Name', 'ACLRoles.Name', 'ACLRoleIDs'],
  ...['AuthMethods.Name', 'AuthMethodName', 'ACLBindingRules.ID', 'ACLBindingRuleIDs', 'Namespaces.Name'],
  ...['Namespaces', 'NodePools.Name', 'Quotas.Name', 'Volume.Name', 'Volumes.ID', 'VolumeID', 'VolumeIDs'],
  ...['Var.Path', 'Pair.Key', 'Key', 'Name', 'Names', 'Label', 'Path', 'TokenID'],
].map((path) => path.split('.'));

/** Returns the strings at a path, which may lead through lists. */
function stringsAt(value: unknown, [field, ...rest]: readonly string[]): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => stringsAt(each, field ? [field, ...rest] : []));
  if (field === undefined) return typeof value === 'string' && value !== '' ? [value] : [];
  return typeof value === 'object' && value !== null ? stringsAt(Reflect.get(value, field), rest) : [];
}

const sentence = (...parts: readonly (string | false | null | undefined)[]): string =>
  parts.filter(Boolean).join('; ');

const named = (noun: string, names: readonly string[] | null | undefined): string =>
  names?.length ? `${noun} ${names.join(', ')}` : '';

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

function tokenSubject(tokens: readonly ACLToken[], before: StateReader): Subject {
  const changeOf = (token: ACLToken): string => {
    const stored = before.get('aclTokens', token.AccessorID);
    return sentence(
      difference(stored ? grantsOf(stored, before) : [], grantsOf(token, before)),
      stored && stored.Name !== token.Name && `renamed from ${stored.Name}`,
      !stored && token.ExpirationTime && `expires ${token.ExpirationTime}`,
    );
  };
  return {
    object: tokens.map(({ AccessorID }) => AccessorID).join(' '),
    objectName: tokens.map(({ Name }) => Name).join(', '),
    detail: sentence(...tokens.map(changeOf)),
  };
}

const loginSubject = (token: ACLToken | null | undefined, method: string, before: StateReader): Subject => {
  if (!token) return {};
  const subject = tokenSubject([token], before);
  return { ...subject, detail: sentence(`through ${method}`, subject.detail) };
};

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

const describers: ReadonlyMap<string, Describer> = new Map([
  describer(ACL_UpsertTokens, ({ args, reply, before }) =>
    tokenSubject(reply?.Tokens ?? args.Tokens ?? [], before),
  ),
  describer(ACL_Bootstrap, ({ reply, before }) => tokenSubject(reply?.Tokens ?? [], before)),
  describer(ACL_Login, ({ args, reply, before }) =>
    loginSubject(reply?.ACLToken, args.AuthMethodName, before),
  ),
  describer(ACL_OIDCCompleteAuth, ({ args, reply, before }) =>
    loginSubject(reply?.ACLToken, args.AuthMethodName, before),
  ),
  describer(ACL_RotateToken, ({ reply }) =>
    reply?.Token ? { object: reply.Token.AccessorID, objectName: reply.Token.Name } : {},
  ),
  describer(ACL_DeleteTokens, ({ args: { AccessorIDs, User }, before }) => {
    const tokens = User
      ? [...before.list('aclTokens')].filter(({ Name }) => Name === User)
      : (AccessorIDs ?? []).flatMap((id) => before.get('aclTokens', id) ?? []);
    return {
      object: tokens.map(({ AccessorID }) => AccessorID).join(' '),
      objectName: User || tokens.map(({ Name }) => Name).join(', '),
      detail: difference(
        tokens.flatMap((token) => grantsOf(token, before)),
        [],
      ),
    };
  }),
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
  describer(CatalogACL_Apply, ({ args, reply }) => {
    const { Token, Policy, Role, AuthMethod } = reply ?? args;
    const links = (noun: string, field: string): string[] =>
      stringsAt(Token ?? Role, [field, 'Name']).map((name) => `${noun} ${name}`);
    return {
      object: Token?.AccessorID ?? Policy?.ID ?? Role?.ID ?? AuthMethod?.Name ?? '',
      objectName: Token?.Description ?? Policy?.Name ?? Role?.Name,
      detail: args.Op.includes('delete')
        ? ''
        : named('grants', [...links('policy', 'Policies'), ...links('role', 'Roles')]),
    };
  }),
  describer(Pki_CreateJoinToken, ({ args, reply }) => ({
    object: reply?.Stub?.ID ?? '',
    objectName: args.NodeName,
    detail: `admits a ${args.Role}`,
  })),
  describer(Sentinel_UpsertPolicies, ({ args }) => ({
    detail: sentence(...(args.Policies ?? []).map(({ EnforcementLevel }) => EnforcementLevel)),
  })),
  describer(Variables_Read, ({ reply }) =>
    // A variable that does not exist gives nothing away.
    reply && !reply.Data
      ? { kind: 'read' }
      : { detail: reply?.Data ? `index ${reply.Data.ModifyIndex}` : '' },
  ),
  describer(Variables_Apply, ({ args, reply }) => ({
    detail: sentence(
      args.Op.startsWith('lock') && args.Op,
      reply?.Output && `index ${reply.Output.ModifyIndex}`,
    ),
  })),
  describer(Project_Env, ({ args }) => ({
    detail: sentence(named('sets', Object.keys(args.Items ?? {})), named('unsets', args.Unset)),
  })),
  describer(Allocations_Exec, ({ args: { Cmd, Container, Action, Port, Task } }) => ({
    program: Action || (Container?.Cmd ?? Cmd)?.[0],
    detail: sentence(
      Task && `task ${Task}`,
      Port && `port ${Port}`,
      Container?.User && `as ${Container.User}`,
    ),
  })),
  describer(FileSystem_Stream, ({ args }) => ({ detail: `file ${args.Path}` })),
  describer(Job_Register, ({ args, reply }) => ({
    detail: sentence(
      reply && `index ${reply.JobModifyIndex}`,
      args.PolicyOverride && 'overrides soft-mandatory policies',
    ),
  })),
  describer(Job_Revert, ({ args }) => ({ detail: `to version ${args.JobVersion}` })),
  describer(Job_Scale, ({ args }) => ({
    detail: args.Count === null ? '' : `group ${args.Target?.['Group']} to ${args.Count}`,
  })),
  describer(Node_UpdateDrain, ({ args }) => ({
    detail: args.DrainStrategy ? 'starts the drain' : 'ends the drain',
  })),
  describer(Node_UpdateEligibility, ({ args }) => ({ detail: args.Eligibility })),
]);

/** Describes what a call acts on, and what it has granted or changed. */
export function subjectOf(method: string, facts: Facts<unknown, unknown>): Subject {
  const { args, before } = facts;
  const [allocId = '', nodeId = '', namespace] = [['AllocID'], ['NodeID'], ['Job', 'Namespace']].map(
    (path) => stringsAt(args, path)[0],
  );
  // An allocation is found by its ID alone, whichever namespace the request names.
  const alloc = before.alloc(allocId);
  const object = objectFields
    .values()
    .map((path) => stringsAt(args, path))
    .find((ids) => ids.length > 0)
    ?.join(' ');
  const own = describers.get(method)?.(facts as Facts<never, never>) ?? {};
  return {
    ...(namespace && { namespace }),
    ...(alloc && { namespace: alloc.Namespace, job: alloc.JobID }),
    ...(object === nodeId && { objectName: before.node(nodeId)?.Name }),
    ...((args as { readonly Purge?: unknown }).Purge === true && { purge: true }),
    ...own,
    object: own.object || object || '',
  };
}
