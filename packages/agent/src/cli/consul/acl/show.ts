// SPDX-License-Identifier: MPL-2.0
// Formats ACL tokens, roles and policies exactly as Consul's CLI does.

import { goTime, metaLines } from '../format.ts';
import type { AclLink, Grants, Policy, Role, Token } from './objects.ts';

const linkLines = (title: string, links: readonly AclLink[] | null | undefined, indent: string): string[] =>
  links && links.length > 0
    ? [`${indent}${title}:`, ...links.map(({ ID, Name }) => `${indent}   ${ID} - ${Name}`)]
    : [];

function identityLines({ ServiceIdentities, NodeIdentities }: Grants, indent: string): string[] {
  const services = (ServiceIdentities ?? []).map(({ ServiceName, Datacenters }) => {
    const where = Datacenters && Datacenters.length > 0 ? Datacenters.join(', ') : 'all';
    return `${indent}   ${ServiceName} (Datacenters: ${where})`;
  });
  const nodes = (NodeIdentities ?? []).map(
    ({ NodeName, Datacenter }) => `${indent}   ${NodeName} (Datacenter: ${Datacenter})`,
  );
  return [
    ...(services.length > 0 ? [`${indent}Service Identities:`, ...services] : []),
    ...(nodes.length > 0 ? [`${indent}Node Identities:`, ...nodes] : []),
  ];
}

function tokenLines(token: Token, meta: boolean): string[] {
  return [
    `AccessorID:       ${token.AccessorID}`,
    ...(token.SecretID === undefined ? [] : [`SecretID:         ${token.SecretID}`]),
    `Description:      ${token.Description}`,
    `Local:            ${token.Local}`,
    ...(token.AuthMethod ? [`Auth Method:      ${token.AuthMethod}`] : []),
    `Create Time:      ${goTime(token.CreateTime)}`,
    ...(token.ExpirationTime ? [`Expiration Time:  ${goTime(token.ExpirationTime)}`] : []),
    ...(meta ? metaLines(token) : []),
    ...linkLines('Policies', token.Policies, ''),
    ...linkLines('Roles', token.Roles, ''),
    ...identityLines(token, ''),
  ];
}

/** Formats a Consul ACL token for the terminal. */
export const tokenText = (token: Token, meta: boolean): string => tokenLines(token, meta).join('\n');
/** Formats a list of Consul ACL tokens for the terminal. */
export const tokensText = (tokens: readonly Token[], meta: boolean): string =>
  tokens.map((token) => `${tokenLines(token, meta).join('\n')}\n`).join('\n');

/** Formats a Consul ACL role for the terminal. */
export const roleText = (role: Role, meta: boolean): string =>
  [
    `ID:           ${role.ID}`,
    `Name:         ${role.Name}`,
    `Description:  ${role.Description}`,
    ...(meta ? metaLines(role) : []),
    ...linkLines('Policies', role.Policies, ''),
    ...identityLines(role, ''),
  ].join('\n');

/** Formats a list of Consul ACL roles for the terminal. */
export const rolesText = (roles: readonly Role[], meta: boolean): string =>
  roles
    .map((role) =>
      [
        `${role.Name}:`,
        `   ID:           ${role.ID}`,
        `   Description:  ${role.Description}`,
        ...(meta ? metaLines(role, '   ') : []),
        ...linkLines('Policies', role.Policies, '   '),
        ...identityLines(role, '   '),
      ].join('\n'),
    )
    .join('\n');

/** Formats a Consul ACL policy for the terminal. */
export const policyText = (policy: Policy, meta: boolean): string =>
  [
    `ID:           ${policy.ID}`,
    `Name:         ${policy.Name}`,
    `Description:  ${policy.Description}`,
    `Datacenters:  ${(policy.Datacenters ?? []).join(', ')}`,
    ...(meta ? metaLines(policy) : []),
    'Rules:',
    policy.Rules,
  ].join('\n');

/** Formats a list of Consul ACL policies for the terminal. */
export const policiesText = (policies: readonly Policy[], meta: boolean): string =>
  policies
    .map((policy) =>
      [
        `${policy.Name}:`,
        `   ID:           ${policy.ID}`,
        `   Description:  ${policy.Description}`,
        `   Datacenters:  ${(policy.Datacenters ?? []).join(', ')}`,
        ...(meta ? metaLines(policy, '   ') : []),
      ].join('\n'),
    )
    .join('\n');
