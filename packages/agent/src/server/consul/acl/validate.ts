// SPDX-License-Identifier: MPL-2.0
// Validates Consul ACL objects before they are stored, with Consul's error messages.

import {
  type CatalogAuthMethod,
  type CatalogBindingRule,
  type CatalogGrants,
  type CatalogLink,
  type CatalogPolicy,
  type CatalogRole,
  parseDuration,
} from '@serai/api';
import { parseNameTemplate } from '#acl';
import { AppError, rejected500 } from '#base';
import { parseRules } from '#consul';
import { compileFilter } from '#model';
import { catalogGrant, catalogGrantByName, type StateReader } from '#state';
import { builtInPolicy, policyById, policyByName } from './built-in.ts';
import { jwtConfig } from './jwt-config.ts';

const name = /^[A-Za-z0-9_-]{1,128}$/;
const onlyThese = "Only alphanumeric characters, '-' and '_' are allowed";
/** A regular expression that matches a whole UUID, in upper or lower case. */
export const uuid = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Maximum number of policies, roles and identities on one Consul token or role. More are rejected. */
export const maxGrantsPerTokenOrRole = 1_000;

/**
 * Validates the service and node identities of a Consul ACL token or role, and resolves its policy and role links.
 * @throws AppError if one is unknown
 */
export function validateGrants(state: StateReader, grants: CatalogGrants): CatalogGrants {
  const { Policies, Roles, ServiceIdentities, NodeIdentities } = grants;
  const count = [Policies, Roles, ServiceIdentities, NodeIdentities].reduce(
    (sum, list) => sum + (list?.length ?? 0),
    0,
  );
  if (count > maxGrantsPerTokenOrRole)
    throw rejected500(
      `${count} policies, roles and identities: at most ${maxGrantsPerTokenOrRole} are allowed`,
    );
  for (const { ServiceName } of ServiceIdentities ?? [])
    if (!/^[a-z0-9]([a-z0-9_-]{0,254}[a-z0-9])?$/.test(ServiceName))
      throw rejected500(
        `Service identity ${JSON.stringify(ServiceName)} has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`,
      );
  for (const { NodeName, Datacenter } of NodeIdentities ?? []) {
    if (!/^[a-z0-9]([a-z0-9_-]{0,254}[a-z0-9])?$/.test(NodeName))
      throw rejected500(
        `Node identity ${JSON.stringify(NodeName)} has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`,
      );
    if (Datacenter === '')
      throw rejected500(`Node identity ${JSON.stringify(NodeName)} is missing the datacenter field`);
  }
  const policies = links(Policies, 'policy', (link) =>
    link.ID === '' ? policyByName(state, link.Name) : policyById(state, link.ID),
  );
  const roles = links(Roles, 'role', (link) =>
    link.ID === '' ? catalogGrantByName(state, 'role', link.Name) : catalogGrant(state, 'role', link.ID),
  );
  return {
    ...(policies.length > 0 ? { Policies: policies } : {}),
    ...(roles.length > 0 ? { Roles: roles } : {}),
    ...(ServiceIdentities?.length ? { ServiceIdentities } : {}),
    ...(NodeIdentities?.length ? { NodeIdentities } : {}),
  };
}

function links(
  given: readonly CatalogLink[] | null | undefined,
  what: string,
  find: (link: CatalogLink) => { readonly ID: string; readonly Name: string } | undefined,
): CatalogLink[] {
  const found = new Map<string, CatalogLink>();
  for (const link of given ?? []) {
    const target = find(link);
    if (!target)
      throw rejected500(
        link.ID === ''
          ? `No such ACL ${what} with name ${JSON.stringify(link.Name)}`
          : `No such ACL ${what} with ID ${JSON.stringify(link.ID)}`,
      );
    found.set(target.ID, { ID: target.ID, Name: target.Name });
  }
  return [...found.values()];
}

interface Named {
  readonly ID: string;
  readonly Name: string;
}

function checkName(what: 'Policy' | 'Role', object: Named, other: Named | undefined): void {
  if (object.Name === '') throw rejected500(`Invalid ${what}: no Name is set`);
  if (!name.test(object.Name)) throw rejected500(`Invalid ${what}: invalid Name. ${onlyThese}`);
  if (other && other.ID !== object.ID)
    throw rejected500(`Invalid ${what}: A ${what} with Name ${JSON.stringify(object.Name)} already exists`);
}

/** Validates a Consul ACL policy, and returns its lint warnings. @throws AppError if it is invalid */
export function checkPolicy(state: StateReader, policy: CatalogPolicy): readonly string[] {
  const builtIn = builtInPolicy(policy.ID);
  if (builtIn) {
    const what = policy.Rules === builtIn.Rules ? '' : 'the Rules for ';
    throw rejected500(`Changing ${what}the builtin ${builtIn.Name} policy is not permitted`);
  }
  checkName('Policy', policy, policyByName(state, policy.Name));
  return parseRules(policy.Rules, policy.Name).warnings;
}

/** Validates a Consul ACL role's name. @throws AppError if it is invalid or taken */
export function checkRole(state: StateReader, role: CatalogRole): void {
  checkName('Role', role, catalogGrantByName(state, 'role', role.Name));
}

/** Validates a Consul auth method. @throws AppError if it is invalid */
export function checkAuthMethod(method: CatalogAuthMethod): void {
  if (method.Name === '') throw rejected500('Invalid Auth Method: no Name is set');
  if (!name.test(method.Name)) throw rejected500(`Invalid Auth Method: invalid Name. ${onlyThese}`);
  if (method.Type !== 'jwt') throw rejected500('Invalid Auth Method: Type should be one of: [jwt]');
  if (!['', 'local', 'global'].includes(method.TokenLocality ?? ''))
    throw rejected500("Invalid Auth Method: TokenLocality should be one of 'local' or 'global'");
  if (method.MaxTokenTTL && parseDuration(method.MaxTokenTTL) === undefined)
    throw rejected500(
      `Invalid Auth Method: MaxTokenTTL ${JSON.stringify(method.MaxTokenTTL)} is not a duration`,
    );
  jwtConfig(method);
}

const bindTypes = ['service', 'node', 'role'];

/** Validates a Consul binding rule. @throws AppError if it is invalid */
export function checkBindingRule(state: StateReader, rule: CatalogBindingRule): void {
  if (rule.AuthMethod === '') throw rejected500('Invalid Binding Rule: no AuthMethod is set');
  if (!catalogGrant(state, 'auth-method', rule.AuthMethod))
    throw rejected500(`cannot find auth method with name ${JSON.stringify(rule.AuthMethod)}`);
  if (rule.BindType === '') throw rejected500('Invalid Binding Rule: no BindType is set');
  if (!bindTypes.includes(rule.BindType))
    throw rejected500(
      `Invalid Binding Rule: unknown BindType ${JSON.stringify(rule.BindType)}: use ${bindTypes.join(', ')}`,
    );
  if (rule.BindName === '') throw rejected500('Invalid Binding Rule: no BindName is set');
  try {
    parseNameTemplate(rule.BindName);
    if (rule.Selector !== '') compileFilter(rule.Selector);
  } catch (error) {
    throw rejected500(`Invalid Binding Rule: ${AppError.from(error).message}`);
  }
}
